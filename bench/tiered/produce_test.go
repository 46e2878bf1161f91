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
	producedSegment    = 16 << 20 // small, so that copying runs during nearly all of a short load
	mostOffered        = 200      // MB/s; more would fill the disk
)

// produced is the result of one load.
type produced struct {
	throughput []float64 // MB/s
	p99        []float64 // ms
	cpu        []float64 // seconds of the broker for a GB
	copied     []float64 // percent of the sealed segments that are in the store when the load ends
}

// measureProducing offers half of what plain uploads to the store reach, and then as much as the
// broker takes. Each load has a broker and a store of its own, so that it does not pay for the
// copies of another.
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

// plainUpload returns the MB/s of one uploader for each partition.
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

// measure adds a load at a rate in MB/s; 0 is as fast as the broker answers.
func (p *produced) measure(t *testing.T, s system, tiered bool, rate float64) {
	n := s.start(t)
	settings := topicSettings(tiered, producedSegment, 2*producedSegment)
	if !tiered { // it deletes as many local segments
		settings = append(settings, "retention.bytes", fmt.Sprint(2*producedSegment))
	}
	leaders := n.createTopic(t, "t", producedPartitions, settings)
	before := fill(t, "t", leaders, 1, producedSegment) // the first copy also creates the topic of the metadata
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
	// A load at a rate counts all requests that were due. It ends with the last answer, so only
	// this time shows a broker that fell behind.
	took := time.Since(began)
	p.cpu = append(p.cpu, (kit.CPU(n.Pid())-cpuBefore).Seconds()/(float64(result.Bytes)/1e9))
	p.p99 = append(p.p99, result.Quantile(99).Seconds()*1000)
	if tiered {
		sealed := result.Records / producedPartitions / before * before
		p.copied = append(p.copied, n.copiedShare(t, before, before+sealed))
	}
	p.throughput = append(p.throughput, megabytesPerSecond(result.Bytes, took))
}

// copiedShare returns which percentage of the offsets from one to another is copied, over all
// partitions.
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
