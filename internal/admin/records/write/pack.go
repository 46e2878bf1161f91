package write

import (
	"encoding/binary"
	"math"

	"gregor/internal/protocol/record"
)

const (
	// maxPackedBytes limits a batch of several records, before compression.
	maxPackedBytes = 1_000_000
	// CodecOverheadBytes is more than any codec adds to the start and the end of its output.
	CodecOverheadBytes = 64
)

// Format says which batches a topic takes.
type Format struct {
	// MaxBatchBytes is the smaller one of max.message.bytes and segment.bytes.
	MaxBatchBytes int64
	// Compression is the topic's compression.type. If it names a codec, all batches get that codec.
	// The broker then stores a batch as it is, so that the stored size is known.
	Compression string
}

// BudgetBytes returns the uncompressed size up to which a batch surely fits. It leaves room for
// data that compression makes larger.
func (f Format) BudgetBytes() int {
	limit := int(min(f.MaxBatchBytes, maxPackedBytes))
	return limit - limit/32 - CodecOverheadBytes
}

// Packer puts records into batches that a topic accepts. It joins small batches, because each batch
// of a partition costs a round trip, and it splits large ones. Only one batch is open at a time.
type Packer struct {
	emit          func(partition int32, b record.Batch) error
	budgetBytes   int
	topicCodec    record.Codec
	hasTopicCodec bool
	producer      *record.Producer // nil for batches without sequence numbers
	packed        map[int32]int64  // the number of records in each partition's finished batches

	builder   *record.Builder
	partition int32
	codec     record.Codec
}

// NewPacker returns a packer of batches that are not sent; see also [Writer.NewPacker]. The batch
// that emit gets is valid only during the call.
func NewPacker(f Format, emit func(partition int32, b record.Batch) error) *Packer {
	codec, err := record.ParseCodec(f.Compression)
	return &Packer{
		emit: emit, budgetBytes: f.BudgetBytes(), topicCodec: codec, hasTopicCodec: err == nil,
		packed: map[int32]int64{}, builder: record.NewBuilder(record.BuilderOptions{}),
	}
}

// DataBytes returns the size of a record's key, value and headers.
func DataBytes(r *record.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// MaxEncodedBytes returns an upper bound of a record's size in a batch.
func MaxEncodedBytes(r *record.Record) int {
	return DataBytes(r) + 1 + binary.MaxVarintLen64 + (5+2*len(r.Headers))*binary.MaxVarintLen32
}

// Add appends a record that came from a batch with the given codec. A record above the budget gets
// a batch of its own.
func (p *Packer) Add(partition int32, codec record.Codec, r *record.Record) error {
	if p.hasTopicCodec {
		codec = p.topicCodec
	}
	// Compressed records stay compressed. No other change of the codec ends a batch, because
	// producers with different codecs may take turns record by record.
	needsCompression := p.codec == record.None && codec != record.None
	if partition != p.partition || needsCompression || p.builder.Len()+MaxEncodedBytes(r) > p.budgetBytes {
		if err := p.Flush(); err != nil {
			return err
		}
	}
	if p.builder.Count() == 0 {
		p.partition = partition
		p.codec = codec
		if p.producer != nil {
			p.producer.BaseSequence = int32(p.packed[partition] & math.MaxInt32)
		}
		p.builder.Reset(record.BuilderOptions{LeaderEpoch: record.NoLeaderEpoch, Codec: codec, Producer: p.producer})
	}
	p.builder.Append(r.Timestamp, r.Key, r.Value, r.Headers...)
	return nil
}

// Flush emits the open batch, if there is one.
func (p *Packer) Flush() error {
	if p.builder.Count() == 0 {
		return nil
	}
	p.packed[p.partition] += int64(p.builder.Count())
	err := p.emit(p.partition, p.builder.BuildShared())
	p.builder.Reset(record.BuilderOptions{})
	return err
}
