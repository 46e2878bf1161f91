package protobuf

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
)

// The valid ranges of the well-known types: the years 1 to 9999 for a Timestamp, and 10,000 years
// for a Duration.
const (
	minTimestampSeconds = -62_135_596_800
	maxTimestampSeconds = 253_402_300_799
	maxDurationSeconds  = 315_576_000_000
	maxNanos            = 999_999_999
)

// timestamp prints a Timestamp, or returns false if it is out of range.
func (d *decoder) timestamp(seconds, nanos int64) bool {
	if seconds < minTimestampSeconds || seconds > maxTimestampSeconds || nanos < 0 || nanos > maxNanos {
		return false
	}
	d.out = natural.Instant.AppendJSON(d.out, time.Unix(seconds, nanos))
	return true
}

func (e *encoder) standardTime(v *jsontree.Value) time.Time {
	t, err := time.Parse(time.RFC3339, v.Text)
	if err != nil {
		e.failExpecting(`a timestamp such as "2024-05-17T12:00:00Z"`, v)
	}
	return t
}

// timestamp returns the fields of the time t, which was read from v.
func (e *encoder) timestamp(t time.Time, v *jsontree.Value) (seconds, nanos uint64) {
	if t.Unix() < minTimestampSeconds || t.Unix() > maxTimestampSeconds {
		e.failExpecting("a timestamp in the years 1 to 9999", v)
	}
	return uint64(t.Unix()), uint64(t.Nanosecond())
}

// duration prints a Duration, or returns false if it is invalid.
func (d *decoder) duration(seconds, nanos int64) bool {
	sign, whole, part := "", seconds, nanos
	if seconds < 0 || nanos < 0 {
		sign, whole, part = "-", -seconds, -nanos
	}
	if whole < 0 || whole > maxDurationSeconds || part < 0 || part > maxNanos {
		return false
	}
	d.writeString(sign + strconv.FormatInt(whole, 10) + string(natural.AppendFraction(nil, int(part))) + "s")
	return true
}

func (e *encoder) duration(v *jsontree.Value) (seconds, nanos uint64) {
	const zeros = "000000000"
	text, hasUnit := strings.CutSuffix(v.Text, "s")
	text, isNegative := strings.CutPrefix(text, "-")
	whole, part, _ := strings.Cut(text, ".")
	seconds, wholeErr := strconv.ParseUint(whole, 10, 64)
	nanos, partErr := strconv.ParseUint((part + zeros)[:len(zeros)], 10, 64)
	if !hasUnit || wholeErr != nil || partErr != nil || len(part) > len(zeros) || seconds > maxDurationSeconds {
		e.failExpecting(`a duration such as "1.5s"`, v)
	}
	if isNegative {
		return -seconds, -nanos
	}
	return seconds, nanos
}

func (d *decoder) fieldMask(found []datum) {
	paths := convert(slices.Collect(itemsOf(found)), func(path datum) string { return camelCase(string(path.bytes)) })
	d.writeString(strings.Join(paths, ","))
}

// fieldMask converts the JSON form of a FieldMask to its paths. For example, "userName,id" becomes
// ["user_name","id"].
func (e *encoder) fieldMask(v *jsontree.Value) *jsontree.Value {
	e.expect(jsontree.String, v)
	var paths []byte
	for _, c := range []byte(v.Text) {
		if isUpper(c) {
			paths = append(paths, '_', c-'A'+'a')
		} else {
			paths = append(paths, c)
		}
	}
	return jsontree.NewStrings(strings.FieldsFunc(string(paths), func(r rune) bool { return r == ',' }))
}
