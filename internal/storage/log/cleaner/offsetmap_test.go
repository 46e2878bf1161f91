package cleaner

import (
	"math/rand/v2"
	"testing"

	"gregor/test/kit"
)

// The test covers three ranges of offsets: those before the first offset added to the map, those
// that the map tracks in its bitmap, and those beyond the bitmap's end.
func TestRecordIsSupersededOnlyByALaterOffsetOfItsKey(t *testing.T) {
	t.Logf("seed %d", kit.Seed())
	random := rand.New(rand.NewPCG(kit.Seed(), 2))
	const from = 50
	for _, end := range []int64{100, 400, 2000} {
		m := NewOffsetMap(30, 1<<20, 0.9)
		keys, last := make([]byte, end), map[byte]int64{}
		for offset := range end {
			keys[offset] = byte(random.IntN(30))
			if offset >= from {
				last[keys[offset]] = offset
				if !m.Put(keys[offset:][:1], offset) {
					t.Fatal("the map is full at", offset)
				}
			}
		}
		for offset := range end {
			if got := m.Superseded(keys[offset:][:1], offset); got != (offset < last[keys[offset]]) {
				t.Fatalf("offset %d of %d, whose key ends at %d: superseded is %v", offset, end, last[keys[offset]], got)
			}
		}
	}
}
