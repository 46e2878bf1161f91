// Package when reads the times and durations that people type, for all tools and the console.
//
// A time without a zone is UTC, as in Kafka's tools. Input that could mean two things is refused,
// because a misread time moves a group to the wrong offsets, or deletes the wrong records.
package when

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Forms lists the accepted forms of a time, for help texts and errors.
const Forms = "15m or 7d (ago), today, yesterday, 2030-01-31, 2030-01-31T18:00 (UTC, unless a zone such as +01:00 follows), " +
	"or milliseconds since 1970"

// A number is taken for milliseconds only within these limits, which are in the years 1973 and
// 2286. Other numbers are probably seconds, microseconds, a date or a duration without its unit.
const (
	minMilliseconds = 100_000_000_000
	maxMilliseconds = 9_999_999_999_999
)

// Parse reads a time in one of the [Forms], or "now", "today" or "yesterday". A duration means that
// long before now, also with a minus sign or the word "ago". The result is never before 1970.
func Parse(text string, now time.Time) (time.Time, error) {
	at, err := parse(strings.TrimSpace(text), now)
	if err != nil {
		return time.Time{}, err
	}
	if at.UnixMilli() < 0 {
		return time.Time{}, beforeEpoch(text)
	}
	return at, nil
}

func parse(text string, now time.Time) (time.Time, error) {
	lower := strings.ToLower(text)
	switch lower {
	case "now":
		return now, nil
	case "today":
		return now.UTC().Truncate(day), nil
	case "yesterday":
		return now.UTC().Truncate(day).Add(-day), nil
	}
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return fromMilliseconds(ms)
	}
	if parts := datetime().FindStringSubmatch(strings.ToUpper(text)); parts != nil {
		return fromDatetime(text, parts)
	}
	nanoseconds := readDuration(strings.TrimSuffix(lower, " ago"))
	switch {
	case nanoseconds == nil || strings.HasPrefix(text, "+") || meansMonths(text):
		return time.Time{}, fmt.Errorf("%q is not a time: write %s", text, Forms)
	case !nanoseconds.IsInt64():
		return time.Time{}, beforeEpoch(text)
	}
	return now.Add(-time.Duration(nanoseconds.Int64()).Abs()), nil
}

func fromMilliseconds(ms int64) (time.Time, error) {
	if ms != 0 && (ms < minMilliseconds || ms > maxMilliseconds) {
		return time.Time{}, fmt.Errorf("%d is not a time, because milliseconds since 1970 have 12 or 13 digits: write %s", ms, Forms)
	}
	return time.UnixMilli(ms).UTC(), nil
}

// ErrBefore1970 refuses a negative timestamp, which has a special meaning in ListOffsets.
var ErrBefore1970 = errors.New("is before 1970, the earliest time in Kafka. To get the first record, use the earliest offset")

func beforeEpoch(text string) error {
	return fmt.Errorf("%q %w", text, ErrBefore1970)
}
