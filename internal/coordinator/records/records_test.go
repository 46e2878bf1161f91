package records

import (
	"reflect"
	"testing"
)

// FuzzDecode checks that every record that can be decoded survives a round trip through Encode and
// Decode.
func FuzzDecode(f *testing.F) {
	seeds := []Record{
		&ConsumerMember{Group: "g", Member: "m", Classic: &ClassicMember{1, []ClassicProtocol{{"range", []byte{1}}}}},
		&StreamsMember{Endpoint: &Endpoint{"h", 65535}},
		&ConsumerCurrent{Assigned: []Partitions{{UUID{1}, []int32{2}, []int32{3}}}},
	}
	for kind := range int16(24) {
		if r := newRecord(kind); r != nil {
			seeds = append(seeds, r)
		}
	}
	roundTrip := func(t testing.TB, r Record) {
		if again, err := Decode(Encode(r).Key, Encode(r).Value); err != nil || !reflect.DeepEqual(again, r) {
			t.Errorf("%+v becomes %+v, %v", r, again, err)
		}
	}
	for _, r := range seeds {
		roundTrip(f, r)
		f.Add(Encode(r).Key, Encode(r).Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if r, _ := Decode(key, value); r != nil {
			roundTrip(t, r)
		}
	})
}
