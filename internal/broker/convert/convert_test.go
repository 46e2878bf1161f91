package convert

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func down(t testing.TB, c *Converter, batches []byte, target Target) (Result, error) {
	return c.Down(&Client{Context: t.Context()}, bytes.NewReader(batches), target)
}

func unlimited(magic int8) Target {
	return Target{Magic: magic, MaxBytes: math.MaxInt, HardLimit: math.MaxInt}
}

func batchOf(codec record.Codec, records, valueBytes int) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{Codec: codec})
	for range records {
		b.Append(1, nil, make([]byte, valueBytes))
	}
	return b.Build()
}

func show(r record.Record) string { return fmt.Sprintf("%d %d %x", r.Offset, r.Timestamp, r.Value) }

// messages decodes a set, and returns the offset after it.
func messages(t *testing.T, set []byte) (all []string, next int64) {
	for len(set) > 0 {
		m, rest, err := record.NextMessage(set)
		kit.Must(t, err)
		kit.Must(t, m.CheckCRC())
		for inner, err := range m.Messages() {
			kit.Must(t, err)
			all = append(all, show(inner.Record))
		}
		set, next = rest, m.Offset()+1
	}
	return all, next
}

// randomLog returns batches with markers, gaps and empty batches, and what a consumer must see.
func randomLog(rng *rand.Rand, magic int8) (batches []record.Batch, want []string) {
	offset := int64(0)
	for range 30 {
		o := record.BuilderOptions{BaseOffset: offset, Codec: record.Codec(rng.IntN(4)), Control: rng.IntN(4) == 0}
		b := record.NewBuilder(o)
		for range rng.IntN(3) * rng.IntN(30) {
			r := record.Record{Offset: offset + rng.Int64N(3), Timestamp: rng.Int64N(100), Value: fmt.Append(nil, rng.Uint64())}
			b.AppendRecord(r)
			offset = r.Offset + 1
			if magic == 0 {
				r.Timestamp = record.NoTimestamp
			}
			if !o.Control {
				want = append(want, show(r))
			}
		}
		b.ReachTo(offset)
		offset++
		batches = append(batches, b.Build())
	}
	return batches, want
}

func TestConsumerGetsEachRecordOnceWithAnyLimit(t *testing.T) {
	for seed := range kit.Seeds(40) {
		rng, c := rand.New(rand.NewPCG(seed, 0)), New()
		limit := 200 + rng.IntN(2000)
		target := Target{Magic: int8(seed % 2), MaxBytes: limit, HardLimit: limit}
		log, want := randomLog(rng, target.Magic)
		var got []string
		for len(log) > 0 {
			result, err := down(t, c, slices.Concat(log[:min(len(log), 1+rng.IntN(4))]...), target)
			kit.Must(t, err)
			some, next := messages(t, result.Bytes)
			got = append(got, some...)
			next = max(next, result.SkipTo)
			if next <= target.Offset {
				t.Fatalf("seed %d: the consumer is stuck at offset %d", seed, target.Offset)
			}
			target.Offset = next
			log = slices.DeleteFunc(log, func(b record.Batch) bool { return b.LastOffset() < next })
			if result.Release != nil {
				result.Release()
			}
		}
		if !slices.Equal(got, want) || c.budget.inUse() != 0 {
			t.Fatalf("seed %d: %d bytes are still in use, and got\n%v\nwant\n%v", seed, c.budget.inUse(), got, want)
		}
	}
}

func TestDamagedBatchGetsNoNewChecksum(t *testing.T) {
	b := batchOf(record.None, 1, 10)
	b[len(b)-3]++
	if result, err := down(t, New(), b, unlimited(1)); !errors.Is(err, record.ErrCorrupt) || result.Bytes != nil {
		t.Errorf("got %d bytes and %v, want ErrCorrupt", len(result.Bytes), err)
	}
}

func TestLargeInputIsConvertedInBothDirections(t *testing.T) {
	c, want := New(), batchOf(record.Gzip, 1, usualPlainBytes+1)
	result, err := down(t, c, want, unlimited(1))
	kit.Must(t, err)
	got, err := c.Up(&Client{Context: t.Context()}, result.Bytes, 1<<20)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got a batch of %d bytes and %v, want the original of %d bytes", len(got), err, len(want))
	}
}

func TestBombIsRefusedWithinBoundedMemory(t *testing.T) {
	// The members of a gzip stream may follow each other. These have 500 MB.
	member := batchOf(record.Gzip, 1, 1<<20).Payload()
	bomb := record.Message(record.MessageFormat{}.Append(nil, &record.Record{Value: bytes.Repeat(member, 500)}))
	bomb[17] = byte(record.Gzip)
	binary.BigEndian.PutUint32(bomb[12:], bomb.ComputeCRC())
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := New().Up(&Client{Context: t.Context()}, bomb, len(bomb))
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, record.ErrTooLarge) || took > 5*largePlainBytes {
		t.Errorf("got %v after allocating %d MB, want ErrTooLarge", err, took>>20)
	}
}

func TestLargeInputWaitsWithoutAUsualSlot(t *testing.T) {
	c := New()
	c.large <- struct{}{}
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	held := -1
	client := &Client{Context: ctx, Block: func(wait func()) {
		held = len(c.usual)
		leave()
		wait()
	}}
	_, err := c.Down(client, bytes.NewReader(batchOf(record.Gzip, 1, 2*usualPlainBytes)), unlimited(1))
	if held != 0 || !errors.Is(err, errCanceled) || c.budget.inUse() != 0 {
		t.Errorf("waited with %d usual slots, ended with %v, and left %d bytes in use", held, err, c.budget.inUse())
	}
}

