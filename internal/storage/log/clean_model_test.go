package log

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/cleaner"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"

	"pgregory.net/rapid"
)

// compactNow compacts the whole cleanable part of the log, and updates the model m.
func compactNow(m *logtest.KeyedLog, l *Log, o CleanOptions) error {
	d, err := l.dirtiness(l.Config(), l.now())
	if err != nil || d.cleanable == 0 {
		return err
	}
	m.Clean = max(m.Clean, d.To)
	_, err = l.Maintenance().Clean(context.Background(), d, o)
	return err
}

var smallMap = CleanOptions{MapBytes: 1 << 20, LoadFactor: 0.9, Chunk: 512}

// This test runs random operations on a compacted log and on a simple in-memory model. The log may
// differ from the model only in superseded records, whatever the segment size, and despite
// restarts.
func TestCompactedLogAgreesWithItsModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := newFixture(t)
		cfg := f.opts.Config
		cfg.SegmentBytes = rapid.SampledFrom([]int{300, 800, 1 << 20}).Draw(rt, "segment.bytes")
		cfg.IndexIntervalBytes = rapid.SampledFrom([]int{0, 100, 4096}).Draw(rt, "index.interval.bytes")
		cfg.CleanupCompact, cfg.CleanupDelete = true, false
		cfg.DeleteRetentionMs = rapid.SampledFrom([]int64{0, 10, 1 << 40}).Draw(rt, "delete.retention.ms")
		codec := rapid.SampledFrom([]record.Codec{record.None, record.Zstd}).Draw(rt, "codec")
		l, m := f.open(), &logtest.KeyedLog{}
		sequence := map[int64]int32{}
		n := 0
		records := func(rt *rapid.T, producer int64) []logtest.Keyed {
			list := make([]logtest.Keyed, rapid.IntRange(1, 4).Draw(rt, "records"))
			for i := range list {
				n++
				list[i] = logtest.Keyed{
					Key: fmt.Sprint("k", rapid.IntRange(0, 7).Draw(rt, "key")), Value: fmt.Sprint("v", n), Producer: producer,
				}
				if rapid.IntRange(0, 4).Draw(rt, "tombstone") == 0 {
					list[i].Value = ""
				}
			}
			return list
		}
		put := func(rt *rapid.T, id int64, transactional bool) {
			owner := int64(0)
			if transactional {
				owner = id
			}
			list := records(rt, owner)
			// Append as a coordinator, which skips the check of sequence numbers. A client's append
			// could fail that check, because deleting records makes the log forget sequence
			// numbers.
			if _, err := l.AppendLeader(logtest.KeyedBatch(id, 0, sequence[id], transactional, codec, list...),
				0, Coordinator); err != nil {
				rt.Fatal(err)
			}
			sequence[id] += int32(len(list))
			for _, r := range list {
				m.Add(r)
			}
		}
		reopen := func(clean, boot bool) {
			o := &f.opts
			o.CleanShutdown, o.SameBoot = clean, boot
			o.RecoveryPoint, o.LogStartOffset, o.HighWatermark = l.RecoveryPoint(), l.StartOffset(), l.HighWatermark()
			upTo := l.compactedTo.Load()
			l = f.open()
			l.compactedTo.Store(upTo)
		}
		rt.Repeat(map[string]func(*rapid.T){
			"append":      func(rt *rapid.T) { put(rt, 0, false) },
			"idempotent":  func(rt *rapid.T) { put(rt, 9, false) },
			"transaction": func(rt *rapid.T) { put(rt, rapid.Int64Range(1, 3).Draw(rt, "producer"), true) },
			"end": func(rt *rapid.T) {
				id, commit := rapid.Int64Range(1, 3).Draw(rt, "producer"), rapid.Bool().Draw(rt, "commit")
				if _, err := l.AppendMarker(Marker{ProducerID: id, Commit: commit}, 0); err != nil {
					rt.Fatal(err)
				}
				m.Decide(id, !commit)
			},
			"roll":       func(rt *rapid.T) { kit.Must(rt, l.Roll()) },
			"replicated": func(rt *rapid.T) { l.SetHighWatermark(l.EndOffset()) },
			"time":       func(*rapid.T) { f.clock.Ms += 20 },
			"compact": func(rt *rapid.T) {
				kit.Must(rt, compactNow(m, l, smallMap))
			},
			"compact with a small map": func(rt *rapid.T) {
				kit.Must(rt, compactNow(m, l, CleanOptions{MapBytes: 1, LoadFactor: 0.9, Chunk: 512}))
			},
			"sweep": func(*rapid.T) { l.Maintenance().Sweep().Close(false); l.Maintenance().Sweep().Close(false) },
			"delete records": func(rt *rapid.T) {
				to := rapid.Int64Range(l.StartOffset(), max(l.StartOffset(), l.HighWatermark())).Draw(rt, "to")
				if _, err := l.DeleteRecordsBefore(min(to, l.HighWatermark())); err != nil {
					rt.Fatal(err)
				}
				_, err := l.DeleteOldSegments(context.Background())
				kit.Must(rt, err)
				m.Start = l.StartOffset()
			},
			"restart": func(rt *rapid.T) { kit.Must(rt, l.Close()); reopen(true, true) },
			"kill":    func(*rapid.T) { reopen(false, true) },
			"power failure": func(rt *rapid.T) {
				kit.Must(rt, l.Flush(l.EndOffset()))
				f.fs = f.fs.(*vfstest.Mem).Crash(rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1)))
				f.opts.FS = f.fs
				reopen(false, false)
			},
			"": func(rt *rapid.T) {
				kit.Must(rt, logtest.CheckKeyed(l, l.fs, m, rapid.SampledFrom([]int{1, 300, 1 << 20}).Draw(rt, "max.bytes")))
			},
		})
	})
}

