package telemetry

import (
	"math"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func FuzzValues(f *testing.F) {
	in := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	half := protowire.AppendFixed64(protowire.AppendTag(nil, 4, protowire.Fixed64Type), math.Float64bits(0.5))
	p := Push{
		Metrics: in(1, in(2, in(2, in(1, []byte("rate")), in(5, in(1, half, in(7, in(1, []byte("topic")), in(2, in(1, []byte("t"))))))))),
	}
	if got := slices.Collect(p.Values()); !slices.Equal(got, []Value{{"rate", "topic=t", 0.5}}) {
		f.Fatal(got)
	}
	f.Add(p.Metrics)
	f.Fuzz(func(t *testing.T, b []byte) {
		if got := slices.Collect((&Push{Metrics: b}).Values()); len(got) > len(b)/8 {
			t.Errorf("%d values in %d bytes", len(got), len(b))
		}
	})
}
