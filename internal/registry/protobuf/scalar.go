package protobuf

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// maxNumberBytes limits the numbers passed to math/big, whose parsing time is superlinear.
const maxNumberBytes = 100

// encoding is the wire encoding of a scalar type. Types with the same encoding are compatible.
type encoding uint8

const (
	notScalar encoding = iota
	asVarint
	asZigzag
	asFixed32
	asFixed64
	asFloat
	asDouble
	asBytes
)

type scalar struct {
	encoding encoding
	bits     int
	isSigned bool
}

func scalarNamed(name string) scalar {
	switch name {
	case "bool":
		return scalar{asVarint, 1, false}
	case "int32", "uint32":
		return scalar{asVarint, 32, name == "int32"}
	case "int64", "uint64":
		return scalar{asVarint, 64, name == "int64"}
	case "sint32":
		return scalar{asZigzag, 32, true}
	case "sint64":
		return scalar{asZigzag, 64, true}
	case "fixed32", "sfixed32":
		return scalar{asFixed32, 32, name == "sfixed32"}
	case "fixed64", "sfixed64":
		return scalar{asFixed64, 64, name == "sfixed64"}
	case "float":
		return scalar{asFloat, 32, true}
	case "double":
		return scalar{asDouble, 64, true}
	case "string", "bytes":
		return scalar{encoding: asBytes}
	}
	return scalar{}
}

// scalar returns the scalar type of t, or the zero scalar for a message. An enum is treated as an
// int32.
func (t *typeName) scalar() scalar {
	switch {
	case t.enum != nil:
		return scalarNamed("int32")
	case t.message != nil:
		return scalar{}
	}
	return scalarNamed(t.written)
}

func isScalar(name string) bool { return scalarNamed(name).encoding != notScalar }

func isMapKey(name string) bool {
	return isScalar(name) && name != "bytes" && !scalarNamed(name).isFloat()
}

func (s scalar) isFloat() bool { return s.encoding == asFloat || s.encoding == asDouble }

func (s scalar) wireType() protowire.Type {
	switch s.encoding {
	case asVarint, asZigzag:
		return protowire.VarintType
	case asFixed32, asFloat:
		return protowire.Fixed32Type
	case asFixed64, asDouble:
		return protowire.Fixed64Type
	}
	return protowire.BytesType
}

func (s scalar) formatInteger(raw uint64) string { return string(s.appendInteger(nil, raw)) }

// appendInteger appends a raw wire value as an integer or boolean. For a 32-bit type, the upper
// bits are ignored.
func (s scalar) appendInteger(out []byte, raw uint64) []byte {
	if s.bits == 32 {
		raw = uint64(uint32(raw))
	}
	switch {
	case s.bits == 1:
		return strconv.AppendBool(out, raw != 0)
	case !s.isSigned:
		return strconv.AppendUint(out, raw, 10)
	case s.encoding == asZigzag:
		return strconv.AppendInt(out, protowire.DecodeZigZag(raw), 10)
	case s.bits == 32:
		return strconv.AppendInt(out, int64(int32(raw)), 10)
	}
	return strconv.AppendInt(out, int64(raw), 10)
}

func (s scalar) float(raw uint64) float64 {
	if s.bits == 32 {
		return float64(math.Float32frombits(uint32(raw)))
	}
	return math.Float64frombits(raw)
}

// parse converts a number, boolean or enum constant to its raw wire value. Integers are read in the
// given base, as by strconv.ParseInt.
func (t *typeName) parse(text string, base int) (raw uint64, ok bool) {
	if t.enum != nil && t.enum.byName[text] != nil {
		return uint64(t.enum.byName[text].number), true
	}
	switch s := t.scalar(); {
	case s.bits == 1 && text == "true":
		return 1, true
	case s.bits == 1:
		return 0, text == "false"
	case s.encoding == asFloat:
		f, err := strconv.ParseFloat(text, 32)
		return uint64(math.Float32bits(float32(f))), err == nil
	case s.encoding == asDouble:
		f, err := strconv.ParseFloat(text, 64)
		return math.Float64bits(f), err == nil
	default:
		return s.parseInteger(withoutFraction(text), base)
	}
}

func (s scalar) parseInteger(text string, base int) (raw uint64, ok bool) {
	if !s.isSigned {
		raw, err := strconv.ParseUint(text, base, s.bits)
		return raw, err == nil
	}
	n, err := strconv.ParseInt(text, base, s.bits)
	if s.encoding == asZigzag {
		return protowire.EncodeZigZag(n), err == nil
	}
	return uint64(n), err == nil
}

// withoutFraction turns 1.0 and 1e3 into integers, and returns all other texts as they are.
func withoutFraction(text string) string {
	_, exponent, hasExponent := strings.Cut(strings.ToLower(text), "e")
	isDecimal := strings.Trim(text, "0123456789+-.eE") == "" && (hasExponent || strings.Contains(text, "."))
	if !isDecimal || len(text) > maxNumberBytes || len(exponent) > len("+99") {
		return text
	}
	if n, ok := new(big.Rat).SetString(text); ok && n.IsInt() {
		return n.Num().String()
	}
	return text
}
