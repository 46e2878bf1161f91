package natural

import (
	"fmt"
	"strings"
	"time"
)

// MaxTimeBytes limits the text of a time or a duration.
const MaxTimeBytes = 100

// TimeForm is a way to write a time.
type TimeForm struct {
	description string
	layouts     []string // what is read, in the notation of package time
}

// The forms of a time. Only an Instant has a time zone.
var (
	Date      = &TimeForm{`a date such as "2024-01-31"`, []string{time.DateOnly}}
	TimeOfDay = &TimeForm{`a time of day such as "14:30:00"`, []string{time.TimeOnly, "15:04"}}
	Local     = &TimeForm{
		`a timestamp without a time zone, such as "2024-01-31T14:30:00"`,
		[]string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly},
	}
	Instant = &TimeForm{
		`a timestamp such as "2024-01-31T14:30:00Z"`,
		append([]string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00"},
			Local.layouts...),
	}
)

// AppendJSON appends a time as a JSON string, in UTC. The year must be between 0 and 9999, and a
// Date must be at midnight.
func (f *TimeForm) AppendJSON(out []byte, at time.Time) []byte {
	// Package time has a fast path for RFC 3339, so every form is cut from that text.
	var buffer [len(time.RFC3339)]byte
	text := at.UTC().AppendFormat(buffer[:0], time.RFC3339)[:len(time.DateTime)]
	switch f {
	case Date:
		text = text[:len(time.DateOnly)]
	case TimeOfDay:
		text = text[len(text)-len(time.TimeOnly):]
	}
	out = append(out, '"')
	out = append(out, text...)
	out = AppendFraction(out, at.Nanosecond())
	if f == Instant {
		out = append(out, 'Z')
	}
	return append(out, '"')
}

// AppendFraction appends a fraction of a second with 0, 3, 6 or 9 digits, as Java and Protobuf do.
func AppendFraction(out []byte, nanoseconds int) []byte {
	if nanoseconds > 0 {
		out = append(out, '.')
	}
	for ; nanoseconds > 0; nanoseconds = nanoseconds % 1e6 * 1000 {
		group := nanoseconds / 1e6
		out = append(out, byte('0'+group/100), byte('0'+group/10%10), byte('0'+group%10))
	}
	return out
}

// Parse reads a time. A space may replace the T. A time without a zone is in UTC, and a time of day
// is on 1 January 1970.
func (f *TimeForm) Parse(text string) (time.Time, error) {
	at, ok := f.match(text)
	switch {
	case !ok:
		return at, fmt.Errorf("%.100q is not %s", text, f.description)
	case IsFinerThanNanoseconds(text):
		return at, fmt.Errorf("%q is more precise than a nanosecond; round the time", text)
	case f == TimeOfDay:
		return at.AddDate(1970, 0, 0), nil
	}
	return at, nil
}

func (f *TimeForm) match(text string) (time.Time, bool) {
	if len(text) > MaxTimeBytes {
		return time.Time{}, false
	}
	text = strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, layout := range f.layouts {
		if at, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// IsFinerThanNanoseconds reports whether a time or a duration has digits that package time drops.
func IsFinerThanNanoseconds(text string) bool {
	_, rest, _ := strings.Cut(strings.Replace(text, ",", ".", 1), ".")
	fraction := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
	return len(strings.TrimRight(fraction, "0")) > 9
}
