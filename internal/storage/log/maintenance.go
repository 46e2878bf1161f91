package log

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log/logfile"
)

// Maintenance contains the methods with which package logdirs manages a Log, for example to
// checkpoint, compact or move it. Other users of the log do not need them. The methods do their own
// locking, and never expose a lock or a segment.
type Maintenance struct{ *Log }

// Maintenance gives access to the methods with which package logdirs manages the log.
func (l *Log) Maintenance() Maintenance { return Maintenance{l} }

// Status is the part of a log's state that package logdirs needs to manage the log.
type Status struct {
	// Offsets holds the offsets to save in the checkpoint files. They are needed to reopen the log.
	Offsets logfile.Offsets
	// CommittedEnd is the end of the log's committed records. If the log is shorter when it is
	// reopened, it has lost records.
	CommittedEnd int64
	// NeverFlushed is true while a power failure could still lose the log's newly created
	// directory.
	NeverFlushed bool
	// LostRecords is true if Open found records missing, or had to remove a torn write or the
	// records after a gap.
	LostRecords bool
	// NeedsSync is true if the log was recovered, and SyncRecovered must still make the result
	// durable.
	NeedsSync bool
	// HasSuspects is true if segments were found damaged before the last restart, and
	// RecheckSuspects has not yet checked them again.
	HasSuspects bool
	// Damage lists the log's damaged offset ranges, except those entirely below the log start
	// offset.
	Damage []Damage
}

// Status returns the current status. It takes no lock, so it never waits for the disk.
func (l Maintenance) Status() Status {
	return Status{
		Offsets: logfile.Offsets{
			logfile.HighWatermarkCheckpoint: l.HighWatermark(), logfile.RecoveryPointCheckpoint: l.RecoveryPoint(),
			logfile.LogStartCheckpoint: l.StartOffset(), logfile.CleanerCheckpoint: l.compactedTo.Load(),
		},
		CommittedEnd: l.beforeGap(l.HighWatermark()),
		NeverFlushed: l.flush.neverFlushed.Load(),
		LostRecords:  l.cut,
		NeedsSync:    l.recovered.Load(),
		HasSuspects:  l.damage.suspects.Load() != nil,
		Damage:       l.unrepaired(),
	}
}

// CheckpointOffset returns the offset to store for this log in the given checkpoint file, or -1 if
// the log needs no entry. It takes no lock, so it is safe to call from the [Options.Lowered]
// callback.
func (l Maintenance) CheckpointOffset(kind logfile.CheckpointKind) int64 {
	switch kind {
	case logfile.HighWatermarkCheckpoint:
		return l.HighWatermark()
	case logfile.RecoveryPointCheckpoint:
		return l.beforeGap(l.RecoveryPoint())
	case logfile.LogStartCheckpoint:
		return l.checkpointedStart()
	}
	return l.compactedTo.Load()
}

// SaveEpochs brings leader-epoch-checkpoint up to date.
func (l Maintenance) SaveEpochs() error { return l.epochs.save() }

// AwaitTruncation waits until any running truncation has finished, and then reports whether the log
// is usable. A truncation can be slow, because it may save a copy of the removed records.
func (l Maintenance) AwaitTruncation() bool { return l.checkUsable() == nil }

// CheckCopy checks that a future log, the copy made during a move between log directories, is ready
// to replace l. It returns ErrUnexpectedOffset if their offsets do not match.
func (l Maintenance) CheckCopy(future *Log) error {
	if have, want := future.EndOffset(), l.EndOffset(); have != want {
		return fmt.Errorf("%w: the copy %s ends at %d and its log at %d, so the log stays", ErrUnexpectedOffset, future.Dir(), have, want)
	}
	// With tiered storage, the future log must not start later than the current log. A higher log
	// start offset would make the leader delete remote records. A higher local start offset could
	// drop records that were never uploaded.
	if l.remote.possible.Load() && (future.StartOffset() > l.StartOffset() || future.LocalStartOffset() > l.LocalStartOffset()) {
		return fmt.Errorf("%w: the copy %s starts at %d, locally at %d, and its log at %d and %d, so the log stays", ErrUnexpectedOffset,
			future.Dir(), future.StartOffset(), future.LocalStartOffset(), l.StartOffset(), l.LocalStartOffset())
	}
	return nil
}

// TakeOver completes a move between log directories. It copies the in-memory state of the old,
// closed log to l, the new log. It must be called before anybody else uses l.
//
// The compaction progress is not copied, so the new log is compacted from its start. The reason is
// that the old log may have been compacted during the move. A value with a later tombstone may thus
// be gone from the old log, but still be in the new log. If the cleaner skipped that part of the
// new log, the tombstone would expire and the value would stay forever.
func (l Maintenance) TakeOver(closed *Log) {
	l.unconfirmed.Store(closed.unconfirmed.Load())
	// No other goroutine can reach l yet, so holding the locks of two logs cannot deadlock.
	l.mu.Lock()
	defer l.mu.Unlock()
	closed.mu.Lock()
	l.producers.TakeVerifications(&closed.producers)
	closed.mu.Unlock()
	l.remote.copied.Store(closed.Copied())
	// The latest epoch may have no records yet, but followers need it to learn where the previous
	// epoch ends.
	if epoch := closed.LatestEpoch(); epoch > l.LatestEpoch() {
		l.epochs.assign(epoch, l.EndOffset())
	}
}

// ReportProblems reports damage, holes, conflicting tiering settings and blocked retention. It
// takes no lock.
func (l Maintenance) ReportProblems(now time.Time, report health.Report) {
	add := func(kind health.Kind, detail string) {
		report(health.Problem{Kind: kind, Subject: l.Name().String(), Detail: detail})
	}
	if detail := l.describeDamage(); detail != "" {
		add(health.DamagedRecords, detail)
	}
	if h, found := l.Hole(); found {
		add(health.ReplicaLost, fmt.Sprintf("segments were removed from %s: offsets %d to %d", l.Dir(), h.From, h.To-1))
	}
	if detail := l.describeTieringMismatch(); detail != "" {
		add(health.TieringMismatch, detail)
	}
	if err := l.retention.failure.Load(); err != nil {
		add(health.RetentionFailed, (*err).Error())
	}
	if f := l.retention.future.Load(); f != nil && f.stillBlocks(l.Log, now) {
		add(health.FutureTimestamp, f.String())
	}
}

// describeDamage describes the first damaged range or suspect segment for the operator. It returns
// "" if there is none.
func (l *Log) describeDamage() string {
	if list := l.unrepaired(); len(list) > 0 {
		d := list[0]
		detail := fmt.Sprintf("offsets %d to %d in %s at position %d: %v", d.Offset, d.EndOffset-1, d.File, d.Position, d.Cause)
		if len(list) > 1 {
			detail += fmt.Sprintf(" (the first of %d ranges)", len(list))
		}
		return detail
	}
	if list := l.suspectSegments(); len(list) > 0 {
		return list[0].path(logfile.LogSuffix) + " was damaged before the last start, and is being read again"
	}
	return ""
}

// unrepaired returns the log's damaged offset ranges, except those entirely below the log start
// offset.
func (l *Log) unrepaired() []Damage {
	return slices.DeleteFunc(l.Damages(), func(d Damage) bool { return d.EndOffset <= l.StartOffset() })
}
