package logdirs

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

func compactDirs(t *testing.T, path string, threads int) *Dirs {
	t.Helper()
	cfg := log.DefaultConfig()
	cfg.SegmentBytes, cfg.SegmentIndexBytes = 4000, 4096
	cfg.CleanupCompact, cfg.CleanupDelete, cfg.FileDeleteDelayMs, cfg.DeleteRetentionMs = true, false, 1, 1
	d, err := Open(Options{Paths: []string{path}, Config: cfg, NodeID: 1, ClusterID: "c",
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Cleaner: func() CleanerConfig {
			return CleanerConfig{Threads: threads, DedupeBytes: 4 << 20, LoadFactor: 0.9, IOBytes: 1 << 10, Backoff: 5 * time.Millisecond}
		}})
	if err != nil {
		t.Fatal(err)
	}
	for l := range d.All() {
		l.SetConfig(cfg)
	}
	return d
}

// The test keeps writing the same few keys to several logs, with and without transactions. The logs
// are compacted and read concurrently. No append or read may fail.
func TestCompactionDisturbsNoAppendOrRead(t *testing.T) {
	path := t.TempDir()
	d := compactDirs(t, path, 2)
	const rounds = 600
	var logs []*log.Log
	var writers, readers sync.WaitGroup
	var ended atomic.Bool
	for p := range int32(3) {
		l, err := d.Create("t", [16]byte{1}, p, [16]byte{}, d.o.Config)
		if err != nil {
			t.Fatal(err)
		}
		logs = append(logs, l)
		writers.Go(func() {
			for i := range rounds {
				b := logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: fmt.Sprint(i % 10), Value: fmt.Sprint(i)})
				if i%3 == 0 {
					b = logtest.KeyedBatch(1, 0, 0, true, record.None, logtest.Keyed{Key: "txn", Value: fmt.Sprint(i)})
				}
				_, err := appendLeader(l, b, 0, log.Coordinator)
				if err == nil && i%3 == 0 {
					_, err = l.AppendMarker(log.Marker{ProducerID: 1, Commit: i%2 == 0}, 0)
				}
				if err != nil {
					t.Error(err)
					return
				}
				l.SetHighWatermark(l.EndOffset())
			}
		})
		readers.Go(func() {
			for !ended.Load() {
				got, err := logtest.ReadKeyed(l, true, 500)
				if err != nil {
					t.Error(err)
					return
				}
				for _, r := range got {
					var n int
					fmt.Sscan(r.Value, &n)
					if r.Key == "txn" && n%2 != 0 {
						t.Errorf("read %+v, which was rolled back", r)
						return
					}
				}
			}
		})
	}
	writers.Wait()
	for _, l := range logs {
		kit.Until(t, "what could be compacted is", func() bool {
			dirt, err := l.Maintenance().Dirtiness(d.o.Clock(), nil)
			return err == nil && !dirt.Due(l.Config()) && !d.logs[l.Name()].compacting.Load()
		})
		// Up to half of the remaining bytes may still be dirty (min.cleanable.dirty.ratio). Without
		// compaction the log would have 59,000 bytes.
		if size := l.Size(); l.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint) < rounds/2 || size > rounds*70 {
			t.Errorf("compacted up to %d of %d, %d bytes are left",
				l.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint), l.EndOffset(), size)
		}
	}
	ended.Store(true)
	readers.Wait()
	for _, l := range logs {
		got, err := logtest.ReadKeyed(l, true, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		last := map[string]string{}
		for _, r := range got {
			last[r.Key] = r.Value
		}
		for i := rounds - 10; i < rounds; i++ {
			key := fmt.Sprint(i % 10)
			if want := fmt.Sprint(i); i%3 != 0 && last[key] != want {
				t.Errorf("key %s: %s, want %s", key, last[key], want)
			}
		}
		if last["txn"] != "594" {
			t.Errorf("the last committed is %s", last["txn"])
		}
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(path, logfile.CleanerCheckpointFile))
	if err != nil || !strings.HasPrefix(string(text), "0\n3\nt ") {
		t.Fatalf("%q, %v", text, err)
	}
	d = compactDirs(t, path, 1)
	defer d.Close()
	for p, l := range logs {
		if got := d.Get("t", int32(p)); got.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint) < l.Maintenance().
			CheckpointOffset(logfile.CleanerCheckpoint) || got.EndOffset() != l.EndOffset() {
			t.Errorf("partition %d: clean up to %d of %d, was %d of %d", p, got.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint),
				got.EndOffset(), l.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint), l.EndOffset())
		}
	}
}