func TestCompactionKeepsTheLastOfEachKey(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.CleanupCompact, f.opts.Config.CleanupDelete, f.opts.Config.DeleteRetentionMs = true, false, 1000
	l, m := f.open(), &logtest.KeyedLog{}
	put := func(records ...logtest.Keyed) {
		t.Helper()
		f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, records...))
		for _, r := range records {
			m.Add(r)
		}
	}
	roll := func() {
		t.Helper()
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	compact := func(want string) {
		t.Helper()
		l.SetHighWatermark(l.EndOffset())
		if err := compactNow(m, l, smallMap); err != nil {
			t.Fatal(err)
		}
		if err := logtest.CheckKeyed(l, l.fs, m, 1<<20); err != nil {
			t.Fatal(err)
		}
		got, err := logtest.ReadKeyed(l, true, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, r := range got {
			text += fmt.Sprintf("%d:%s=%s ", r.Offset, r.Key, r.Value)
		}
		if text != want {
			t.Fatalf("got  %s\nwant %s", text, want)
		}
	}
	put(logtest.Keyed{Key: "a", Value: "1"}, logtest.Keyed{Key: "b", Value: "1"})
	put(logtest.Keyed{Key: "a", Value: "2"}, logtest.Keyed{Key: "c", Value: "1"})
	roll()
	put(logtest.Keyed{Key: "b", Value: ""})
	roll()
	// This record is in the active segment, so compaction still keeps the key's previous value.
	put(logtest.Keyed{Key: "a", Value: "3"})
	compact("2:a=2 3:c=1 4:b= 5:a=3 ")
	if n := l.Segments(); n != 2 {
		t.Fatalf("%d segments, the first two fit one", n)
	}
	f.clock.Ms += 999
	roll()
	put(logtest.Keyed{Key: "d", Value: "1"})
	// The tombstone for b stays. The first compaction set its delete horizon, which is still 1 ms
	// away.
	compact("3:c=1 4:b= 5:a=3 6:d=1 ")
	f.clock.Ms++
	roll()
	put(logtest.Keyed{Key: "d", Value: "2"})
	compact("3:c=1 5:a=3 6:d=1 7:d=2 ")
	roll()
	put(logtest.Keyed{Key: "z", Value: "1"})
	compact("3:c=1 5:a=3 7:d=2 8:z=1 ")
}

func TestCompactionWaitsForItsTurn(t *testing.T) {
	f := newFixture(t)
	c := f.opts.Config
	c.CleanupCompact = true
	l := f.open()
	put := func() {
		t.Helper()
		f.append(l, logtest.BatchAt(f.clock.Ms, "x"))
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
	}
	due := func(want bool, to int64) {
		t.Helper()
		d, err := l.dirtiness(c, l.now())
		if err != nil || d.Due(c) != want || d.To != to {
			t.Fatalf("%+v, %v, due %v; want %v up to %d", d, err, d.Due(c), want, to)
		}
	}
	due(false, 0)
	put()
	put()
	put()
	// Nothing can be compacted yet, because the high watermark is still 0.
	due(false, 0)
	l.SetHighWatermark(2)
	due(true, 2)
	l.SetHighWatermark(3)
	due(true, 3)

	c.MinCompactionLagMs = 100
	due(false, 0)
	f.clock.Ms += 100
	put() // offset 3
	l.SetHighWatermark(4)
	due(true, 3)
	c.MinCompactionLagMs = 0
	d, err := l.dirtiness(c, l.now())
	if err == nil {
		_, err = l.Maintenance().Clean(t.Context(), d, smallMap)
	}
	if err != nil {
		t.Fatal(err)
	}
	due(false, 4)
	put()
	l.SetHighWatermark(5)
	due(false, 5) // A dirty ratio of exactly 0.5 is not enough.
	c.MaxCompactionLagMs = 50
	due(false, 5)
	f.clock.Ms += 51
	due(true, 5) // max.compaction.lag.ms has passed, so the dirty ratio does not matter
	c.MaxCompactionLagMs = 1 << 50
	c.MinCleanableRatio = 0.4
	due(true, 5)

	// Compaction must not go past the start of an open transaction.
	f.append(l, logtest.KeyedBatch(1, 0, 0, true, record.None, logtest.Keyed{Key: "t", Value: "t"}))
	put()
	l.SetHighWatermark(l.EndOffset())
	due(true, 5)
}

// Compaction removes aborted records at once, and a marker once its records are gone and its delete
// horizon has passed. The last batch of an active producer stays, without records.
func TestCompactionRemovesAbortedRecordsAndExpiredMarkers(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.CleanupCompact, f.opts.Config.CleanupDelete, f.opts.Config.DeleteRetentionMs = true, false, 1000
	l := f.open()
	mark := func(id int64, commit bool) {
		t.Helper()
		if _, err := l.AppendMarker(Marker{ProducerID: id, Commit: commit}, 0); err != nil {
			t.Fatal(err)
		}
	}
	shape := func() (text string) {
		t.Helper()
		for offset := l.StartOffset(); offset < l.EndOffset(); {
			s, err := l.Read(offset, l.EndOffset(), 1<<20, true)
			if err != nil {
				t.Fatal(err)
			}
			b, _ := s.Bytes()
			s.Close()
			for len(b) > 0 {
				var batch record.Batch
				if batch, b, err = record.Next(b); err != nil {
					t.Fatal(err)
				}
				kind := ""
				if batch.IsControl() {
					kind = " marker"
				}
				if batch.HasDeleteHorizon() {
					kind += " horizon"
				}
				text += fmt.Sprintf("%d-%d of %d: %d%s\n", batch.BaseOffset(),
					batch.LastOffset(), batch.ProducerID(), batch.NumRecords(), kind)
				offset = batch.NextOffset()
			}
		}
		return text
	}
	clean := func(want string) {
		t.Helper()
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		l.SetHighWatermark(l.EndOffset())
		if err := compactNow(new(logtest.KeyedLog), l, smallMap); err != nil {
			t.Fatal(err)
		}
		if got := shape(); got != want {
			t.Fatalf("got\n%s\nwant\n%s", got, want)
		}
	}
	// offsets 0 and 1
	f.append(l, logtest.KeyedBatch(1, 0, 0, true, record.None, logtest.Keyed{Key: "a", Value: "1"}, logtest.Keyed{Key: "b", Value: "1"}))
	// offset 2
	mark(1, false)
	// offset 3
	f.append(l, logtest.KeyedBatch(1, 0, 2, true, record.None, logtest.Keyed{Key: "a", Value: "2"}))
	// offset 4
	mark(1, true)
	// offset 5
	f.append(l, logtest.KeyedBatch(2, 0, 0, true, record.None, logtest.Keyed{Key: "a", Value: "3"}))
	// offset 6
	mark(2, false)
	clean("2-2 of 1: 1 marker\n3-3 of 1: 1\n4-4 of 1: 1 marker\n5-5 of 2: 0\n6-6 of 2: 1 marker\n")
	if txns, err := l.LocalAborted(0, 10); err != nil || fmt.Sprint(txns) != "[{1 0 2 3} {2 5 6 7}]" {
		t.Fatal(txns, err)
	}
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "a", Value: "4"})) // offset 7
	clean("2-2 of 1: 1 marker horizon\n3-3 of 1: 0\n4-4 of 1: 1 marker\n5-5 of 2: 0\n6-6 of 2: 1 marker\n7-7 of -1: 1\n")
	if txns, err := l.LocalAborted(0, 10); err != nil || fmt.Sprint(txns) != "[{2 5 6 7}]" {
		t.Fatal(txns, err)
	}
	// Delete the producer snapshots. Recovery must rebuild the sequence numbers from the compacted
	// segments alone.
	f.opts.RecoveryPoint = 0
	for _, offset := range slices.Clone(l.snapshots) {
		if err := f.fs.Remove(logfile.SegmentPath(l.dir, offset, logfile.SnapshotSuffix)); err != nil {
			t.Fatal(err)
		}
	}
	want := fmt.Sprint(l.Producers())
	f.opts.SameBoot = true
	l = f.open()
	if got := fmt.Sprint(l.Producers()); got != want {
		t.Fatalf("got  %s\nwant %s", got, want)
	}
	f.clock.Ms += 1000
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "b", Value: "5"})) // offset 8
	clean("3-3 of 1: 0\n4-4 of 1: 1 marker\n5-5 of 2: 0\n6-6 of 2: 1 marker\n7-7 of -1: 1\n8-8 of -1: 1\n")
	// Let the transactional producers expire, so that compaction can remove their last batches.
	f.clock.Ms += time.Hour.Milliseconds() * 48
	l.Maintenance().ExpireProducers()
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "c", Value: "6"})) // offset 9
	clean("4-4 of 1: 1 marker\n6-6 of 2: 1 marker\n7-7 of -1: 1\n8-8 of -1: 1\n9-9 of -1: 1\n")
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "d", Value: "7"})) // offset 10
	clean("4-4 of 1: 1 marker horizon\n6-6 of 2: 1 marker horizon\n7-7 of -1: 1\n8-8 of -1: 1\n9-9 of -1: 1\n10-10 of -1: 1\n")
	f.clock.Ms += 1000
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "d", Value: "8"})) // offset 11
	clean("7-7 of -1: 1\n8-8 of -1: 1\n9-9 of -1: 1\n11-11 of -1: 1\n")
	if vfs.Exists(f.fs, logfile.SegmentPath(l.dir, 0, logfile.TxnIndexSuffix)) {
		t.Error("a transaction index without a transaction")
	}
}

func TestCompactionOfOneHugeBatchIsRefused(t *testing.T) {
	f := newFixture(t)
	f.opts.Config.CleanupCompact = true
	l := f.open()
	records := make([]logtest.Keyed, cleaner.MinMapKeys+1)
	for i := range records {
		records[i] = logtest.Keyed{Key: fmt.Sprint(i), Value: "x"}
	}
	f.append(l, logtest.KeyedBatch(0, 0, 0, false, record.None, records...))
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	l.SetHighWatermark(l.EndOffset())
	logtest.ExpectError(t, compactNow(new(logtest.KeyedLog), l, CleanOptions{MapBytes: 1, LoadFactor: 0.9, Chunk: 512}), errMapTooSmall)
}
