package settings

import (
	"runtime/debug"
	"testing"

	"gregor/internal/config"
)

func TestOnlyDefaultBuffersShrinkUnderAMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	for want, props := range map[[3]int64]map[string]string{
		{16 << 20, 16 << 20, 4 << 20}: nil,
		{128 << 20, 64 << 20, 16 << 20}: {
			"log.cleaner.dedupe.buffer.size":               "134217728",
			"remote.log.cache.bytes":                       "67108864",
			"remote.log.index.file.cache.total.size.bytes": "16777216",
		},
	} {
		v, _, err := config.ParseBroker(props)
		if err != nil {
			t.Fatal(err)
		}
		reads := RemoteReads(config.NewLive(v))
		if got := [3]int64{Cleaner(v).DedupeBytes, reads.CacheBytes, reads.IndexCacheBytes}; got != want {
			t.Errorf("%v: got %v, want %v", props, got, want)
		}
	}
}
