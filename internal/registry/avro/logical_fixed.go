package avro

import (
	"encoding/binary"
	"math"
	"regexp"
	"strconv"
	"strings"
	"uuid"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
)

// uuidType is a UUID in 16 bytes. A UUID in a string needs no conversion.
type uuidType struct{}

func (uuidType) shapes() []shape { return []shape{stringShape} }

func (uuidType) decode(d *decoder, n *node, _ int) bool {
	var id uuid.UUID
	copy(id[:], d.content(n))
	d.out = jsontree.AppendString(d.out, id.String())
	return true
}

func (uuidType) reads(v *jsontree.Value) bool { return isTyped(v) }

func (uuidType) encode(e *encoder, _ *node, v *jsontree.Value) error {
	id, err := uuid.Parse(strings.ToLower(v.Text)) // Parse takes "urn:uuid:" only in lower case.
	if err != nil {
		return mismatchf(`%.100q is not a UUID such as "123e4567-e89b-12d3-a456-426614174000"`, v.Text)
	}
	e.out = append(e.out, id[:]...)
	return nil
}

// durationType is three independent counts of 32 bits: months, days and milliseconds. Natural JSON
// writes them as ISO 8601 does.
type durationType struct{}

func (durationType) shapes() []shape { return []shape{stringShape} }

func (durationType) decode(d *decoder, _ *node, _ int) bool {
	months := d.littleEndian(4)
	days := d.littleEndian(4)
	ms := d.littleEndian(4)
	if months+days+ms == 0 {
		d.out = append(d.out, `"PT0S"`...)
		return true
	}
	d.out = append(d.out, `"P`...)
	d.out = appendCount(d.out, months, 'M')
	d.out = appendCount(d.out, days, 'D')
	if ms > 0 {
		d.out = append(d.out, 'T')
	}
	d.out = appendCount(d.out, ms/3_600_000, 'H')
	d.out = appendCount(d.out, ms/60_000%60, 'M')
	if ms%60_000 > 0 {
		d.out = strconv.AppendUint(d.out, ms/1000%60, 10)
		d.out = natural.AppendFraction(d.out, int(ms%1000)*1e6)
		d.out = append(d.out, 'S')
	}
	d.out = append(d.out, '"')
	return true
}

func appendCount(out []byte, count uint64, unit byte) []byte {
	if count == 0 {
		return out
	}
	return append(strconv.AppendUint(out, count, 10), unit)
}

func (durationType) reads(v *jsontree.Value) bool { return isTyped(v) }

var durationSyntax = regexp.MustCompile(
	`^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d{1,3})0*)?S)?)?$`)

func (durationType) encode(e *encoder, _ *node, v *jsontree.Value) error {
	var groups []string
	if len(v.Text) <= natural.MaxTimeBytes && strings.TrimRight(v.Text, "PT") == v.Text {
		groups = durationSyntax.FindStringSubmatch(v.Text)
	}
	if groups == nil {
		return mismatchf(`%.100q is not a duration such as "P1M2DT3H4M5.006S"`, v.Text)
	}
	// ParseUint returns zero for a missing number, and the largest value for one that is too large.
	// With 33 bits that value is refused below, and no sum overflows.
	number := func(digits string) uint64 {
		n, _ := strconv.ParseUint(digits, 10, 33)
		return n
	}
	months := 12*number(groups[1]) + number(groups[2])
	days := 7*number(groups[3]) + number(groups[4])
	seconds := 3600*number(groups[5]) + 60*number(groups[6]) + number(groups[7])
	ms := 1000*seconds + number((groups[8] + "000")[:3])
	for _, count := range [...]uint64{months, days, ms} {
		if count > math.MaxUint32 {
			return mismatchf("%q is too long; the months, days and milliseconds of a duration must each fit into 32 bits", v.Text)
		}
		e.out = binary.LittleEndian.AppendUint32(e.out, uint32(count))
	}
	return nil
}
