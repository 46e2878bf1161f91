package avro

import (
	"encoding/binary"
	"strings"
	"time"

	"gregor/internal/registry/jsontree"
)

const (
	day           = 24 * time.Hour
	secondsPerDay = int64(day / time.Second)
	// RFC 3339 has the years 0 to 9999. These are their first and last seconds, counted from 1970.
	firstSecond = -62_167_219_200
	lastSecond  = 253_402_300_799
)

// timeForm is a way to write a time.
type timeForm struct {
	description string
	layouts     []string // what is read, in the notation of package time
}

var (
	dateForm      = &timeForm{`a date such as "2024-01-31"`, []string{time.DateOnly}}
	timeOfDayForm = &timeForm{`a time of day such as "14:30:00"`, []string{time.TimeOnly, "15:04"}}
	localForm     = &timeForm{
		`a timestamp without a time zone, such as "2024-01-31T14:30:00"`,
		[]string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly},
	}
	instantForm = &timeForm{
		`a timestamp such as "2024-01-31T14:30:00Z"`,
		append([]string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00"},
			localForm.layouts...),
	}
)

// timeType is an int or long that counts units since 1970, or since midnight.
type timeType struct {
	form *timeForm
	unit time.Duration
}

func (timeType) shapes() []shape { return []shape{stringShape} }

// timeAt returns the time that a count of units means, or false if the form cannot express it.
func (t timeType) timeAt(count int64) (time.Time, bool) {
	if t.unit == day {
		return time.Unix(count*secondsPerDay, 0).UTC(), firstSecond/secondsPerDay <= count && count <= lastSecond/secondsPerDay
	}
	perSecond := int64(time.Second / t.unit)
	at := time.Unix(count/perSecond, count%perSecond*int64(t.unit)).UTC()
	if t.form == timeOfDayForm {
		return at, 0 <= at.Unix() && at.Unix() < secondsPerDay
	}
	return at, firstSecond <= at.Unix() && at.Unix() <= lastSecond
}

// countAt is the inverse of timeAt. The result is wrong if it overflows.
func (t timeType) countAt(at time.Time) int64 {
	if t.unit == day {
		return at.Unix() / secondsPerDay
	}
	return at.Unix()*int64(time.Second/t.unit) + int64(at.Nanosecond())/int64(t.unit)
}

func (t timeType) decode(d *decoder, n *node, _ int) bool {
	at, ok := t.timeAt(d.integer(n.kind))
	if !ok {
		return false
	}
	// Package time has a fast path for RFC 3339, so every form is cut from that text.
	var buffer [len(time.RFC3339)]byte
	text := at.AppendFormat(buffer[:0], time.RFC3339)[:len(time.DateTime)]
	switch t.form {
	case dateForm:
		text = text[:len(time.DateOnly)]
	case timeOfDayForm:
		text = text[len(text)-len(time.TimeOnly):]
	}
	d.out = append(d.out, '"')
	d.out = append(d.out, text...)
	d.out = appendFraction(d.out, at.Nanosecond())
	if t.form == instantForm {
		d.out = append(d.out, 'Z')
	}
	d.out = append(d.out, '"')
	return true
}

// appendFraction appends a fraction of a second with 0, 3, 6 or 9 digits, as Java and Protobuf do.
func appendFraction(out []byte, nanoseconds int) []byte {
	if nanoseconds > 0 {
		out = append(out, '.')
	}
	for ; nanoseconds > 0; nanoseconds = nanoseconds % 1e6 * 1000 {
		group := nanoseconds / 1e6
		out = append(out, byte('0'+group/100), byte('0'+group/10%10), byte('0'+group%10))
	}
	return out
}

func (timeType) reads(v *jsontree.Value) bool { return v.Is(jsontree.String) }

func (t timeType) encode(e *encoder, n *node, v *jsontree.Value) error {
	at, ok := t.form.parse(v.Text)
	if !ok {
		return mismatchf("%.100q is not %s", v.Text, t.form.description)
	}
	if time.Duration(at.Nanosecond())%t.unit != 0 || isFinerThanNanoseconds(v.Text) {
		return mismatchf("%q is more precise than the type's unit of %s; round the time", v.Text, t.unit)
	}
	count := t.countAt(at)
	if stored, _ := t.timeAt(count); !stored.Equal(at) || !n.kind.holds(count) {
		return mismatchf("%q does not fit into %d bits with the type's unit of %s", v.Text, n.kind.bits(), t.unit)
	}
	e.out = binary.AppendVarint(e.out, count)
	return nil
}

// parse reads a time. A time without a zone is in UTC, and a time of day is on 1 January 1970.
func (f *timeForm) parse(text string) (time.Time, bool) {
	if len(text) > maxTypedBytes {
		return time.Time{}, false
	}
	text = strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, layout := range f.layouts {
		at, err := time.ParseInLocation(layout, text, time.UTC)
		if err != nil {
			continue
		}
		if f == timeOfDayForm {
			at = at.AddDate(1970, 0, 0)
		}
		return at, true
	}
	return time.Time{}, false
}

// isFinerThanNanoseconds reports whether a time has digits that package time drops.
func isFinerThanNanoseconds(text string) bool {
	_, rest, _ := strings.Cut(strings.Replace(text, ",", ".", 1), ".")
	fraction := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
	return len(strings.TrimRight(fraction, "0")) > 9
}
