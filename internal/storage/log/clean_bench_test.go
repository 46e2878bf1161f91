package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/cleaner"
	"gregor/internal/storage/log/logtest"
)

// BenchmarkCompaction compacts logs on the real file system. Each key has two records, far apart.
func BenchmarkCompaction(b *testing.B) {
	for _, c := range []struct {
		records, bytes int
		codec          record.Codec
	}{{64_000, 1000, record.None}, {64_000, 1000, record.LZ4}, {1_000_000, 100, record.None}, {9_000_000, 100, record.None}} {
		b.Run(fmt.Sprintf("%dx%d/%v", c.records, c.bytes, c.codec), func(b *testing.B) {
			b.SetBytes(int64(c.records * c.bytes))
			for range b.N {
				b.StopTimer()
				l, dirt := dirtyLog(b, c.records, c.bytes, c.codec)
				b.StartTimer()
				done, err := l.Maintenance().Clean(b.Context(), dirt, CleanOptions{MapBytes: 128 << 20, LoadFactor: 0.9, Chunk: 512 << 10})
				b.StopTimer()
				if err := errors.Join(err, l.Close(), os.RemoveAll(l.Dir())); err != nil || done.KeptRecords != int64(c.records/2) {
					b.Fatal(done, err)
				}
			}
		})
	}
}

func dirtyLog(b *testing.B, records, bytes int, codec record.Codec) (*Log, Dirtiness) {
	cfg := DefaultConfig()
	cfg.SegmentBytes, cfg.CleanupCompact = 64<<20, true
	l, err := Open(Options{Dir: b.TempDir() + "/t-0", Topic: "t", Config: cfg})
	if err != nil {
		b.Fatal(err)
	}
	value, random := make([]byte, bytes), rand.New(rand.NewPCG(1, 2))
	keys := random.Perm(records)
	for part := range slices.Chunk(keys, 16_000/bytes) {
		batch := record.NewBuilder(record.BuilderOptions{Codec: codec})
		for _, key := range part {
			binary.BigEndian.PutUint64(value[random.IntN(bytes-8):], random.Uint64())
			batch.Append(logtest.EpochMs, fmt.Append(nil, "key-", key/2), value)
		}
		if _, err := l.AppendLeader(batch.Build(), 0, Coordinator); err != nil {
			b.Fatal(err)
		}
	}
	l.SetHighWatermark(l.EndOffset())
	if err := errors.Join(l.Roll(), l.Flush(l.EndOffset())); err != nil {
		b.Fatal(err)
	}
	dirt, err := l.dirtiness(cfg, l.now())
	if err != nil {
		b.Fatal(err)
	}
	return l, dirt
}

// BenchmarkOffsetMap puts a million keys of 16 bytes into a map and looks them up.
func BenchmarkOffsetMap(b *testing.B) {
	const n = 1 << 20
	key := make([]byte, 16)
	name := func(i int) []byte {
		for j := range 8 {
			key[j] = byte(i >> (8 * j))
		}
		return key
	}
	b.SetBytes(n * 16)
	for range b.N {
		m := cleaner.NewOffsetMap(n, math.MaxInt64, 0.9)
		for i := range n {
			if !m.Put(name(i), int64(i)) {
				b.Fatal("full")
			}
		}
		for i := range n {
			if m.Get(name(i)) != int64(i) {
				b.Fatal(i)
			}
		}
	}
}
