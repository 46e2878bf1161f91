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

// Service coordinates the share partitions in the partitions of Topic that this broker leads. All methods can be called from any
// goroutine. Only Close blocks.
type Service struct {
	runtime *coordinator.Runtime[Event, Result]
	stop    context.CancelFunc
	pruning sync.WaitGroup

	mu  sync.Mutex
	led map[int32]*prunedLog
}

// prunedLog is a partition of Topic in one leader epoch.
type prunedLog struct {
	log          coordinator.Log
	epoch        int32
	deleteBefore func(offset int64)
	from         int64 // no snapshot of the last round lies before this offset
	to           int64 // the end of the log if nothing else has been written since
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

// Close drops all partitions, and waits for all goroutines.
func (s *Service) Close() {
	s.stop()
	s.runtime.Close()
	s.pruning.Wait()
}

// Elected must be called when this broker becomes leader of a partition of Topic.
func (s *Service) Elected(partition, epoch int32, log coordinator.Log, deleteBefore func(offset int64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.led[partition] = &prunedLog{log: log, epoch: epoch, deleteBefore: deleteBefore}
	s.runtime.Elected(partition, epoch, log)
}

// Resigned must be called when it no longer is.
func (s *Service) Resigned(partition, epoch int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.led[partition]; l != nil && l.epoch <= epoch {
		delete(s.led, partition)
	}
	s.runtime.Resigned(partition, epoch)
}

// Submit passes an event to a partition of Topic. The channel gets one result.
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

// prune keeps the logs short. They cannot be compacted, because an update needs the updates before it. So each round writes a snapshot of
// everything, and the next round deletes the records before them. By then the snapshots have reached the disk.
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
		// The log's new end would also count updates that were written meanwhile, and no later round would prune those.
		if written, ok := s.snapshotAll(partition); ok {
			l.from, l.to = end, end+int64(written)
		}
	}
}

// snapshotAll writes a snapshot of each share partition, and returns the number of records. Many take several decisions, so that
// acknowledgements do not wait. A share partition that is created meanwhile is not among them, but it begins with a snapshot.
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
