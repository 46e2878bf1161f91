package codec

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Numbers are the formats of Kafka's ShortSerializer, IntegerSerializer and so on. All are
// big-endian.
func Numbers() []string { return []string{"short", "integer", "long", "float", "double"} }

func sizeOf(format string) int {
	switch format {
	case "short":
		return 2
	case "integer", "float":
		return 4
	}
	return 8
}

func decodeNumber(format string, data []byte) (string, error) {
	if len(data) != sizeOf(format) {
		return "", fmt.Errorf("the decoder %s needs %d bytes, not %d", format, sizeOf(format), len(data))
	}
	switch format {
	case "short":
		return fmt.Sprint(int16(binary.BigEndian.Uint16(data))), nil
	case "integer":
		return fmt.Sprint(int32(binary.BigEndian.Uint32(data))), nil
	case "long":
		return fmt.Sprint(int64(binary.BigEndian.Uint64(data))), nil
	}
	f, notation := floatOf(data), byte('g')
	if isOrdinary(f) {
		notation = 'f'
	}
	return strconv.FormatFloat(f, notation, -1, 8*len(data)), nil
}

// floatOf decodes a big-endian float of 4 or 8 bytes.
func floatOf(data []byte) float64 {
	if len(data) == 4 {
		return float64(math.Float32frombits(binary.BigEndian.Uint32(data)))
	}
	return math.Float64frombits(binary.BigEndian.Uint64(data))
}

// isOrdinary reports whether f has a plausible magnitude. Most integers look tiny or huge when
// their bytes are read as a float.
func isOrdinary(f float64) bool { return math.Abs(f) >= 1e-6 && math.Abs(f) < 1e15 }

// EncodeNumber parses text as a number and returns its big-endian encoding. format is one of
// [Numbers], such as "long".
func EncodeNumber(format, text string) ([]byte, error) {
	size := sizeOf(format)
	if format != "float" && format != "double" {
		n, err := strconv.ParseInt(text, 10, 8*size)
		return binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:], errors.Unwrap(err)
	}
	f, err := strconv.ParseFloat(text, 8*size)
	if size == 4 {
		return binary.BigEndian.AppendUint32(nil, math.Float32bits(float32(f))), errors.Unwrap(err)
	}
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(f)), errors.Unwrap(err)
}

const uuidBytes = 16

// decodeUUID reads 16 bytes, or the text that Kafka's UUIDSerializer writes.
func decodeUUID(data []byte) (string, error) {
	if len(data) == 36 {
		// Invalid hex fails the length check below.
		data, _ = hex.DecodeString(strings.ReplaceAll(string(data), "-", ""))
	}
	if len(data) != uuidBytes {
		return "", errors.New("the decoder UUID needs 16 bytes, or a UUID as text")
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", data[:4], data[4:6], data[6:8], data[8:10], data[10:]), nil
}

// guessByLength returns the name of a decoder that fits the length of data, or "". It never returns
// "short", because two bytes could be anything.
func guessByLength(data []byte) string {
	// The bytes of an integer around a billion also form a plausible float, but one with many
	// digits. So guess "float" only for a number that prints as briefly as this example.
	const shortFloat = len("1.23456e+00")
	switch {
	case len(data) == 4 && isOrdinary(floatOf(data)) && len(strconv.FormatFloat(math.Abs(floatOf(data)), 'e', -1, 32)) <= shortFloat:
		return "float"
	case len(data) == 4:
		return "integer"
	case len(data) == 8 && isOrdinary(floatOf(data)):
		return "double"
	case len(data) == 8:
		return "long"
	case len(data) == uuidBytes && data[6]>>4 >= 1 && data[6]>>4 <= 8 && data[8]>>6 == 2:
		// The version and variant bits are valid for a UUID (RFC 9562).
		return "UUID"
	}
	return ""
}
