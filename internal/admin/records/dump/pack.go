package dump

import (
	"encoding/binary"
	"math"

	"gregor/internal/protocol/record"
)

const (
	// maxPackedBytes limits a batch of several records, before compression.
	maxPackedBytes = 1_000_000
	// codecOverheadBytes is more than any codec adds to the start and the end of its output.
	codecOverheadBytes = 64
)

// packer puts records into batches that a topic accepts. It joins small batches, because each batch
// of a partition costs a round trip, and it splits large ones. Only one batch is open at a time.
type packer struct {
	emit        func(partition int32, b record.Batch) error // b is valid only during the call
	budgetBytes int
	// topicCodec is the topic's compression.type, if hasTopicCodec is set. With that codec the
	// broker stores a batch as it is, so that the stored size is known.
	topicCodec    record.Codec
	hasTopicCodec bool
	producer      *record.Producer // nil for batches without sequence numbers
	packed        map[int32]int64  // the number of records in each partition's finished batches

	builder   *record.Builder
	partition int32
	codec     record.Codec
}

func newPacker(topic settings, emit func(int32, record.Batch) error) *packer {
	codec, err := record.ParseCodec(topic["compression.type"])
	return &packer{
		emit: emit, budgetBytes: budgetBytes(topic), topicCodec: codec, hasTopicCodec: err == nil,
		packed: map[int32]int64{}, builder: record.NewBuilder(record.BuilderOptions{}),
	}
}

// budgetBytes returns the uncompressed size up to which a batch surely fits a topic. It leaves room
// for data that compression makes larger.
func budgetBytes(topic settings) int {
	limit := int(min(topic.limit("max.message.bytes"), topic.limit("segment.bytes"), maxPackedBytes))
	return limit - limit/32 - codecOverheadBytes
}

// dataBytes returns the size of a record's key, value and headers.
func dataBytes(r *record.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// maxEncodedBytes returns an upper bound of a record's size in a batch.
func maxEncodedBytes(r *record.Record) int {
	return dataBytes(r) + 1 + binary.MaxVarintLen64 + (5+2*len(r.Headers))*binary.MaxVarintLen32
}

// add appends a record that came from a batch with the given codec. A record above the budget gets
// a batch of its own.
func (p *packer) add(partition int32, codec record.Codec, r *record.Record) error {
	if p.hasTopicCodec {
		codec = p.topicCodec
	}
	// Compressed records stay compressed. No other change of the codec ends a batch, because
	// producers with different codecs may take turns record by record.
	needsCompression := p.codec == record.None && codec != record.None
	if partition != p.partition || needsCompression || p.builder.Len()+maxEncodedBytes(r) > p.budgetBytes {
		if err := p.flush(); err != nil {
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

// flush emits the open batch, if there is one.
func (p *packer) flush() error {
	if p.builder.Count() == 0 {
		return nil
	}
	p.packed[p.partition] += int64(p.builder.Count())
	err := p.emit(p.partition, p.builder.BuildShared())
	p.builder.Reset(record.BuilderOptions{})
	return err
}
