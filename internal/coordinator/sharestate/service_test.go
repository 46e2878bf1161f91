package sharestate

import (
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/record"
)

// countingLog is a fake log that tracks offsets but stores no records. Appends stay uncommitted
// until the test calls l.commit.
type countingLog struct {
	coordinator.Log // nil; the share coordinator never calls the transaction methods

	mu                    sync.Mutex
	start, committed, end int64
	listener              func(int64)
}

func (l *countingLog) Read(int64, int) ([]byte, error) { return nil, nil }

func (l *countingLog) Append(_ int32, batch []byte) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := record.Batch(batch)
	l.end += b.NextOffset() - b.BaseOffset()
	return l.end - 1, nil
}

func (l *countingLog) OnCommitted(f func(int64)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listener = f
}

func (l *countingLog) get(offset *int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return *offset
}

func (l *countingLog) StartOffset() int64 { return l.get(&l.start) }
func (l *countingLog) Committed() int64   { return l.get(&l.committed) }
func (l *countingLog) EndOffset() int64   { return l.get(&l.end) }

func (l *countingLog) deleteBefore(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.start = offset
}

// commit waits until the coordinator is idle, and then commits all appended records.
func (l *countingLog) commit() {
	synctest.Wait()
	l.mu.Lock()
	l.committed = l.end
	l.listener(l.committed)
	l.mu.Unlock()
	synctest.Wait()
}

const pruneInterval = time.Minute

// startService returns a coordinator that leads an empty log. It must be called in a synctest
// bubble.
func startService(t *testing.T) (*Service, *countingLog) {
	config := Config{UpdatesPerSnapshot: 100, WriteTimeoutMs: 5000, PruneInterval: pruneInterval, MaxBatchBytes: 1 << 20,
		Exists: func([16]byte, int32) bool { return true }}
	s := NewService(func() Config { return config }, slog.New(slog.DiscardHandler))
	t.Cleanup(s.Close)
	l := new(countingLog)
	s.Elected(0, 1, l, l.deleteBefore)
	synctest.Wait()
	return s, l
}

// A share state update is written while the periodic snapshot records are still uncommitted. Later
// pruning must remove that update from the log too, and must then stop writing snapshots.
func TestPruningSeesAWriteBehindTheSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := startService(t)
		write := func(op Op, start int64) {
			t.Helper()
			done := s.Submit(0, Event{Op: op, Key: Key{Group: "g"}, State: State{StartOffset: start}})
			l.commit()
			if r := <-done; r.Err != nil {
				t.Fatal(r.Text)
			}
		}
		write(Initialize, 0) // offset 0
		time.Sleep(pruneInterval)
		synctest.Wait() // the snapshot is at offset 1, and not committed
		write(Read, 0)  // the first read stores the leader epoch, at offset 2
		for range 5 {
			time.Sleep(pruneInterval)
			l.commit()
		}
		if start, end := l.StartOffset(), l.EndOffset(); start != 3 || end != 4 {
			t.Errorf("the log has the offsets from %d to %d, want only one snapshot at offset 3", start, end-1)
		}
	})
}

func TestPruningWritesManySnapshotsInSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := startService(t)
		const n = 2*snapshotsPerStep + 2
		for p := range int32(n) {
			s.Submit(0, Event{Op: Initialize, Key: Key{Group: "g", Partition: p}})
		}
		l.commit()
		time.Sleep(pruneInterval)
		synctest.Wait()
		if got := l.EndOffset() - n; got != snapshotsPerStep {
			t.Fatalf("the first step wrote %d snapshots, want %d", got, snapshotsPerStep)
		}
		s.Submit(0, Event{Op: Delete, Key: Key{Group: "g", Partition: n - 1}})
		for range 3 {
			l.commit()
		}
		if got := l.EndOffset() - n; got != n {
			t.Errorf("the round has %d records, want a tombstone and %d snapshots", got, n-1)
		}
		time.Sleep(pruneInterval)
		synctest.Wait()
		if got := l.StartOffset(); got != n {
			t.Errorf("the log starts at %d, want %d", got, n)
		}
	})
}
