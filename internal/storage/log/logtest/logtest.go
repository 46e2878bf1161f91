package logtest

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// BenchBatch builds a batch with the given number and size of records.
func BenchBatch(records, size int) record.Batch {
	bb := record.NewBuilder(record.BuilderOptions{})
	for range records {
		bb.Append(time.Now().UnixMilli(), nil, make([]byte, size))
	}
	return bb.Build()
}

// ErrPower is the error of disk operations after a simulated crash.
var ErrPower = errors.New("power failure")

// Flip inverts one bit of a file.
func Flip(t testing.TB, fsys vfs.FS, path string, at int64, bit int) {
	t.Helper()
	flipBits(t, fsys, path, at, 1<<bit)
}

// EpochMs is the time at which the clocks of tests start.
const EpochMs = 1_700_000_000_000

// Clock is a clock that a test moves.
type Clock struct{ Ms int64 }

// Now returns the current time of the clock.
func (c *Clock) Now() time.Time { return time.UnixMilli(c.Ms) }

// Batch makes a batch with one record for each value.
func Batch(values ...string) record.Batch { return BatchAt(EpochMs, values...) }

// BatchAt is like Batch, but uses the given timestamp.
func BatchAt(ts int64, values ...string) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{})
	for _, v := range values {
		b.Append(ts, []byte("k"), []byte(v))
	}
	return b.Build()
}

// ProducerBatch makes a batch of an idempotent producer.
func ProducerBatch(id int64, epoch int16, sequence int32, values ...string) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}})
	for _, v := range values {
		b.Append(EpochMs, nil, []byte(v))
	}
	return b.Build()
}

// TxnBatch is like ProducerBatch, but builds a transactional batch.
func TxnBatch(id int64, epoch int16, sequence int32, values ...string) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{
		Transactional: true, Producer: &record.Producer{ID: id, Epoch: epoch, BaseSequence: sequence},
	})
	for _, v := range values {
		b.Append(EpochMs, nil, []byte(v))
	}
	return b.Build()
}

// Values reads a log from an offset to its end, as "offset:value".
func Values[S any, P slicePointer[S]](l Reader[S], from int64) ([]string, error) {
	return ValuesTo[S, P](l, from, math.MaxInt64)
}

// ValuesTo is like Values, but stops at the offset limit.
func ValuesTo[S any, P slicePointer[S]](l Reader[S], from, limit int64) ([]string, error) {
	var got []string
	for from < min(limit, l.EndOffset()) {
		s, err := l.Read(from, limit, 200, true)
		if err != nil {
			return got, err
		}
		if P(&s).Len() == 0 {
			return got, nil
		}
		buf, err := P(&s).Bytes()
		P(&s).Close()
		if err != nil {
			return got, err
		}
		for len(buf) > 0 {
			var b record.Batch
			if b, buf, err = record.Next(buf); err != nil {
				return got, err
			}
			if err := b.CheckCRC(); err != nil {
				return got, err
			}
			for r, err := range b.Records() {
				if err != nil {
					return got, err
				}
				if r.Offset >= from {
					got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
				}
			}
			from = b.NextOffset()
		}
	}
	return got, nil
}

// ExpectError fails the test unless err matches want.
func ExpectError(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

// Reader is the part of *log.Log that this package uses. S is log.Slice.
type Reader[S any] interface {
	Dir() string
	StartOffset() int64
	EndOffset() int64
	LastStableOffset() int64
	SetHighWatermark(offset int64) bool
	Read(offset, limit int64, maxBytes int, atLeastOne bool) (S, error)
	ReadCommitted(offset, limit int64, maxBytes int, atLeastOne bool) (S, []logfile.AbortedTxn, error)
	LocalAborted(from, end int64) ([]logfile.AbortedTxn, error)
	Producers() []producer.State
	EndOffsetForEpoch(epoch int32) (int32, int64)
	OffsetForTimestamp(ms int64) (int64, int64, int32, error)
}

type slicePointer[S any] interface {
	*S
	Len() int
	Bytes() ([]byte, error)
	Close()
}

// FlipByte changes one byte of a file.
func FlipByte(t testing.TB, fsys vfs.FS, path string, at int64) {
	t.Helper()
	flipBits(t, fsys, path, at, 0x55)
}

func flipBits(t testing.TB, fsys vfs.FS, path string, at int64, mask byte) {
	t.Helper()
	err := logio.UpdateFile(fsys, path, func(file vfs.File) error {
		var b [1]byte
		if _, err := file.ReadAt(b[:], at); err != nil {
			return err
		}
		b[0] ^= mask
		_, err := file.WriteAt(b[:], at)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
