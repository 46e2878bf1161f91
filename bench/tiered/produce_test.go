package tiered

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"gregor/bench/load"
	"gregor/test/kit"
)

const (
	producedPartitions = 3
	producedSegment    = 16 << 20 // small, so that uploads start early even in a short run
	mostOffered        = 200      // the highest fixed produce rate in MB/s; more would fill the disk
)

// produced collects the results of a produce benchmark, with one value per run.
type produced struct {
	throughput []float64 // MB/s
	p99        []float64 // ms
	cpu        []float64 // the broker's CPU seconds per GB
	copied     []float64 // percent of the sealed segments that are in the store when the load ends
}

// measureProducing measures produce performance at two rates: half the rate of direct uploads to
// the store, and full speed. Each run gets a new broker and a new store, so that uploads left over
// from an earlier run do not slow it down.
func measureProducing(t *testing.T, figures *table, s system) {
	var upload float64
	t.Run("upload", func(t *testing.T) { upload = plainUpload(t, s.newBucket(t)) })
	if t.Failed() {
		return
	}
	offered := min(upload/2, mostOffered)
	figures.add(t, s, "plain upload, MB/s", goal{}, upload)
	for _, rate := range []float64{offered, 0} {
		var with, without produced
		for range *rounds {
			t.Run("without", func(t *testing.T) { without.measure(t, s, false, rate) })
			t.Run("with", func(t *testing.T) { with.measure(t, s, true, rate) })
		}
		if len(with.throughput) != *rounds || len(without.throughput) != *rounds {
			return
		}
		what := fmt.Sprintf("producing at %.0f MB/s: ", rate)
		if rate == 0 {
			what = "producing at full speed: "
		}
		wanted := goal{atLeast: 0.9}.onlyIf(s == gregorOnS3 && rate > 0)
		figures.add(t, s, what+"MB/s with tiering", goal{}, with.throughput...)
		figures.add(t, s, what+"that by MB/s without", wanted, ratios(with.throughput, without.throughput)...)
		figures.add(t, s, what+"p99 with tiering, ms", goal{}, with.p99...)
		figures.add(t, s, what+"p99 without, ms", goal{}, without.p99...)
		figures.add(t, s, what+"processor with tiering, s/GB", goal{}, with.cpu...)
		figures.add(t, s, what+"processor without, s/GB", goal{}, without.cpu...)
		figures.add(t, s, what+"sealed segments copied at the end, %", goal{}, with.copied...)
	}
}

// plainUpload uploads directly to the store, with one goroutine per partition, and returns the
// total rate in MB/s.
func plainUpload(t *testing.T, b *bucket) float64 {
	content := load.Random(producedSegment)
	each := scaled(8)
	errs := make([]error, producedPartitions)
	began := time.Now()
	var uploaders sync.WaitGroup
	for u := range errs {
		uploaders.Go(func() {
			for i := 0; i < each && errs[u] == nil; i++ {
				errs[u] = b.Put(t.Context(), fmt.Sprintf("upload/%d-%d", u, i), bytes.NewReader(content), producedSegment)
			}
		})
	}
	uploaders.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return megabytesPerSecond(int64(len(errs)*each)*producedSegment, time.Since(began))
}

// measure produces to a new broker at the given rate in MB/s, and adds the results to p. A rate of
// 0 means as fast as the broker answers.
func (p *produced) measure(t *testing.T, s system, tiered bool, rate float64) {
	n := s.start(t)
	settings := topicSettings(tiered, producedSegment, 2*producedSegment)
	// For a fair comparison, make the untiered topic delete as many local segments as a tiered one.
	if !tiered {
		settings = append(settings, "retention.bytes", fmt.Sprint(2*producedSegment))
	}
	leaders := n.createTopic(t, "t", producedPartitions, settings)
	// Warm up with one segment, because the first upload also creates the remote log metadata
	// topic.
	before := fill(t, "t", leaders, 1, producedSegment)
	if tiered {
		awaitOffsets(t, n.client, "t", producedPartitions, latestTiered, before-1)
	}
	batch := newBatch()
	producers := load.Produce{
		Addrs: leaders, Topic: "t", Acks: -1, Batch: batch, PerBatch: batchRecords, Conns: 3, InFlight: 5,
		PerSecond: int(rate * megabyte / float64(len(batch))),
		Time:      time.Duration(*seconds * float64(time.Second)),
	}
	cpuBefore := kit.CPU(n.Pid())
	began := time.Now()
	result, err := producers.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// A fixed-rate load sends all scheduled requests and waits for the last response. So if the
	// broker falls behind, the byte count stays the same and only the elapsed time grows.
	took := time.Since(began)
	p.cpu = append(p.cpu, (kit.CPU(n.Pid())-cpuBefore).Seconds()/(float64(result.Bytes)/1e9))
	p.p99 = append(p.p99, result.Quantile(99).Seconds()*1000)
	if tiered {
		sealed := result.Records / producedPartitions / before * before
		p.copied = append(p.copied, n.copiedShare(t, before, before+sealed))
	}
	p.throughput = append(p.throughput, megabytesPerSecond(result.Bytes, took))
}

// copiedShare returns the percentage of the offsets in [from, to) that are in the remote store,
// averaged over all partitions.
func (n *node) copiedShare(t *testing.T, from, to int64) float64 {
	lastCopied, err := listOffsets(t.Context(), n.client, "t", producedPartitions, latestTiered)
	if err != nil {
		t.Fatal(err)
	}
	if to == from {
		return 100
	}
	copied := int64(0)
	for _, last := range lastCopied {
		copied += min(last+1, to) - from
	}
	return 100 * float64(copied) / float64(producedPartitions*(to-from))
}
