package reader

import (
	"context"
	"testing"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/layout"
	"gregor/test/kit"
)

func TestReadAheadHidesTheLatencyOfTheStore(t *testing.T) {
	total := kit.Size(24, 256) << 20
	for _, c := range []struct {
		segments int
		layout   layout.Options
		start    time.Duration // time allowed for the first read and for read-ahead to ramp up
	}{
		{segments: 1, start: 200 * time.Millisecond},
		{segments: total >> 20, start: 400 * time.Millisecond},
		{segments: 2, start: 250 * time.Millisecond, layout: layout.Options{Compress: true}},
	} {
		run(t, setup{layout: c.layout}, func(w *world) {
			l := w.newLog("t", 0)
			l.fill(c.segments, total/c.segments/(64<<10), 65_000)
			w.store.SetLatency(50 * time.Millisecond)
			begin := time.Now()
			l.mustConsume(0, 1<<20)

			want := c.start + time.Duration(total)*time.Second/300e6
			took := time.Since(begin)
			requests := w.store.Count(storetest.OpGet) - 2*c.segments
			downloaded := w.reader.Stats().DownloadedBytes
			if took > want || requests > max(c.segments, total/maxRunBytes+3) || downloaded > int64(total) {
				w.t.Errorf("%d segments are read in %v, with %d downloads of %d bytes", c.segments, took, requests, downloaded)
			}
		})
	}
}

func TestReadingOneRecordDownloadsLittle(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(2, 400, 10_000)
		l.expectNext(301, must(l.read(l.query(301, 1))))
		time.Sleep(time.Minute)
		if requests := w.store.Count(storetest.OpGet); requests != 3 || w.reader.Stats().DownloadedBytes > minRunBytes {
			w.t.Errorf("%d requests have downloaded %d bytes", requests, w.reader.Stats().DownloadedBytes)
		}
	})
}

func TestBytesThatASeekSkipsCauseNoReadAhead(t *testing.T) {
	run(t, setup{}, func(w *world) {
		l := w.newLog("t", 0)
		l.write(60, 100_000, 0)
		s, c, records := l.describe(0, l.end)
		c.Indexes.Offsets = nil
		l.store(s, c, records)
		l.localEnd = l.end
		l.expectNext(36, must(l.read(l.query(36, 1))))
		time.Sleep(time.Minute)
		if downloaded := w.reader.Stats().DownloadedBytes; downloaded > 3*minRunBytes {
			w.t.Errorf("%d bytes are downloaded for a batch in the second megabyte", downloaded)
		}
	})
}

// partitions returns logs that have the same batches, in one segment each.
func (w *world) partitions(n, count, size int) []*testLog {
	first := w.newLog("many", 0)
	first.write(count, size, 0)
	s, c, records := first.describe(0, first.end)
	first.localEnd = first.end
	var logs []*testLog
	for i := range int32(n) {
		l := *first
		l.partition.Index = i
		s.Partition = l.partition
		l.store(s, c, records)
		logs = append(logs, &l)
	}
	return logs
}

// fetchAll reads all the logs to the end, as a single consumer would. It runs the callback after
// each fetch.
func (w *world) fetchAll(logs []*testLog, between func()) {
	offsets := map[*testLog]int64{}
	begin := time.Now()
	for len(logs) > 0 {
		if time.Since(begin) > time.Hour {
			w.t.Fatalf("%d partitions make no progress", len(logs))
		}
		var served, others []*testLog
		var pending []log.Pending
		room := 50 << 20
		for _, l := range logs {
			q := l.query(offsets[l], min(room, 1<<20))
			q.AtLeastOne = len(served) == 0
			got, err := w.reader.Read(l, q)
			if err != nil {
				w.t.Fatal(err)
			}
			if got.Pending != nil {
				pending = append(pending, got.Pending)
			}
			if got.Slice.Len() == 0 {
				others = append(others, l)
				continue
			}
			room -= got.Slice.Len()
			offsets[l] = l.expectNext(q.Offset, l.batchesOf(got.Slice))
			served = append(served, l)
		}
		if len(served) == 0 {
			awaitAny(pending, 500*time.Millisecond)
		}
		for _, l := range served {
			if offsets[l] < l.end {
				others = append(others, l)
			}
		}
		logs = others
		between()
	}
}

func awaitAny(pending []log.Pending, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for _, p := range pending {
		defer p.Notify(cancel)()
	}
	<-ctx.Done()
}