func TestSlowReadersAreDisconnectedOnlyWhenOthersLackMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New()
		c.budget.limit = 1 << 20
		disconnected := 0
		neverRead := func(b record.Batch, ahead int) (size int, waited time.Duration) {
			began, target := time.Now(), unlimited(1)
			target.BytesAhead = ahead
			client := &Client{Context: t.Context(), Disconnect: func() { disconnected++ }}
			result, err := c.Down(client, bytes.NewReader(b), target)
			c.StartSending(client, len(result.Bytes))
			kit.Must(t, err)
			return len(result.Bytes), time.Since(began)
		}
		large, small := batchOf(record.None, 1, 600_000), batchOf(record.None, 1, 100)
		neverRead(large, 0)
		neverRead(large, 0)
		if size, waited := neverRead(small, 0); size == 0 || waited > 0 || disconnected > 0 || c.ReadBytes() != smallReadBytes {
			t.Errorf("a small fetch got %d bytes after %v, and disconnected %d clients", size, waited, disconnected)
		}
		if size, waited := neverRead(large, 1); size > 0 || waited > 0 {
			t.Errorf("a further partition got %d bytes after %v, want none at once", size, waited)
		}
		if size, waited := neverRead(large, 0); size == 0 || waited < sendGrace || waited > 2*sendGrace || disconnected == 0 {
			t.Errorf("a large fetch got %d bytes after %v, and disconnected %d clients", size, waited, disconnected)
		}
		for range 20 {
			neverRead(large, 0)
		}
		if used := c.budget.inUse(); used > 2*c.budget.limit {
			t.Errorf("%d bytes are in use", used)
		}
		time.Sleep(2*sendGrace + tightGrace)
		if c.ReadBytes() != usualReadBytes {
			t.Error("stalled readers keep the responses of other clients small")
		}
	})
}

func TestBatchOfSmallRecordsMayExceedTheMemoryForIt(t *testing.T) {
	c, target := New(), unlimited(1)
	c.largeBytes = 1 << 20
	target.Offset = 59
	result, err := down(t, c, batchOf(record.Gzip, 60, 100_000), target)
	if _, next := messages(t, result.Bytes); err != nil || next != 60 {
		t.Errorf("got to offset %d with %v, want 60", next, err)
	}
	if _, err := down(t, c, batchOf(record.Gzip, 1, 6_000_000), unlimited(1)); !errors.Is(err, record.ErrTooLarge) {
		t.Errorf("one record of that size got %v, want ErrTooLarge", err)
	}
}

func commits(version int16) record.Batch {
	value := kmsg.OffsetCommitValue{Version: version, Offset: 7, LeaderEpoch: 2, Metadata: "m", CommitTimestamp: 9, TopicID: [16]byte{1}}
	b := record.NewBuilder(record.BuilderOptions{BaseOffset: 5, Transactional: true, Producer: &record.Producer{ID: 3}})
	b.Append(1, []byte{0, 1}, value.AppendTo(nil))
	b.Append(1, []byte{0, 1}, nil)
	value.Version = 4
	b.Append(1, []byte{0, 2}, value.AppendTo(nil)) // the key of a group
	b.ReachTo(20)
	return b.Build()
}

func TestOnlyCommitsOfVersion4Change(t *testing.T) {
	for magic := range int8(3) {
		target := unlimited(magic)
		want := []byte(commits(3))
		if magic < record.Magic {
			want = kit.MustGet(down(t, New(), want, target)).Bytes
		}
		target.OldCommits = true
		if got := kit.MustGet(down(t, New(), commits(4), target)).Bytes; !bytes.Equal(got, want) {
			t.Errorf("format %d: got\n%x, want\n%x", magic, got, want)
		}
	}
}

// Whatever Up accepts must be a valid batch. The checksums are corrected, and the set is compressed
// here, so that the fuzzer gets past both.
func FuzzUp(f *testing.F) {
	c := New()
	for i := range uint8(8) {
		set := kit.MustGet(down(f, c, batchOf(record.Codec(i%4), 2, 3), unlimited(int8(i/4)))).Bytes
		f.Add(set, uint8(0))
		f.Add(set, i+1)
	}
	f.Fuzz(func(t *testing.T, set []byte, wrap uint8) {
		set = bytes.Clone(set)
		for m, rest, err := record.NextMessage(set); err == nil; m, rest, err = record.NextMessage(rest) {
			binary.BigEndian.PutUint32(m[12:], m.ComputeCRC())
		}
		if wrap%4 != 0 {
			set = kit.MustGet(record.MessageFormat{Magic: int8(wrap / 4 % 2)}.AppendWrapper(nil, record.Codec(wrap%4), set, 0, 0))
		}
		if b, err := c.Up(&Client{Context: t.Context()}, set, 1<<20); err == nil {
			kit.Must(t, record.ValidateProduced(b, record.Rules{LogAppendTime: true}))
		}
	})
}

// Whatever Down returns must be a valid message set, and no memory may stay in use.
func FuzzDown(f *testing.F) {
	for i := range uint8(5) {
		f.Add([]byte(batchOf(record.Codec(i), 2, 3)), i)
		f.Add([]byte(commits(4)), i)
	}
	f.Fuzz(func(t *testing.T, batches []byte, magic uint8) {
		batches = bytes.Clone(batches)
		for b, rest, err := record.Next(batches); err == nil; b, rest, err = record.Next(rest) {
			binary.BigEndian.PutUint32(b[17:], b.ComputeCRC())
		}
		c, target := New(), unlimited(int8(magic%3))
		target.OldCommits = true
		result, _ := down(t, c, batches, target)
		if target.Magic < record.Magic {
			messages(t, result.Bytes)
		}
		if result.Release != nil {
			result.Release()
		}
		if used := c.budget.inUse(); used != 0 {
			t.Errorf("%d bytes are still in use", used)
		}
	})
}
