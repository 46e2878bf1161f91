package server

import (
	"maps"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/wire"
)

// failEverything gives each slice of structs two elements, and sets each error code. It returns how
// many it has set.
func failEverything(v reflect.Value, code int16, depth int) (set int64) {
	switch {
	case depth > 8:
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		set += failEverything(v.Index(0), code, depth+1)
		set += failEverything(v.Index(1), code, depth+1)
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.Name == "ErrorCode" || field.Name == "AcknowledgeErrorCode" {
				value.SetInt(int64(code))
				set++
			} else if field.IsExported() {
				set += failEverything(value, code, depth+1)
			}
		}
	}
	return set
}

func TestEachErrorCodeOfEachResponseIsCountedWithoutAllocating(t *testing.T) {
	var finder codeFinder
	for key := int16(0); key <= kmsg.MaxKey; key++ {
		resp := kmsg.ResponseForKey(key)
		if resp == nil {
			continue
		}
		var counts ErrorCounts
		finder.count(resp, &counts)
		want := failEverything(reflect.ValueOf(resp).Elem(), 29, 0)
		finder.count(resp, &counts)
		if got := maps.Collect(counts.All()); want == 0 || !maps.Equal(got, map[int16]int64{29: want}) {
			t.Errorf("%s: got %v, want code 29 %d times", kmsg.NameForKey(key), got, want)
		}
		if n := testing.AllocsPerRun(3, func() { finder.count(resp, &counts) }); n > 0 {
			t.Errorf("%s: counting takes %v allocations, want none", kmsg.NameForKey(key), n)
		}
	}
}

func TestErrorsOfProduceAndFetchAreCountedForEachPartition(t *testing.T) {
	produce := &kmsg.ProduceResponse{}
	fetch := &wire.FetchResponse{}
	failEverything(reflect.ValueOf(produce).Elem(), 6, 0)
	failEverything(reflect.ValueOf(fetch).Elem(), 1, 0)
	produce.Topics[0].Partitions[0].ErrorCode = 0
	produce.Topics[0].Partitions[1].ErrorCode = -1
	produce.Topics[1].Partitions[0].ErrorCode = 30000
	var counts ErrorCounts
	counts.addProduce(produce)
	counts.addFetch(fetch)
	want := map[int16]int64{-1: 2, 1: 5, 6: 1}
	if got := maps.Collect(counts.All()); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
