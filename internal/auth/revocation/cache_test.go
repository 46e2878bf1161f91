package revocation

import (
	"context"
	"strconv"
	"testing"
	"time"
)

func TestAFullCacheForgetsWhatWasUsedLongestAgo(t *testing.T) {
	c := newCache(10*slotBytes, func(size int) int { return size })
	fetches := map[string]int{}
	get := func(key string) {
		_, _ = c.get(t.Context(), key, time.Hour, func(context.Context, *int) (*int, error) {
			fetches[key]++
			return new(slotBytes), nil
		})
	}
	for n := range 100 {
		get("often")
		get(strconv.Itoa(n))
		if c.usedBytes > c.maxBytes || len(c.slots) > 5 {
			t.Fatalf("the cache has %d bytes in %d slots, want at most %d in 5", c.usedBytes, len(c.slots), c.maxBytes)
		}
	}
	get("0")
	if fetches["often"] != 1 || fetches["0"] != 2 {
		t.Errorf("the keys were fetched %d and %d times, want 1 and 2", fetches["often"], fetches["0"])
	}
}
