package controller

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// saver writes snapshots of the metadata. A snapshot is due after
// metadata.log.max.record.bytes.between.snapshots bytes of new records, or after
// metadata.log.max.snapshot.interval.ms. Images are immutable, so further records can be applied
// while a snapshot is being written.
type saver struct {
	journal journal.Journal
	config  *config.Live
	log     *slog.Logger
	now     func() time.Time
	// stepped makes maybeSave write the snapshot synchronously.
	stepped bool
	// retry asks the loader to call maybeSave again.
	retry func()

	// failures counts consecutive failed snapshots. Only the goroutine that is writing a snapshot
	// uses it.
	failures int
	bytes    int64     // size of the batches committed since the last snapshot started
	last     time.Time // when the last snapshot started
	busy     atomic.Bool
	failure  atomic.Pointer[error] // the error of the last snapshot, or nil
	cancel   context.CancelFunc
	ctx      context.Context
	writes   sync.WaitGroup
}

func (s *saver) grow(bytes int) { s.bytes += int64(bytes) }

func (s *saver) maybeSave(image *metadata.Image, timestampMs int64) {
	now := s.now()
	if s.last.IsZero() {
		s.last = now
	}
	v := s.config.Load()
	interval := v.Int64("metadata.log.max.snapshot.interval.ms")
	enough := s.bytes >= v.Int64("metadata.log.max.record.bytes.between.snapshots")
	due := interval > 0 && now.Sub(s.last).Milliseconds() >= interval && s.bytes > 0
	failed := s.failure.Load() != nil
	if !enough && !due && !failed || !s.busy.CompareAndSwap(false, true) {
		return
	}
	s.bytes, s.last = 0, now
	if s.stepped {
		s.save(image, timestampMs)
		s.busy.Store(false)
		return
	}
	s.writes.Go(func() {
		s.save(image, timestampMs)
		if s.failure.Load() == nil {
			s.failures = 0
			s.busy.Store(false)
			return
		}
		running := clock.Sleep(s.ctx, backoff.Doubled(minSavePause, maxSavePause, s.failures))
		s.failures++
		s.busy.Store(false)
		if running {
			s.retry()
		}
	})
}

// A failed snapshot is retried with exponential backoff, because each attempt may briefly fill the
// disk.
const (
	minSavePause = 5 * time.Second
	maxSavePause = 10 * time.Minute
)

func (s *saver) save(image *metadata.Image, timestampMs int64) {
	began := s.now()
	err := s.journal.Save(s.ctx, snapshotOf(image, timestampMs))
	if errors.Is(err, journal.ErrNotLeader) {
		s.failure.Store(nil)
		// This is not a failure. With ZooKeeper, all nodes share one snapshot, which only the
		// active controller writes.
		return
	}
	if err != nil && s.ctx.Err() == nil {
		if before := s.failure.Swap(&err); before == nil {
			s.log.Error("cannot write a metadata snapshot; the metadata log grows until one succeeds",
				"offset", image.Offset(), "error", err)
		}
	} else if err == nil {
		s.failure.Store(nil)
		s.log.Info("wrote a metadata snapshot", "offset", image.Offset(), "took", s.now().Sub(began))
	}
}

// ReportProblems reports a health problem if the last attempt to write a metadata snapshot failed.
func (c *Controller) ReportProblems(report health.Report) {
	if err := c.loader.saver.failure.Load(); err != nil {
		report(health.Problem{
			Kind:    health.MetadataFilesFailed,
			Subject: "snapshot",
			Detail:  "cannot write a snapshot, so the metadata log grows: " + (*err).Error(),
		})
	}
}

func snapshotOf(image *metadata.Image, timestampMs int64) journal.Snapshot {
	return journal.Snapshot{
		LastOffset: image.Offset(), Epoch: image.Epoch(), TimestampMs: timestampMs,
		Values: func(yield func([]byte, error) bool) {
			var value []byte
			for r := range image.Records() {
				value = r.Append(value[:0])
				if !yield(value, nil) {
					return
				}
			}
		},
	}
}

// wait cancels any snapshot in progress, and waits until its goroutine has ended.
func (s *saver) wait() {
	s.cancel()
	s.writes.Wait()
}
