package console

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"gregor/internal/base/javafloat"
)

// deserializer converts a key, value or header to printable text. It is never called for null.
type deserializer func([]byte) ([]byte, error)

// findDeserializer returns the built-in equivalent of a class in
// org.apache.kafka.common.serialization.
func findDeserializer(class string) (deserializer, error) {
	name := strings.TrimPrefix(strings.TrimSpace(class), "org.apache.kafka.common.serialization.")
	switch name {
	case "", "StringDeserializer", "ByteArrayDeserializer", "BytesDeserializer", "ByteBufferDeserializer":
		return func(b []byte) ([]byte, error) { return b, nil }, nil
	case "ShortDeserializer":
		return sized(name, 2, func(b []byte) string { return strconv.Itoa(int(int16(binary.BigEndian.Uint16(b)))) }), nil
	case "IntegerDeserializer":
		return sized(name, 4, func(b []byte) string { return strconv.Itoa(int(int32(binary.BigEndian.Uint32(b)))) }), nil
	case "LongDeserializer":
		return sized(name, 8, func(b []byte) string { return strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10) }), nil
	case "FloatDeserializer":
		return sized(name, 4, func(b []byte) string {
			return javafloat.Format(float64(math.Float32frombits(binary.BigEndian.Uint32(b))), 32)
		}), nil
	case "DoubleDeserializer":
		return sized(name, 8, func(b []byte) string { return javafloat.Format(math.Float64frombits(binary.BigEndian.Uint64(b)), 64) }), nil
	case "BooleanDeserializer":
		return sized(name, 1, func(b []byte) string { return strconv.FormatBool(b[0] == 1) }), nil
	case "UUIDDeserializer":
		return func(b []byte) ([]byte, error) { return b, nil }, nil // Kafka serializes a UUID as text.
	case "VoidDeserializer":
		return func(b []byte) ([]byte, error) {
			return nil, fmt.Errorf("Data should be null for a VoidDeserializer.") //nolint:staticcheck // Kafka's words
		}, nil
	}
	return nil, fmt.Errorf(
		"deserializer %q is a Java class that cannot be loaded here: use one of org.apache.kafka.common.serialization (StringDeserializer, IntegerDeserializer, LongDeserializer, ...)",
		class)
}

func sized(name string, size int, format func([]byte) string) deserializer {
	return func(b []byte) ([]byte, error) {
		if len(b) != size {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("Size of data received by %s is not %d", name, size)
		}
		return []byte(format(b)), nil
	}
}
