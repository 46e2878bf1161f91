package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/words"
)

// NoThrottle is the throttle value with which a user turns off the rate limit for replica moves.
const NoThrottle = "none"

// ParseThrottle reads bytes per second: 50000000, 50MB or 50MiB, also with "/s". It returns 0 for
// NoThrottle.
func ParseThrottle(text string) (int64, error) {
	rate := strings.TrimSuffix(strings.TrimSpace(text), "/s")
	if strings.EqualFold(rate, NoThrottle) {
		return 0, nil
	}
	unit := strings.TrimLeft(rate, "0123456789.")
	number, err := strconv.ParseFloat(strings.TrimSuffix(rate, unit), 64)
	bytes := number * bytesOf(strings.TrimSpace(unit))
	if err != nil || bytes < 1 || bytes >= math.MaxInt64 {
		return 0, fmt.Errorf("the throttle %q is not a rate; write bytes per second, such as 50000000, 50MB or 50MiB, or %s for no limit",
			text, NoThrottle)
	}
	return int64(math.Round(bytes)), nil
}

// bytesOf returns the number of bytes in a unit, or 0 for an unknown unit. Spellings such as "Mb"
// count as unknown, because they may mean bits.
func bytesOf(unit string) float64 {
	if len(unit) > 1 && unit != strings.ToLower(unit) && strings.HasSuffix(unit, "b") {
		return 0
	}
	switch strings.ToUpper(unit) {
	case "", "B":
		return 1
	case "K", "KB":
		return 1e3
	case "M", "MB":
		return 1e6
	case "G", "GB":
		return 1e9
	case "KI", "KIB":
		return 1 << 10
	case "MI", "MIB":
		return 1 << 20
	case "GI", "GIB":
		return 1 << 30
	}
	return 0
}

// Rate formats bytes per second, as in "1.5 MiB/s".
func Rate(bytes int64) string { return words.Size(bytes) + "/s" }

// Time formats an estimated duration. Longer durations are rounded more coarsely.
func Time(d time.Duration) string {
	seconds := int64(math.Ceil(d.Seconds()))
	minutes := (seconds + 30) / 60
	switch {
	case seconds < 100:
		return fmt.Sprintf("%d s", seconds)
	case minutes < 100:
		return fmt.Sprintf("%d min", minutes)
	case minutes < 48*60:
		return fmt.Sprintf("%d h %d min", minutes/60, minutes%60)
	}
	return fmt.Sprintf("%d days", (minutes+12*60)/(24*60))
}