func TestMorePartitionsThanFitTakeTurns(t *testing.T) {
	const cache = 6 << 20
	chunks := layout.Options{Compress: true, ChunkSize: 1 << 20}
	for name, c := range map[string]struct {
		partitions, count, size int
		pause                   time.Duration
		layout                  layout.Options
		percent                 int64 // limit for downloaded bytes, in percent of the served bytes
	}{
		"a thousand":        {partitions: 1000, count: 2, size: kit.Size(5000, 200_000), pause: 100 * time.Millisecond, percent: 100},
		"large batches":     {partitions: kit.Size(8, 100), count: 3, size: 1_000_000, percent: 200},
		"a slow consumer":   {partitions: kit.Size(8, 100), count: 30, size: 100_000, pause: 5 * time.Second, percent: 200},
		"chunks":            {partitions: 8, count: 30, size: 100_000, layout: chunks, percent: 100},
		"batches of chunks": {partitions: 3, count: 2, size: 2_500_000, layout: chunks, percent: 250},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, setup{layout: c.layout, reader: Options{CacheBytes: cache, IndexCacheBytes: 2 << 20}}, func(w *world) {
				logs := w.partitions(c.partitions, c.count, c.size)
				w.store.SetLatency(10 * time.Millisecond)
				begin := time.Now()
				w.fetchAll(logs, func() {
					if used := w.reader.Stats().CacheBytes; used > cache {
						w.t.Fatalf("the cache has %d bytes", used)
					}
					time.Sleep(c.pause)
				})
				stats := w.reader.Stats()
				served := stats.Topics["many"].FetchBytes
				if stats.DownloadedBytes > served*c.percent/100 {
					w.t.Errorf("%d bytes were downloaded to serve %d, in %v", stats.DownloadedBytes, served, time.Since(begin))
				}
			})
		})
	}
}

// A slow consumer must make progress while another consumer fills the cache of remote data. Its
// fetches return without waiting for a download, as they would if it also read a busy local
// partition.
func TestASlowConsumerMakesProgressBesideOneThatFillsTheCache(t *testing.T) {
	const pause = 5 * time.Second
	run(t, setup{reader: Options{CacheBytes: minCacheBytes}}, func(w *world) {
		many := w.partitions(8, 20, 100_000)
		slow := w.newLog("slow", 0)
		slow.fill(1, 10, 100_000)
		w.store.SetLatency(50 * time.Millisecond)
		var offset int64
		var lastFetch time.Time
		for begin := time.Now(); offset < slow.end; {
			if time.Since(begin) > 6*pause {
				w.t.Fatalf("after six fetches the slow consumer is at offset %d of %d", offset, slow.end)
			}
			w.fetchAll(many, func() {
				time.Sleep(500 * time.Millisecond)
				if time.Since(lastFetch) < pause {
					return
				}
				lastFetch = time.Now()
				got, err := w.reader.Read(slow, slow.query(offset, 1<<20))
				if err != nil {
					w.t.Fatal(err)
				}
				if got.Slice.Len() > 0 {
					offset = slow.expectNext(offset, slow.batchesOf(got.Slice))
				}
			})
		}
	})
}

func TestAnotherTopicDoesNotWaitBehindManyPartitions(t *testing.T) {
	run(t, setup{}, func(w *world) {
		other := w.newLog("other", 0)
		other.fill(1, 1, 10)
		many := w.partitions(300, 1, 10)
		w.store.SetLatency(time.Second)
		for _, l := range many {
			if _, err := w.reader.Read(l, l.query(0, 1000)); err != nil {
				w.t.Fatal(err)
			}
		}
		begin := time.Now()
		other.mustConsume(0, 1000)
		// Each of the three store requests takes a second, and may first wait another second for
		// downloads that are already running.
		if took := time.Since(begin).Round(time.Millisecond); took > 6*time.Second {
			w.t.Errorf("three requests of a second have taken %v", took)
		}
	})
}

func TestClientsThatDoNotReadTakeLittleAndStallNobody(t *testing.T) {
	const cache = minCacheBytes
	const clients = 20
	run(t, setup{reader: Options{CacheBytes: cache}}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(3, 200, 10_000)
		var unsent []log.Slice
		for len(unsent) < clients {
			got, err := w.reader.Read(l, l.query(0, 50<<20))
			if got.Pending != nil {
				err = log.Await(w.t.Context(), got.Pending)
			} else {
				unsent = append(unsent, got.Slice)
			}
			if err != nil {
				w.t.Fatal(err)
			}
		}
		if held := w.reader.Stats().ResponseBytes; held > cache/2+clients*smallReadBytes {
			w.t.Errorf("the responses hold %d bytes", held)
		}

		l.mustConsume(0, 1<<20)
		// The unsent responses must still be intact, although the cache has evicted and reused the
		// pages that they were read from.
		for _, slice := range unsent {
			l.expectNext(0, l.batchesOf(slice))
		}
	})
}

func TestConsumersAtDifferentOffsetsShareTheReader(t *testing.T) {
	withBothWriters(t, setup{reader: Options{CacheBytes: minCacheBytes}}, func(w *world) {
		l := w.newLog("t", 0)
		l.fill(3, 70, 30_000)
		w.store.SetLatency(time.Millisecond)
		done := make(chan error)
		const consumers = 6
		for i := range consumers {
			go func() {
				_, err := l.consume(int64(i*60), 100_000*(i+1))
				done <- err
			}()
		}
		for range consumers {
			if err := <-done; err != nil {
				w.t.Error(err)
			}
		}
	})
}

func TestBuffersWasteAtMostAQuarter(t *testing.T) {
	for n := minPooledBytes; n <= maxPooledBytes; n += n/7 - 1 {
		capacity, class := sizeClass(n)
		sameCapacity, sameClass := sizeClass(capacity)
		if capacity < n || capacity > n+n/4 || sameCapacity != capacity || sameClass != class {
			t.Errorf("%d bytes get %d in class %d, and those get %d in class %d", n, capacity, class, sameCapacity, sameClass)
		}
	}
}