// The cleaner leaves a damaged log unchanged, and still compacts the other logs.
func TestDamagedLogIsNotCompacted(t *testing.T) {
	path := t.TempDir()
	d := compactDirs(t, path, 0)
	put := func(l *log.Log) {
		t.Helper()
		for i := range 300 {
			if _, err := appendLeader(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "k", Value: fmt.Sprint(i)}),
				0, log.Client); err != nil {
				t.Fatal(err)
			}
		}
		l.SetHighWatermark(l.EndOffset())
	}
	for p := range int32(2) {
		l, err := d.Create("t", [16]byte{1}, p, [16]byte{}, d.o.Config)
		if err != nil {
			t.Fatal(err)
		}
		put(l)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	segment := logfile.SegmentPath(filepath.Join(path, "t-0"), 0, logfile.LogSuffix)
	b, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		b[len(b)/2+i] ^= 1
	}
	if err := os.WriteFile(segment, b, 0o644); err != nil {
		t.Fatal(err)
	}
	d = compactDirs(t, path, 1)
	defer d.Close()
	for p := range int32(2) {
		d.Get("t", p).SetHighWatermark(300)
	}
	kit.Until(t, "one is compacted, the other given up", func() bool {
		return d.Get("t", 1).Maintenance().CheckpointOffset(logfile.CleanerCheckpoint) > 0 && len(d.Uncleanable()) == 1
	})
	if d.Uncleanable()[0] != (ident.TopicPartition{Topic: "t", Partition: 0}) {
		t.Error(d.Uncleanable())
	}
	after, err := os.ReadFile(segment)
	if err != nil || string(after) != string(b) {
		t.Error("the damaged segment was changed", err)
	}
	names, err := filepath.Glob(filepath.Join(path, "t-0", "*"+logfile.CleanedSuffix))
	if err != nil || len(names) > 0 {
		t.Error(names, err)
	}
}

// A log is deleted or truncated after the cleaner has selected it. The compaction must stop without
// taking the log directory offline.
func TestCompactionOfADeletedLogStopsHarmlessly(t *testing.T) {
	d := compactDirs(t, t.TempDir(), 0)
	defer d.Close()
	flushing := func(l *log.Log) error {
		var flusher sync.WaitGroup
		flusher.Go(func() { l.Flush(l.EndOffset()) })
		defer flusher.Wait()
		return d.Delete(ident.TopicPartition{Topic: "t", Partition: 0})
	}
	for _, end := range []func(l *log.Log) error{
		func(*log.Log) error { return d.Delete(ident.TopicPartition{Topic: "t", Partition: 0}) }, flushing,
		func(l *log.Log) error { return l.TruncateTo(5) },
		func(l *log.Log) error { return l.TruncateFullyAndStartAt(500) },
	} {
		l, err := d.Create("t", [16]byte{1}, 0, [16]byte{}, d.o.Config)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 300 {
			if _, err := appendLeader(l, logtest.KeyedBatch(0, 0, 0, false, record.None, logtest.Keyed{Key: "k", Value: fmt.Sprint(i)}),
				0, log.Client); err != nil {
				t.Fatal(err)
			}
		}
		l.SetHighWatermark(l.EndOffset())
		dirt, err := l.Maintenance().Dirtiness(d.o.Clock(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if !dirt.Due(l.Config()) {
			t.Fatalf("there is nothing to compact: %+v", dirt)
		}
		if err := end(l); err != nil {
			t.Fatal(err)
		}
		_, err = l.Maintenance().Clean(t.Context(), dirt, log.CleanOptions{MapBytes: 1 << 20, LoadFactor: 0.9, Chunk: 512})
		if err != nil && !errors.Is(err, log.ErrCleanStopped) && !errors.Is(err, log.ErrClosed) {
			t.Fatal(err)
		}
		if d.Dirs()[0].Err != nil {
			t.Fatal(d.Dirs()[0].Err)
		}
		if err := d.Delete(ident.TopicPartition{Topic: "t", Partition: 0}); err != nil {
			t.Fatal(err)
		}
	}
}

// Uncleanable lists the logs that the cleaner has failed to compact and will not retry.
func (d *Dirs) Uncleanable() []ident.TopicPartition {
	var list []ident.TopicPartition
	for _, p := range d.current() {
		l := p.l
		if f := p.cleanFailure.Load(); f != nil && f.retryAtMs == 0 {
			list = append(list, l.Name())
		}
	}
	return list
}
