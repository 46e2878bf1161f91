package avro

import (
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"
)

// rawKey marks bytes that are no value of their logical type, as in {"raw":"12"}. Without the mark,
// these two bytes would be read back as the number twelve.
const rawKey = "raw"

// logicalType converts between the data of the type n and natural JSON.
type logicalType interface {
	// decode converts one value. It returns false if the value has no natural form. The caller then
	// undoes what decode has read and written.
	decode(d *decoder, n *node, depth int) bool
	// reads reports whether encode is responsible for v. Other values are read as Avro's JSON.
	reads(v *jsontree.Value) bool
	encode(e *encoder, n *node, v *jsontree.Value) error
	// shapes returns the shapes of the JSON that decode writes for ordinary values.
	shapes() []shape
}

// logicalTypeOf returns the logical type of n, or nil if natural JSON writes n like its underlying
// type. An invalid logical type is ignored, as Avro's specification demands.
func logicalTypeOf(n *node) logicalType {
	if declared := optionalString(n.properties, "logicalType"); declared != nil && n.allowsLogicalType(declared.Text) {
		return standardType(n, declared.Text)
	}
	if declared := optionalString(n.properties, "connect.name"); declared != nil {
		return connectType(n, declared.Text)
	}
	return nil
}

func (n *node) allowsLogicalType(logical string) bool {
	switch logical {
	case "date", "time-millis":
		return n.kind == kindInt
	case "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
		"local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		return n.kind == kindLong
	case "uuid":
		return n.kind == kindString || n.size == 16
	case "duration":
		return n.size == 12
	case "big-decimal":
		return n.kind == kindBytes
	case "decimal":
		return n.allowsDecimal()
	}
	return false
}

func (n *node) allowsDecimal() bool {
	precision, hasPrecision := n.properties.Get("precision").Int(32)
	scale, hasScale := n.properties.Get("scale").Int(32)
	if !hasPrecision || !hasScale && n.properties.Get("scale") != nil {
		return false
	}
	hasRoom := n.kind == kindBytes || float64(precision) <= math.Log10(2)*(8*float64(n.size)-1)
	return hasRoom && precision > 0 && 0 <= scale && scale <= precision
}

func standardType(n *node, name string) logicalType {
	switch {
	case name == "decimal":
		precision, _ := n.properties.Get("precision").Int(32)
		scale, _ := n.properties.Get("scale").Int(32)
		return decimalType{precision: precision, scale: scale}
	case name == "big-decimal":
		return bigDecimalType{}
	case name == "duration":
		return durationType{}
	case name == "uuid" && n.kind == kindFixed:
		return uuidType{}
	}
	return timeTypes[name]
}

// connectType returns the logical type that Kafka Connect or Debezium declares by a name.
func connectType(n *node, name string) logicalType {
	switch {
	case n.kind == kindInt || n.kind == kindLong:
		return connectTimeTypes[name]
	case name == "org.apache.kafka.connect.data.Decimal" && n.kind == kindBytes:
		return connectDecimal(n.properties.Get("connect.parameters").Get("scale"))
	case name == "io.debezium.data.VariableScaleDecimal" && n.hasScaleAndValue():
		return bigDecimalType{}
	}
	return nil
}

func connectDecimal(declaredScale *jsontree.Value) logicalType {
	if declaredScale == nil {
		return nil
	}
	scale, err := strconv.ParseInt(declaredScale.Text, 10, 32)
	if err != nil {
		return nil
	}
	return decimalType{precision: natural.MaxDigits, scale: scale}
}

func (n *node) hasScaleAndValue() bool {
	return len(n.fields) == 2 && n.fields[0].typ.kind == kindInt && n.fields[1].typ.kind == kindBytes
}

var timeTypes = map[string]logicalType{
	"date":                   timeType{natural.Date, day},
	"time-millis":            timeType{natural.TimeOfDay, time.Millisecond},
	"time-micros":            timeType{natural.TimeOfDay, time.Microsecond},
	"timestamp-millis":       timeType{natural.Instant, time.Millisecond},
	"timestamp-micros":       timeType{natural.Instant, time.Microsecond},
	"timestamp-nanos":        timeType{natural.Instant, time.Nanosecond},
	"local-timestamp-millis": timeType{natural.Local, time.Millisecond},
	"local-timestamp-micros": timeType{natural.Local, time.Microsecond},
	"local-timestamp-nanos":  timeType{natural.Local, time.Nanosecond},
}

var connectTimeTypes = map[string]logicalType{
	"org.apache.kafka.connect.data.Date":      timeTypes["date"],
	"org.apache.kafka.connect.data.Time":      timeTypes["time-millis"],
	"org.apache.kafka.connect.data.Timestamp": timeTypes["timestamp-millis"],
	"io.debezium.time.Date":                   timeTypes["date"],
	"io.debezium.time.Time":                   timeTypes["time-millis"],
	"io.debezium.time.MicroTime":              timeTypes["time-micros"],
	"io.debezium.time.NanoTime":               timeType{natural.TimeOfDay, time.Nanosecond},
	"io.debezium.time.Timestamp":              timeTypes["local-timestamp-millis"],
	"io.debezium.time.MicroTimestamp":         timeTypes["local-timestamp-micros"],
	"io.debezium.time.NanoTimestamp":          timeTypes["local-timestamp-nanos"],
}

// logical decodes a value of a type that has a logical type.
func (d *decoder) logical(n *node, depth int) {
	start, rest := len(d.out), d.rest
	if n.logical.decode(d, n, depth) || d.err != nil {
		return
	}
	d.out = d.out[:start]
	d.rest = rest
	if !n.kind.isBinary() {
		d.underlying(n, depth)
		return
	}
	d.open('{', depth+1)
	d.key(rawKey)
	d.underlying(n, depth+1)
	d.close('}')
}

// logical encodes a value of a type that has a logical type.
func (e *encoder) logical(n *node, v *jsontree.Value, at place) error {
	if raw := marked(v, rawKey); raw != nil && n.kind.isBinary() {
		e.budget.Spend(stepsFor(raw))
		return e.underlying(n, raw, at)
	}
	if e.readsAsLogical(n, v) {
		e.budget.Spend(stepsPerLogicalValue)
		return n.logical.encode(e, n, v)
	}
	if err := e.checkQuotedDecimal(n, v); err != nil {
		return err
	}
	return e.underlying(n, v, at)
}

// readsAsLogical reports whether v is in the natural form of n's logical type. In Avro's JSON that
// is true only of a number for a decimal, which can have no other meaning there.
func (e *encoder) readsAsLogical(n *node, v *jsontree.Value) bool {
	return n.logical != nil && (e.natural || v.Is(jsontree.Number)) && n.logical.reads(v)
}

// marked returns VALUE if v is the object {key: VALUE}, and otherwise nil.
func marked(v *jsontree.Value, key string) *jsontree.Value {
	if len(v.Members) != 1 {
		return nil
	}
	return v.Get(key)
}

// isTyped reports whether v is a string that a person may have typed. A string with a control
// character is not typed: such a string holds bytes, as Avro's JSON writes them.
func isTyped(v *jsontree.Value) bool {
	return v.Is(jsontree.String) && !strings.ContainsFunc(v.Text, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}
