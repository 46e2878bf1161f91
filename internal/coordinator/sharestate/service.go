package sharestate

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"
)

// Service runs the share coordinator for the partitions of __share_group_state that this broker
// leads. It is safe for concurrent use. Only Close blocks.
type Service struct {
	runtime coordinator.Shards[Event, Result]
	stop    context.CancelFunc
	pruning sync.WaitGroup

	mu  sync.Mutex
	led map[int32]*prunedLog
}

// prunedLog tracks the pruning of one partition of __share_group_state while this broker leads it.
type prunedLog struct {
	log          coordinator.Log
	epoch        int32
	deleteBefore func(offset int64)
	// from is the log end offset before the last snapshots were written. Earlier records are
	// obsolete.
	from int64
	// to is where the log would end if nothing but the last snapshots had been appended. If the log
	// ends later, it has updates, and new snapshots are needed.
	to int64
}

// NewService starts a coordinator without partitions. The caller must call Close.
func NewService(config func() Config, logger *slog.Logger) *Service {
	ctx, stop := context.WithCancel(context.Background())
	s := &Service{stop: stop, led: map[int32]*prunedLog{}}
	s.runtime = coordinator.NewRuntime(coordinator.Options[Event, Result]{
		New:            func(int32) coordinator.Machine[Event, Result] { return NewMachine(config, logger) },
		MaxBatchBytes:  func() int { return config().MaxBatchBytes },
		WriteTimeoutMs: func() int64 { return config().WriteTimeoutMs },
		Logger:         logger,
	})
	s.pruning.Go(func() {
		for clock.Sleep(ctx, config().PruneInterval) {
			s.prune()
		}
	})
	return s
}

// Close unloads all partitions, and waits for the service's goroutines to exit.
func (s *Service) Close() {
	s.stop()
	s.runtime.Close()
	s.pruning.Wait()
}

// Elected must be called when this broker becomes the leader of a partition of __share_group_state.
// deleteBefore must delete the partition's records before an offset.
func (s *Service) Elected(partition, epoch int32, log coordinator.Log, deleteBefore func(offset int64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.led[partition] = &prunedLog{log: log, epoch: epoch, deleteBefore: deleteBefore}
	s.runtime.Elected(partition, epoch, log)
}

// Resigned must be called when this broker is no longer the leader of a partition.
func (s *Service) Resigned(partition, epoch int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.led[partition]; l != nil && l.epoch <= epoch {
		delete(s.led, partition)
	}
	s.runtime.Resigned(partition, epoch)
}

// Submit passes an event to a partition of __share_group_state. The returned channel receives
// exactly one result.
func (s *Service) Submit(partition int32, e Event) <-chan Result {
	result := make(chan Result, 1)
	s.runtime.Submit(partition, e, func(r Result, err error) {
		if err != nil {
			r.Err = coordinator.Code(err)
			r.Text = "Unable to " + e.Op.String() + ": " + r.Err.Description
		}
		result <- r
	})
	return result
}

// prune deletes obsolete records. The logs cannot be compacted, because an update does not replace
// earlier updates with the same key. Instead each call writes a snapshot of every share partition,
// and the next call deletes the records before those snapshots. The delay gives the snapshots time
// to reach the disk.
func (s *Service) prune() {
	s.mu.Lock()
	led := maps.Clone(s.led)
	s.mu.Unlock()
	for partition, l := range led {
		if l.from > l.log.StartOffset() {
			l.deleteBefore(l.from)
		}
		end := l.log.EndOffset()
		if end <= l.to {
			continue
		}
		// The next call deletes everything before l.from. So advance l.from only when all snapshots
		// are committed.
		//
		// The next call also skips this log unless it ends beyond l.to. So l.to counts only the
		// snapshot records, and is not simply the new log end. Otherwise updates that were appended
		// between the snapshots would never be pruned if the log then became idle.
		if written, ok := s.snapshotAll(partition); ok {
			l.from, l.to = end, end+int64(written)
		}
	}
}

// snapshotAll writes a snapshot of each share partition, and returns the number of records. If
// there are many share partitions, it works in several steps, so that acknowledgements can be
// handled in between. A share partition that is created meanwhile is skipped, which is safe because
// its first record is a snapshot.
func (s *Service) snapshotAll(partition int32) (written int, ok bool) {
	first := <-s.Submit(partition, Event{Op: snapshotAll})
	if first.Err != nil {
		return 0, false
	}
	written = first.written
	slices.SortFunc(first.remaining, compareKeys)
	for keys := range slices.Chunk(first.remaining, snapshotsPerStep) {
		step := <-s.Submit(partition, Event{Op: snapshotAll, only: keys})
		if step.Err != nil {
			return 0, false
		}
		written += step.written
	}
	return written, true
}

// ReportProblems reports the partitions that cannot be loaded or written.
func (s *Service) ReportProblems(report health.Report) {
	s.runtime.ReportProblems(ident.ShareStateTopic, report)
}
