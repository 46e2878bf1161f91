package tiered

import (
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/bench/load"
	"gregor/internal/storage/objstore"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// downloaders is the number of concurrent requests when the benchmark downloads directly from the
// store, without a broker.
const downloaders = 8

// measureReading measures one consumer that reads a 1 GB remote partition with the Java client's
// default fetch limits. The broker's cache holds only a sixteenth of the partition, so each pass
// must download it again.
func measureReading(t *testing.T, figures *table, s system) {
	n := s.start(t)
	end := n.remoteTopic(t, "t", 1, scaled(16), segmentBytes)
	n.bucket.latency.Store(int64(s.latency))
	consumer := load.Fetch{Addrs: []string{n.Addr}, Topic: "t", Readers: 1, To: end, MaxBytes: 1 << 20, MaxWait: 500 * time.Millisecond}
	var consumed, downloaded, cpu []float64
	for range *rounds + 1 {
		downloaded = append(downloaded, plainDownload(t, n.bucket))
		cpuBefore := kit.CPU(n.Pid())
		result, err := consumer.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		consumed = append(consumed, megabytesPerSecond(result.Bytes, result.Elapsed))
		cpu = append(cpu, (kit.CPU(n.Pid())-cpuBefore).Seconds()/(float64(result.Bytes)/1e9))
	}
	// Drop the first result, which only warms up the store and the JVM.
	figures.add(t, s, "plain parallel download, MB/s", goal{}, downloaded[1:]...)
	figures.add(t, s, "one consumer, MB/s", goal{atLeast: 100}.onlyIf(s == gregorOnSlowS3), consumed[1:]...)
	// Without added latency, the benchmark is CPU-bound. On a machine with only two CPUs, the
	// store, the broker and the consumer compete for them, so the goal does not apply.
	storeIsTheLimit := s == gregorOnSlowS3 || s == gregorOnS3 && runtime.NumCPU() > 2
	figures.add(t, s, "one consumer by the download", goal{atLeast: 0.8}.onlyIf(storeIsTheLimit), ratios(consumed, downloaded)[1:]...)
	figures.add(t, s, "one consumer: processor, s/GB", goal{}, cpu[1:]...)
}

// plainDownload downloads all segments directly from the store, in chunks, and returns the rate in
// MB/s. It does not verify the data.
func plainDownload(t *testing.T, b *bucket) float64 {
	type chunk struct {
		key    string
		offset int64
	}
	var chunks []chunk
	for object, err := range objstore.List(t.Context(), b, prefix) {
		if err != nil {
			t.Fatal(err)
		}
		for offset := int64(0); strings.HasSuffix(object.Key, ".log") && offset < object.Size; offset += chunkBytes {
			chunks = append(chunks, chunk{object.Key, offset})
		}
	}
	var taken, total atomic.Int64
	download := func() error {
		buffer := make([]byte, chunkBytes)
		for i := int(taken.Add(1)); i <= len(chunks); i = int(taken.Add(1)) {
			body, err := b.Get(t.Context(), chunks[i-1].key, chunks[i-1].offset, chunkBytes)
			if err != nil {
				return err
			}
			size, err := io.ReadFull(body, buffer)
			body.Close()
			if err != nil && err != io.ErrUnexpectedEOF { // the last chunk of an object is shorter
				return err
			}
			total.Add(int64(size))
		}
		return nil
	}
	errs := make([]error, downloaders)
	began := time.Now()
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() { errs[i] = download() })
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return megabytesPerSecond(total.Load(), time.Since(began))
}

// measureManyPartitions restarts the broker, and then measures one consumer with default settings.
// The consumer reads 100 remote partitions of 12 MiB each.
func measureManyPartitions(t *testing.T, figures *table, s system) {
	const partitions = 100
	n := s.start(t)
	end := n.remoteTopic(t, "t", partitions, 1, max(scaled(12<<20), 1<<20))
	n.bucket.latency.Store(int64(s.latency))
	var memory, throughput []float64
	for range *rounds {
		n.stop(t)
		n.Restart(t)
		awaitOffsets(t, n.client, "t", partitions, latestTiered, end-1)
		peak := n.watchMemory()
		began := time.Now()
		consume(t, n.Addr, "t", partitions, end)
		throughput = append(throughput, megabytesPerSecond(partitions*end*recordBytes, time.Since(began)))
		memory = append(memory, peak())
	}
	figures.add(t, s, "100 partitions: most memory of the broker, MB", goal{below: 300}.onlyIf(!s.apache), memory...)
	figures.add(t, s, "100 partitions: MB/s", goal{}, throughput...)
}

// consume reads all partitions of a topic from offset 0 up to end, and checks that no offset is
// missing.
func consume(t *testing.T, addr, topic string, partitions int, end int64) {
	client := kit.Client(t, addr, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	next := make([]int64, partitions)
	for done := 0; done < partitions; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d of %d partitions are read: %v", done, partitions, fetches.Err())
		}
		for r := range fetches.RecordsAll() {
			if r.Offset != next[r.Partition] {
				t.Fatalf("%s-%d: offset %d, want %d", topic, r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition]++
			if next[r.Partition] == end {
				done++
			}
		}
	}
}

// watchMemory starts sampling the broker's resident memory. The returned function stops the
// sampling, and returns the peak in MB.
func (n *node) watchMemory() (peak func() float64) {
	pid := n.Pid()
	stop := make(chan struct{})
	most := make(chan int64)
	go func() {
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		highest := int64(0)
		for {
			select {
			case <-ticker.C:
				highest = max(highest, kit.ResidentBytes(pid))
			case <-stop:
				most <- max(highest, kit.ResidentBytes(pid))
				return
			}
		}
	}()
	return func() float64 {
		close(stop)
		return float64(<-most) / megabyte
	}
}
