package tiered

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	metadataPartitions = 50
	probePartitions    = 20
	segmentsEach       = 1000 // the number of segments per synthetic partition
)

// measureManySegments measures how the metadata of a million remote segments affects startup.
// Startup counts as complete when a remote record has been read from each partition of a small
// topic.
//
// The million segments are synthetic, and have no objects in the store. Their metadata is in the
// same partitions of __remote_log_metadata as the small topic's. So the broker must load all of it
// before it can serve that topic.
func measureManySegments(t *testing.T, figures *table, s system) {
	n := s.start(t)
	n.remoteTopic(t, "probe", probePartitions, 1, 1<<20)
	fewSeconds, fewMemory := n.measureStarts(t)
	n.inventSegments(t, scaled(1000))

	n.Kill()
	afterCrash, _ := n.measureStart(t)
	manySeconds, manyMemory := n.measureStarts(t)
	figures.add(t, s, "start until remote reads, s", goal{}, fewSeconds...)
	figures.add(t, s, "a million segments add to it, s", goal{below: 5}.onlyIf(!s.apache), less(manySeconds, median(fewSeconds))...)
	figures.add(t, s, "the same, killed as soon as they are written, s", goal{}, afterCrash-median(fewSeconds))
	figures.add(t, s, "a million segments add to the memory, MB",
		goal{below: 300}.onlyIf(!s.apache), less(manyMemory, median(fewMemory))...)
}

func less(values []float64, amount float64) []float64 {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = v - amount
	}
	return out
}

func (n *node) measureStarts(t *testing.T) (took, memory []float64) {
	for range *rounds {
		n.stop(t)
		s, mb := n.measureStart(t)
		took = append(took, s)
		memory = append(memory, mb)
	}
	return took, memory
}

// measureStart restarts the node, and returns the seconds until remote records can be read. It also
// returns the peak memory in MB, measured from the node's first response.
func (n *node) measureStart(t *testing.T) (took, memory float64) {
	began := time.Now()
	n.Restart(t)
	peak := n.watchMemory()
	awaitOffsets(t, n.client, "probe", probePartitions, latestTiered, 0)
	consume(t, n.Addr, "probe", probePartitions, 1)
	return time.Since(began).Seconds(), peak()
}

// inventSegments writes synthetic segments to __remote_log_metadata, for the given number of
// partitions. Each segment gets a "copy started" and a "copy finished" record.
func (n *node) inventSegments(t *testing.T, partitions int) {
	topics, err := kadm.NewClient(n.client).ListTopics(t.Context(), "probe")
	if err != nil {
		t.Fatal(err)
	}
	var followed []int32
	for i := range int32(probePartitions) {
		probe := tiered.Partition{TopicID: metadata.UUID(topics["probe"].ID), Index: i}
		followed = append(followed, catalog.PartitionFor(probe, metadataPartitions))
	}
	producer := kit.Client(t, n.Addr, kgo.DefaultProduceTopic(ident.RemoteLogTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	invented := tiered.Partition{Topic: "invented", TopicID: ident.NewUUID()}
	for ; partitions > 0; invented.Index++ {
		target := catalog.PartitionFor(invented, metadataPartitions)
		if slices.Contains(followed, target) {
			kit.Produce(t, producer, segmentRecords(t, invented, target)...)
			partitions--
		}
	}
}

func segmentRecords(t *testing.T, p tiered.Partition, target int32) []*kgo.Record {
	const offsetsEach = 1_000_000
	var records []*kgo.Record
	add := func(value []byte, err error) {
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, &kgo.Record{Partition: target, Value: value})
	}
	nowMs := time.Now().UnixMilli()
	for i := range int64(segmentsEach) {
		first := i * offsetsEach
		segment := tiered.Segment{
			Partition: p, ID: ident.NewUUID(), First: first, Last: first + offsetsEach - 1, MaxTimestamp: nowMs + i, Size: 1 << 30,
			Epochs: []logfile.EpochStart{{Epoch: int32(i / 100), Start: first}},
			State:  tiered.CopyStarted, Broker: 1, EventMs: nowMs + i,
		}
		add(catalog.EncodeAdd(segment))
		segment.State = tiered.CopyFinished
		add(catalog.EncodeUpdate(segment))
	}
	return records
}
