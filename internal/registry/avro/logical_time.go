package avro

import (
	"encoding/binary"
	"time"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
)

const (
	day           = 24 * time.Hour
	secondsPerDay = int64(day / time.Second)
	// RFC 3339 has the years 0 to 9999. These are their first and last seconds, counted from 1970.
	firstSecond = -62_167_219_200
	lastSecond  = 253_402_300_799
)

// timeType is an int or long that counts units since 1970, or since midnight.
type timeType struct {
	form *natural.TimeForm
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
	if t.form == natural.TimeOfDay {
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
	if ok {
		d.out = t.form.AppendJSON(d.out, at)
	}
	return ok
}

func (timeType) reads(v *jsontree.Value) bool { return v.Is(jsontree.String) }

func (t timeType) encode(e *encoder, n *node, v *jsontree.Value) error {
	at, err := t.form.Parse(v.Text)
	if err != nil {
		return mismatchf("%v", err)
	}
	if time.Duration(at.Nanosecond())%t.unit != 0 {
		return mismatchf("%q is more precise than the type's unit of %s; round the time", v.Text, t.unit)
	}
	count := t.countAt(at)
	if stored, _ := t.timeAt(count); !stored.Equal(at) || !n.kind.holds(count) {
		return mismatchf("%q does not fit into %d bits with the type's unit of %s", v.Text, n.kind.bits(), t.unit)
	}
	e.out = binary.AppendVarint(e.out, count)
	return nil
}
