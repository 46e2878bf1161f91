package load

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// Fetch is a load of readers, each of which reads a range of offsets of one partition. All batches
// of a partition must have the same size and record count, because a reader decodes only the first
// batch header of a reply, and computes the rest.
type Fetch struct {
	Addrs   []string // the leader's address for each partition
	Dial    Dialer   // nil: DialTCP
	Topic   string
	Readers int // readers per partition
	// From and To are the range of offsets to read. If the Time field is set, a reader that reaches
	// To starts over.
	From, To int64
	Froms    []int64 // overrides From for each partition
	MaxBytes int     // the maximum size of a reply
	MaxWait  time.Duration
	// Discard makes the kernel drop the records instead of copying them, which keeps the reader's
	// cost out of the measurement.
	Discard bool
	Warmup  time.Duration
	Time    time.Duration // the duration; if 0, the load ends at To
	Began   func()        // called when Warmup is over, if set
	Ended   func()        // called when Time is over
}

func (f *Fetch) from(partition int32) int64 {
	if f.Froms != nil {
		return f.Froms[partition]
	}
	return f.From
}

// Run reads until every reader has reached its end, or the time is over. Latency is that of
// fetches.
func (f *Fetch) Run(ctx context.Context) (Result, error) {
	both, err := Run(ctx, nil, f)
	return both.Fetched, err
}

func (f *Fetch) frame(partition int32) (frame []byte, offsetAt int) {
	b := appendHeader(nil, 1, 11)
	b = binary.BigEndian.AppendUint32(b, 0xffffffff) // no replica
	b = binary.BigEndian.AppendUint32(b, uint32(f.MaxWait.Milliseconds()))
	b = binary.BigEndian.AppendUint32(b, 1)
	b = binary.BigEndian.AppendUint32(b, uint32(f.MaxBytes))
	b = append(b, 0)                                 // read_uncommitted
	b = binary.BigEndian.AppendUint32(b, 0)          // no session
	b = binary.BigEndian.AppendUint32(b, 0xffffffff) //
	b = binary.BigEndian.AppendUint32(b, 1)
	b = appendString(b, f.Topic)
	b = binary.BigEndian.AppendUint32(b, 1)
	b = binary.BigEndian.AppendUint32(b, uint32(partition))
	b = binary.BigEndian.AppendUint32(b, 0xffffffff) // no leader epoch
	offsetAt = len(b)
	b = binary.BigEndian.AppendUint64(b, 0)
	b = binary.BigEndian.AppendUint64(b, 0xffffffffffffffff)
	b = binary.BigEndian.AppendUint32(b, uint32(f.MaxBytes))
	b = binary.BigEndian.AppendUint32(b, 0) // no forgotten topics
	b = appendString(b, "")                 // no rack
	return finish(b), offsetAt
}

// records locates the records in a Fetch v11 reply for one partition. head is the start of the
// reply, after the correlation id. It returns the part of the records that is in head, and their
// total size.
func records(head []byte) (begin []byte, size int, err error) {
	short := errors.New("a reply that is too short")
	at := 4 // throttle
	if len(head) < at+2 {
		return nil, 0, short
	}
	if err := errorOf("fetch", binary.BigEndian.Uint16(head[at:])); err != nil {
		return nil, 0, err
	}
	at += 2 + 4 + 4 // error, session, [topics]
	if len(head) < at+2 {
		return nil, 0, short
	}
	at += 2 + int(binary.BigEndian.Uint16(head[at:])) + 4 + 4 // name, [partitions], index
	if len(head) < at+2 {
		return nil, 0, short
	}
	if err := errorOf("fetch", binary.BigEndian.Uint16(head[at:])); err != nil {
		return nil, 0, err
	}
	at += 2 + 8 + 8 + 8 // error, high watermark, last stable offset, log start
	if len(head) < at+4 {
		return nil, 0, short
	}
	if aborted := int32(binary.BigEndian.Uint32(head[at:])); aborted > 0 {
		return nil, 0, fmt.Errorf("%d aborted transactions in what is read", aborted)
	}
	at += 4 + 4 // aborted transactions, preferred replica
	if len(head) < at+4 {
		return nil, 0, short
	}
	size = int(int32(binary.BigEndian.Uint32(head[at:])))
	return head[at+4:], max(size, 0), nil
}

// shape describes the equally sized batches of a reply.
type shape struct {
	base           int64 // the base offset of the first batch
	bytes, records int64 // the size and the record count of each batch
}

// shapeOf reads the base offset, the size and the record count from the header of the first batch.
func shapeOf(begin []byte) (shape, error) {
	const head, lastOffsetDeltaAt = 12, 23
	if len(begin) < lastOffsetDeltaAt+4 {
		return shape{}, fmt.Errorf("%d bytes of a batch", len(begin))
	}
	return shape{int64(binary.BigEndian.Uint64(begin)), head + int64(binary.BigEndian.Uint32(begin[8:])),
		int64(binary.BigEndian.Uint32(begin[lastOffsetDeltaAt:])) + 1}, nil
}

// after returns the next offset to fetch, given the requested offset and the total size of the
// records in the reply. A partial batch at the end does not count.
func (s shape) after(size int, offset int64) (int64, error) {
	if s.base > offset || s.base+s.records <= offset {
		return 0, fmt.Errorf("a batch of offsets %d to %d in place of %d: batches are not of one size", s.base, s.base+s.records-1, offset)
	}
	return s.base + int64(size)/s.bytes*s.records, nil
}
