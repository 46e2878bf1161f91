package protobuf

import (
	"reflect"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"
)

// valueSource draws a random scalar that has the same Go type as the zero argument.
type valueSource func(t *rapid.T, zero any) any

func drawAnyValue(t *rapid.T, zero any) any {
	switch zero.(type) {
	case bool:
		return rapid.Bool().Draw(t, "bool")
	case string:
		return rapid.String().Draw(t, "string")
	case []byte:
		return rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")
	case float32:
		return rapid.Float32().Draw(t, "float")
	case float64:
		return rapid.Float64().Draw(t, "double")
	}
	return convertTo(zero, rapid.Int64().Draw(t, "integer"))
}

// drawSmallValue draws a value that is valid in all wire-compatible Protobuf types. A bytes field
// gets valid UTF-8, and an integer field gets 0 or 1.
func drawSmallValue(t *rapid.T, zero any) any {
	switch zero.(type) {
	case bool, string, float32, float64:
		return drawAnyValue(t, zero)
	case []byte:
		return []byte(rapid.String().Draw(t, "text"))
	}
	return convertTo(zero, rapid.Int64Range(0, 1).Draw(t, "integer"))
}

func convertTo(zero any, n int64) any {
	return reflect.ValueOf(n).Convert(reflect.TypeOf(zero)).Interface()
}

func drawMessage(t *rapid.T, d protoreflect.MessageDescriptor, source valueSource, depth int) *dynamicpb.Message {
	draw := func(zero protoreflect.Value) protoreflect.Value {
		if nested, ok := zero.Interface().(protoreflect.Message); ok {
			return protoreflect.ValueOf(drawMessage(t, nested.Descriptor(), source, depth-1))
		}
		return protoreflect.ValueOf(source(t, zero.Interface()))
	}
	m := dynamicpb.NewMessage(d)
	for i := range d.Fields().Len() {
		switch f := d.Fields().Get(i); {
		case f.Cardinality() != protoreflect.Required && (depth <= 0 || rapid.IntRange(0, 3).Draw(t, "is unset") == 3):
		case f.IsMap():
			entries := m.Mutable(f).Map()
			entries.Set(draw(f.MapKey().Default()).MapKey(), draw(entries.NewValue()))
		case f.IsList():
			items := m.Mutable(f).List()
			for range rapid.IntRange(1, 2).Draw(t, "items") {
				items.Append(draw(items.NewElement()))
			}
		default:
			m.Set(f, draw(m.NewField(f)))
		}
	}
	return m
}
