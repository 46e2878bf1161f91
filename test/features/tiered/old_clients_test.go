package tiered

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/test/kit"
)

// oldVersions limits a client to a version of Fetch, and to Produce and ListOffsets of that time.
func oldVersions(fetch int16) kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), fetch)
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), min(fetch, 2))
	versions.SetMaxKeyVersion(kmsg.ListOffsets.Int16(), 0)
	return kgo.MaxVersions(versions)
}

// oldClients checks that consumers of the formats 0 and 1 get the same remote records as current
// consumers. The store has gaps from a compaction, and segments with only a transaction marker.
func oldClients(t *testing.T, c *cluster) {
	// With segment.ms=1, each batch that is later than the previous one begins a segment.
	p := c.newTopic(t, "old-clients", onlyFirst, "remote.storage.enable=false", "cleanup.policy=compact",
		"min.cleanable.dirty.ratio=0", "segment.ms=1")
	p.fillWithGaps()
	kit.Must(t, p.alter("cleanup.policy=delete"))
	kit.Must(t, p.alter("remote.storage.enable=true"))
	p.fillWithMarkers()
	kit.Must(t, p.alter("segment.ms"))
	for version := range int16(3) {
		producer := c.client(t, oldVersions(version), kgo.DefaultProduceTopic(p.name), kgo.DisableIdempotentWrite())
		kit.Produce(t, producer, p.newRecords(2, "old")...)
	}
	p.offload()
	want := p.read()

	// The new leader has never had these segments, neither on its disk nor in its cache.
	p.reassign(2)
	for version := range int16(4) {
		got := p.read(oldVersions(version))
		for i := range min(len(got), len(want)) {
			if version < 2 { // format 0 has no timestamps
				got[i].Timestamp = want[i].Timestamp
			}
		}
		kit.SameRecords(t, want, got)
	}
	for _, timestamp := range []int64{earliest, p.began.UnixMilli()} {
		if got := p.segmentOffsets(timestamp); !slices.Equal(got, []int64{0}) {
			t.Errorf("ListOffsets 0 answers the time %d with %v, want the offset 0", timestamp, got)
		}
	}
	if got, end := p.segmentOffsets(latest), p.offset(latest); len(got) < 2 || got[0] != end || got[len(got)-1] != 0 {
		t.Errorf("ListOffsets 0 lists %v, want offsets from %d down to 0", got, end)
	}
}

// fillWithGaps writes to a compacted topic, and waits until every second record is removed.
func (p *topic) fillWithGaps() {
	p.records = p.newRecords(20, "compacted")
	for i, r := range p.records {
		r.Key = fmt.Append(nil, i*(1-i%2))
	}
	producer := p.c.client(p.t, smallBatches(p.name)...)
	for batch := range slices.Chunk(p.records, 2) {
		kit.Produce(p.t, producer, batch...)
	}
	// The last segment is not compacted, so the repeated key stays there and once before it.
	kit.Until(p.t, "the topic is compacted", func() bool { return len(p.read()) <= 11 })
}

// fillWithMarkers writes four transactions, whose markers follow each other.
func (p *topic) fillWithMarkers() {
	producers := make([]*kgo.Client, 4)
	for i := range producers {
		producers[i] = p.c.client(p.t, kgo.DefaultProduceTopic(p.name), kgo.TransactionalID(fmt.Sprint(p.name, i)))
		kit.Must(p.t, producers[i].BeginTransaction())
		kit.Produce(p.t, producers[i], p.newRecords(2, "in a transaction")...)
	}
	for i, producer := range producers {
		end := p.offset(latest)
		kit.Must(p.t, producer.EndTransaction(kit.Context(p.t), i%2 == 0))
		p.awaitOffset("the end", latest, end+1)
	}
}

// segmentOffsets returns the answer to version 0 of ListOffsets.
func (p *topic) segmentOffsets(timestamp int64) []int64 {
	req := &kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: p.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp, MaxNumOffsets: math.MaxInt32}}},
	}}
	resp, err := req.RequestWith(kit.Context(p.t), p.c.client(p.t, oldVersions(0)))
	kit.Must(p.t, err)
	answer := resp.Topics[0].Partitions[0]
	kit.Must(p.t, kerr.ErrorForCode(answer.ErrorCode))
	return answer.OldStyleOffsets
}
