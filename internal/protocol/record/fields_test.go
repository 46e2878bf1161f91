package record

import (
	"bytes"
	"reflect"
	"testing"
)

// compareFields checks that b.VisitFields and b.Records yield the same keys, values and headers. b
// must be valid.
func compareFields(t *testing.T, b Batch, frontBytes int) {
	t.Helper()
	var got, want []any
	expect := func(f Field, whole []byte) {
		want = append(want, f, bytes.Clone(whole[:min(len(whole), frontBytes)]))
	}
	for r := range b.Records() {
		expect(KeyField, r.Key)
		expect(ValueField, r.Value)
		for _, h := range r.Headers {
			expect(HeaderKeyField, []byte(h.Key))
			expect(HeaderValueField, h.Value)
		}
		expect(EndOfRecord, nil)
	}
	err := b.VisitFields(frontBytes, func(f Field, front []byte) { got = append(got, f, bytes.Clone(front)) })
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%v: got %v, %v; want %v", b.Codec(), got, err, want)
	}
}

func TestVisitFieldsCutsLongFieldsAndTellsNullFromEmpty(t *testing.T) {
	for _, codec := range codecs {
		b := NewBuilder(BuilderOptions{Codec: codec})
		b.Append(1, nil, []byte{}, Header{"", nil}, Header{"a long name", []byte{}})
		b.Append(2, []byte("k"), bytes.Repeat([]byte("value"), 100_000), Header{"h", []byte("after it")})
		compareFields(t, b.Build(), 7)
	}
}
