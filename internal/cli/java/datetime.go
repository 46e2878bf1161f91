package java

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"gregor/internal/cli/tool"
)

// Kafka's tools parse times with java.text.SimpleDateFormat, which misreads some input. For
// example, it takes the zone +0130 for +01:00, and the year 25 for 25 AD. This parser either reads
// such input correctly or rejects it.

var isoDatetime = regexp.MustCompile(`^(\d+)-(\d\d?)-(\d\d?)T(\d\d?):(\d\d?)(?::(\d\d?)(?:\.(\d+))?)?(?:(Z)|([-+])(\d\d)(?::?(\d\d))?)?$`)

// ParseDatetime reads YYYY-MM-DDThh:mm:ss.sss with or without a zone; without one it is UTC.
func ParseDatetime(text string) (time.Time, error) {
	trimmed := strings.TrimSpace(text)
	if !strings.Contains(trimmed, "T") {
		return time.Time{}, errors.New(
			"Error parsing timestamp. It does not contain a 'T' according to ISO8601 format. Give it like 2030-01-31T18:00:00.000")
	}
	bad := func(why string) (time.Time, error) {
		return time.Time{}, fmt.Errorf("--to-datetime %q %s", text, why)
	}
	m := isoDatetime.FindStringSubmatch(trimmed)
	if m == nil {
		return bad(
			"is not a valid time: write it as YYYY-MM-DDThh:mm:ss.sss, for example 2030-01-31T18:00:00.000, with Z or +01:00 after it if it is not UTC" +
				tool.Lookalike(text))
	}
	if len(m[1]) != 4 {
		return bad("needs a year with four digits")
	}
	if m[7] != "" && len(m[7]) < 3 {
		return bad("needs three digits after the dot: they are milliseconds")
	}
	var n [12]int // the numeric value of each submatch
	for i, word := range m {
		n[i], _ = strconv.Atoi(word)
	}
	millis, _ := strconv.Atoi((m[7] + "000")[:3])
	at := time.Date(n[1], time.Month(n[2]), n[3], n[4], n[5], n[6], millis*int(time.Millisecond), time.UTC)
	if int(at.Month()) != n[2] || at.Day() != n[3] || at.Hour() != n[4] || at.Minute() != n[5] || at.Second() != n[6] {
		return bad("does not exist: check month, day, hour, minute and second")
	}
	if n[10] > 23 || n[11] > 59 {
		return bad("has a time zone that does not exist")
	}
	zone := time.Duration(n[10])*time.Hour + time.Duration(n[11])*time.Minute
	if m[9] == "-" {
		zone = -zone
	}
	at = at.Add(-zone)
	if at.UnixMilli() < 0 {
		return time.Time{}, fmt.Errorf("--to-datetime: %w", BeforeEpoch(text))
	}
	return at, nil
}
