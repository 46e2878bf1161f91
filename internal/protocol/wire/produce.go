package wire

import (
	"encoding/binary"
	"fmt"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DecodeProduce decodes the body of a Produce request, with fewer allocations than kmsg.
// req.Version must be between 0 and 13. Strings and records alias body, and the slices of req are
// reused if they are large enough. Tagged fields are skipped, because no version defines any.
//
// Like [Shapes.Check], it validates array lengths, and returns the size of the decoded request in
// memory. FuzzDecodeProduce checks that it accepts the same input as Check, and decodes it as kmsg
// does.
func DecodeProduce(req *kmsg.ProduceRequest, body []byte) (decodedBytes int, err error) {
	d := produceDecoder{cursor: cursor{b: body}, version: req.Version, flexible: req.Version >= 9}
	d.request(req)
	if d.err != nil {
		return 0, fmt.Errorf("%w: Produce version %d at byte %d: %w", ErrShape, req.Version, len(body)-len(d.b), d.err)
	}
	return d.memory, nil
}

type produceDecoder struct {
	cursor
	version  int16
	flexible bool
}

func (d *produceDecoder) request(req *kmsg.ProduceRequest) {
	req.TransactionID = nil
	if d.version >= 3 {
		if s, ok := d.str(true); ok {
			id := s
			req.TransactionID = &id
		}
	}
	req.Acks, req.TimeoutMillis = d.int16(), d.int32()
	req.Topics = resize(req.Topics, d.count(int(unsafe.Sizeof(kmsg.ProduceRequestTopic{})), 6))
	for i := range req.Topics {
		t := &req.Topics[i]
		t.Topic, t.TopicID = "", [16]byte{}
		if d.version < 13 {
			t.Topic, _ = d.str(false)
		} else {
			copy(t.TopicID[:], d.take(len(t.TopicID)))
		}
		t.Partitions = resize(t.Partitions, d.count(int(unsafe.Sizeof(kmsg.ProduceRequestTopicPartition{})), 8))
		for j := range t.Partitions {
			p := &t.Partitions[j]
			p.Partition = d.int32()
			p.Records = nil
			if n := d.length(d.flexible, true); d.present(true, n) {
				p.Records = d.take(n)
			}
			d.skipTags()
		}
		d.skipTags()
		if d.err != nil {
			break
		}
	}
	d.skipTags()
}

// count decodes and validates the length of an array. The first argument is the size of one element
// in memory. The second is the smallest size of one element on the wire, in the versions that are
// not flexible.
func (d *produceDecoder) count(memory, least int) int {
	n := d.length(d.flexible, true)
	if !d.present(false, n) {
		return 0
	}
	if d.flexible {
		least -= 3
	}
	if n > len(d.b)/least {
		d.fail(fmt.Errorf("%w: array of %d elements, but %d bytes left", errShort, n, len(d.b)))
		return 0
	}
	d.memory += n*memory + sliceGrain
	if d.memory > maxDecoded {
		d.fail(fmt.Errorf("decodes to more than %d bytes", maxDecoded))
		return 0
	}
	return n
}

// str decodes a string. ok is false for null.
func (d *produceDecoder) str(nullable bool) (s string, ok bool) {
	n := d.length(d.flexible, false)
	if !d.present(nullable, n) {
		return "", false
	}
	if n > MaxStringBytes {
		d.fail(fmt.Errorf("string of %d bytes", n))
	}
	b := d.take(n)
	return unsafe.String(unsafe.SliceData(b), len(b)), d.err == nil
}

func (d *produceDecoder) take(n int) []byte {
	b := d.b
	d.skip(n)
	if d.err != nil {
		return nil
	}
	return b[:n:n]
}

func (d *produceDecoder) int16() int16 {
	if b := d.take(2); b != nil {
		return int16(binary.BigEndian.Uint16(b))
	}
	return 0
}

func (d *produceDecoder) int32() int32 {
	if b := d.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (d *produceDecoder) skipTags() {
	if d.flexible {
		d.tags(nil)
	}
}

// resize returns a slice of n elements with undefined content. It reuses s if that is long enough.
func resize[T any](s []T, n int) []T {
	if n > cap(s) {
		return append(s[:cap(s)], make([]T, n-cap(s))...)
	}
	return s[:n]
}

// AppendProduceResponse is like [AppendResponse] for a Produce response, but allocates less.
// resp.Version must be between 0 and 13.
func AppendProduceResponse(dst []byte, correlationID int32, resp *kmsg.ProduceResponse) []byte {
	w := produceWriter{encoder: encoder{b: dst, flexible: resp.Version >= 9}, version: resp.Version}
	start := len(dst)
	w.int32(0)
	w.int32(correlationID)
	w.noTags()
	w.arrayLen(len(resp.Topics))
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if w.version >= 13 {
			w.b = append(w.b, t.TopicID[:]...)
		} else {
			w.str(t.Topic)
		}
		w.arrayLen(len(t.Partitions))
		for j := range t.Partitions {
			w.partition(&t.Partitions[j])
		}
		w.noTags()
	}
	if w.version >= 1 {
		w.int32(resp.ThrottleMillis)
	}
	if w.flexible {
		w.brokers(resp.Brokers)
	}
	w.frame(start)
	return w.b
}

type produceWriter struct {
	encoder
	version int16
}

func (w *produceWriter) partition(p *kmsg.ProduceResponseTopicPartition) {
	w.int32(p.Partition)
	w.int16(p.ErrorCode)
	w.int64(p.BaseOffset)
	if w.version >= 2 {
		w.int64(p.LogAppendTime)
	}
	if w.version >= 5 {
		w.int64(p.LogStartOffset)
	}
	if w.version >= 8 {
		w.arrayLen(len(p.ErrorRecords))
		for i := range p.ErrorRecords {
			w.int32(p.ErrorRecords[i].RelativeOffset)
			w.nullableStr(cutMessage(p.ErrorRecords[i].ErrorMessage))
			w.noTags()
		}
		w.nullableStr(cutMessage(p.ErrorMessage))
	}
	if !w.flexible {
		return
	}
	if p.CurrentLeader.LeaderID == -1 && p.CurrentLeader.LeaderEpoch == -1 {
		w.noTags()
		return
	}
	w.b = append(w.b, 1, 0, 9) // One tag follows: tag 0, with 9 bytes for two int32 and an empty tag section.
	w.int32(p.CurrentLeader.LeaderID)
	w.int32(p.CurrentLeader.LeaderEpoch)
	w.noTags()
}

func (w *produceWriter) brokers(brokers []kmsg.ProduceResponseBroker) {
	if len(brokers) == 0 {
		w.noTags()
		return
	}
	w.b = append(w.b, 1)
	w.tag(0, func() {
		w.arrayLen(len(brokers))
		for i := range brokers {
			b := &brokers[i]
			w.int32(b.NodeID)
			w.str(b.Host)
			w.int32(b.Port)
			w.nullableStr(b.Rack)
			w.noTags()
		}
	})
}
