package record

import (
	"fmt"
	"math"
)

// Producer is the idempotent producer of a batch.
type Producer struct {
	ID           int64
	Epoch        int16
	BaseSequence int32 // BaseSequence is the sequence number of the first record.
}

// BuilderOptions are the header fields of a new batch. The zero value means an uncompressed batch
// at offset 0 without a producer.
type BuilderOptions struct {
	BaseOffset    int64
	LeaderEpoch   int32
	Codec         Codec
	Level         int // Level is the compression level; 0 selects the codec's default.
	Producer      *Producer
	Transactional bool
	Control       bool
	// LogAppendTime gives all records the timestamp LogAppendTimeMs.
	LogAppendTime   bool
	LogAppendTimeMs int64

	// If DeleteHorizon is true, the batch's base timestamp is set to DeleteHorizonMs. From that
	// time on, the cleaner may remove the batch's tombstones (KIP-534).
	DeleteHorizon   bool
	DeleteHorizonMs int64
}

// BuilderOptions returns the options for a new batch with the same header as b.
func (b Batch) BuilderOptions() BuilderOptions {
	o := BuilderOptions{
		BaseOffset: b.BaseOffset(), LeaderEpoch: b.LeaderEpoch(), Codec: b.Codec(),
		Transactional: b.IsTransactional(), Control: b.IsControl(),
		LogAppendTime: b.HasLogAppendTime(), LogAppendTimeMs: b.MaxTimestamp(),
		DeleteHorizon: b.HasDeleteHorizon(), DeleteHorizonMs: b.BaseTimestamp(),
	}
	if b.HasProducerID() {
		o.Producer = &Producer{ID: b.ProducerID(), Epoch: b.ProducerEpoch(), BaseSequence: b.BaseSequence()}
	}
	return o
}

// Builder builds one batch. Only one goroutine may use it. Create it with NewBuilder.
type Builder struct {
	o       BuilderOptions
	buf     []byte // header and uncompressed records
	n       int32
	baseTs  int64
	maxTs   int64
	lastOff int64
}

// NewBuilder starts a batch.
func NewBuilder(o BuilderOptions) *Builder {
	b := &Builder{}
	b.Reset(o)
	return b
}

// Reset starts another batch. It reuses the buffer, unless Build has handed that buffer to the
// caller.
func (b *Builder) Reset(o BuilderOptions) {
	buf := b.buf
	if cap(buf) < HeaderSize {
		buf = make([]byte, HeaderSize, 512)
	}
	*b = Builder{o: o, buf: buf[:HeaderSize], baseTs: NoTimestamp, maxTs: NoTimestamp, lastOff: o.BaseOffset - 1}
	if o.DeleteHorizon {
		b.baseTs = o.DeleteHorizonMs
	}
}

// Append adds a record at the next offset. A nil key or value means null. ts is in milliseconds.
func (b *Builder) Append(ts int64, key, value []byte, headers ...Header) {
	b.AppendRecord(Record{Offset: b.lastOff + 1, Timestamp: ts, Key: key, Value: value, Headers: headers})
}

// AppendRecord adds a record at r.Offset, which may leave a gap after the previous record. It
// panics unless the offset is higher than the previous one, and within 2^31 of the base offset.
func (b *Builder) AppendRecord(r Record) {
	delta := r.Offset - b.o.BaseOffset
	if r.Offset <= b.lastOff || delta < 0 || delta > math.MaxInt32 || b.n == math.MaxInt32 {
		panic(fmt.Sprintf("record: offset %d after %d in a batch at %d", r.Offset, b.lastOff, b.o.BaseOffset))
	}
	if b.o.LogAppendTime {
		r.Timestamp = b.o.LogAppendTimeMs
	}
	if b.n == 0 && !b.o.DeleteHorizon {
		b.baseTs = r.Timestamp
	}
	b.maxTs = max(b.maxTs, r.Timestamp)
	b.buf = appendRecord(b.buf, r.Attributes, r.Timestamp-b.baseTs, int32(delta), r.Key, r.Value, r.Headers)
	b.lastOff = r.Offset
	b.n++
}

// ReachTo raises the last offset of the batch to offset, as if compaction had removed the records
// in between. It does nothing if offset is lower, or is too far from the base offset.
func (b *Builder) ReachTo(offset int64) {
	if offset-b.o.BaseOffset <= math.MaxInt32 {
		b.lastOff = max(b.lastOff, offset)
	}
}

// Len returns the current size of the batch in bytes, before compression.
func (b *Builder) Len() int { return len(b.buf) }

// Count returns the number of records.
func (b *Builder) Count() int { return int(b.n) }

// Build finishes the batch and returns it. The builder needs a Reset before the next use. Build
// panics if the codec or level does not exist: these must be checked earlier.
func (b *Builder) Build() Batch {
	batch := b.BuildShared()
	if b.o.Codec == None {
		b.buf = nil
	}
	return batch
}

// BuildShared is like Build, but the batch is valid only until the next Reset.
func (b *Builder) BuildShared() Batch {
	batch := Batch(b.buf)
	if b.o.Codec != None {
		out := make([]byte, HeaderSize, HeaderSize+len(b.buf)/2)
		out, err := compress(out, b.o.Codec, b.o.Level, b.buf[HeaderSize:])
		if err != nil {
			panic("record: " + err.Error())
		}
		batch = Batch(out)
	}
	attributes := int16(b.o.Codec)
	if b.o.LogAppendTime {
		attributes |= AttrLogAppendTime
	}
	if b.o.Transactional {
		attributes |= AttrTransactional
	}
	if b.o.Control {
		attributes |= AttrControl
	}
	if b.o.DeleteHorizon {
		attributes |= AttrDeleteHorizon
	}
	p := b.o.Producer
	if p == nil {
		p = &Producer{NoProducerID, NoProducerEpoch, NoSequence}
	}
	batch.put64(baseOffsetAt, b.o.BaseOffset)
	batch.put32(lengthAt, int32(len(batch)-LogOverhead))
	batch.put32(leaderEpochAt, b.o.LeaderEpoch)
	batch[magicAt] = Magic
	batch.put16(attributesAt, attributes)
	batch.put32(lastOffsetDeltaAt, int32(b.lastOff-b.o.BaseOffset))
	batch.put64(baseTimestampAt, b.baseTs)
	batch.put64(maxTimestampAt, b.maxTs)
	batch.put64(producerIDAt, p.ID)
	batch.put16(producerEpochAt, p.Epoch)
	batch.put32(baseSequenceAt, p.BaseSequence)
	batch.put32(numRecordsAt, b.n)
	batch.sum()
	return batch
}
