package when

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"sync"
	"time"
)

const (
	day = 24 * time.Hour
	// maxDurationBytes limits the text of a duration, so that its numbers are quick to convert.
	maxDurationBytes = 100
)

var (
	// isoDuration matches PnDTnHnMn.nS, the form of Java's Duration, in lower case.
	isoDuration = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^p(?:[-+]?\d+d)?(?:t(?:[-+]?\d+h)?(?:[-+]?\d+m)?(?:[-+]?\d+(?:[.,]\d{0,9})?s)?)?$`)
	})
	// term matches a number and its unit.
	term = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^([-+]?[\d.]+) ?(\pL+) ?`) })
)

// ParseDuration reads a duration such as 90s, 1h30m, 7d, "2 weeks" or PT1H30M. It may be negative.
func ParseDuration(text string) (time.Duration, error) {
	nanoseconds := readDuration(strings.ToLower(strings.TrimSpace(text)))
	switch {
	case nanoseconds == nil || meansMonths(text):
		return 0, fmt.Errorf("%q is not a valid duration: write it as PnDTnHnMnS, for example PT1H30M, or as 15m, 2h or 7d", text)
	case nanoseconds.IsInt64():
		return time.Duration(nanoseconds.Int64()), nil
	case nanoseconds.Sign() > 0:
		return 0, beforeEpoch(text)
	}
	return 0, fmt.Errorf("%q is longer than 292 years", text)
}

// Ago returns the time that is the given duration before now. As in Kafka's --by-duration, a
// negative duration leads into the future. The result is never before 1970.
func Ago(duration string, now time.Time) (time.Time, error) {
	ago, err := ParseDuration(duration)
	if err != nil {
		return time.Time{}, err
	}
	at := now.Add(-ago)
	if at.UnixMilli() < 0 {
		return time.Time{}, beforeEpoch(duration)
	}
	return at, nil
}

// meansMonths reports whether text has the unit M outside of the ISO form. Grafana reads 1M as a
// month, and other programs as a minute.
func meansMonths(text string) bool {
	return strings.Contains(text, "M") && !strings.ContainsAny(text, "Pp")
}

// readDuration returns the nanoseconds of a duration in lower case, or nil if text is no duration.
func readDuration(text string) *big.Int {
	text, isNegative := strings.CutPrefix(text, "-")
	if !isNegative {
		text = strings.TrimPrefix(text, "+")
	}
	switch {
	case text == "0":
		return new(big.Int)
	case text == "" || text == "p" || len(text) > maxDurationBytes:
		return nil
	case isoDuration().MatchString(text) && !strings.HasSuffix(text, "t"):
		text = strings.NewReplacer("p", "", "t", "", ",", ".").Replace(text)
	case strings.ContainsAny(text, "+-"):
		return nil
	}
	total := new(big.Rat)
	for text != "" {
		parts := term().FindStringSubmatch(text)
		if parts == nil {
			return nil
		}
		count, ok := new(big.Rat).SetString(parts[1])
		unit := unitOf(parts[2])
		if !ok || unit == 0 {
			return nil
		}
		total.Add(total, count.Mul(count, big.NewRat(int64(unit), 1)))
		text = text[len(parts[0]):]
	}
	if isNegative {
		total.Neg(total)
	}
	return new(big.Int).Quo(total.Num(), total.Denom())
}

// unitOf returns 0 for an unknown unit.
func unitOf(name string) time.Duration {
	switch name {
	case "ns":
		return time.Nanosecond
	case "us", "µs", "μs":
		return time.Microsecond
	case "ms":
		return time.Millisecond
	case "s", "sec", "second", "seconds":
		return time.Second
	case "m", "min", "minute", "minutes":
		return time.Minute
	case "h", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return day
	case "w", "week", "weeks":
		return 7 * day
	}
	return 0
}
