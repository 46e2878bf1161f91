package log

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/health"
)

// refusalLasts is how long a disk counts as full after it has refused a write. Producers, followers and checkpoints all try again
// sooner.
const refusalLasts = 10 * time.Second

// ReportProblems reports what is wrong with the directories and their logs. It takes no lock of a log, so it does not wait for a disk.
func (d *Dirs) ReportProblems(report health.Report) {
	for _, dir := range d.dirs {
		if err := dir.offline(); err != nil {
			report(health.Problem{Kind: health.LogDirOffline, Subject: dir.path, Detail: err.Error()})
		} else if dir.watchdog.Hung() {
			detail := fmt.Sprintf("a write of one byte has not ended within %v (log.dir.hang.timeout.ms)", d.o.HangTimeout)
			report(health.Problem{Kind: health.LogDirHung, Subject: dir.path, Detail: detail})
		} else if err := dir.noSpace.Load(); err != nil {
			report(health.Problem{Kind: health.DiskFull, Subject: dir.path, Detail: (*err).Error()})
		}
	}
	now := d.o.Clock()
	for _, p := range d.current() {
		if p.l.Err() == nil {
			p.l.reportProblems(now, report)
		}
	}
	for _, p := range d.damagedBeyondOpening() {
		report(p)
	}
	d.refusals.Report(report)
	d.failures.Report(report)
	d.reportScrub(report)
}

// damagedBeyondOpening returns a problem for each log that damage keeps from being opened.
func (d *Dirs) damagedBeyondOpening() (found []health.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, b := range d.broken {
		if errors.Is(b.err, ErrCorrupt) && b.dir.offline() == nil {
			found = append(found, health.Problem{Kind: health.DamagedRecords, Subject: PartitionDirName(key.topic, key.partition), Detail: b.err.Error()})
		}
	}
	return found
}

func (l *Log) reportProblems(now time.Time, report health.Report) {
	add := func(kind health.Kind, detail string) {
		report(health.Problem{Kind: kind, Subject: PartitionDirName(l.Topic(), l.Partition()), Detail: detail})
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
	if f := l.compactionFailure(); f != nil {
		add(health.CompactionFailed, f.err.Error())
	}
	if err := l.retention.failure.Load(); err != nil {
		add(health.RetentionFailed, (*err).Error())
	}
	if f := l.retention.future.Load(); f != nil && f.stillBlocks(l, now) {
		add(health.FutureTimestamp, f.String())
	}
}

// describeDamage returns "" for a log without known damage.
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
		return list[0].path(logSuffix) + " was damaged before the last start, and is being read again"
	}
	return ""
}

// unrepaired returns the damage that readers can meet: not that of records which were deleted.
func (l *Log) unrepaired() []Damage {
	return slices.DeleteFunc(l.Damages(), func(d Damage) bool { return d.EndOffset <= l.StartOffset() })
}

// DamageStats are the figures of the damage in all open logs.
type DamageStats struct {
	Ranges, Bytes  int64 // not repaired
	RepairedRanges int64 // by this process
}

// DamageStats returns the figures of the damage.
func (d *Dirs) DamageStats() DamageStats {
	stats := DamageStats{RepairedRanges: d.repairedRanges.Load()}
	for l := range d.All() {
		for _, damage := range l.unrepaired() {
			stats.Ranges++
			stats.Bytes += damage.End - damage.Position
		}
	}
	return stats
}

// noteFailure notes that background work with the files of a log directory has failed, and will be repeated.
func (d *Dirs) noteFailure(dirPath string, err error) {
	switch {
	case errors.Is(err, ErrDirOffline): // the directory or the replica has a problem of its own
	case isNoSpace(err), errors.Is(err, ErrNoSpace):
		d.refusals.Note(health.DiskFull, dirPath, err.Error())
	default:
		d.failures.Note(health.FileOperationFailed, dirPath, err.Error())
	}
}

// needsWarning notes the result of background work, and reports whether the caller must log it. What concerns the whole disk is logged
// once for the disk, and not for each log.
func (d *Dirs) needsWarning(dir *logDir, err error) bool {
	switch {
	case err == nil, errors.Is(err, ErrClosed), errors.Is(err, ErrDirOffline):
		return false
	case isNoSpace(err):
		d.logDiskFull(dir, err)
		return false
	}
	d.noteFailure(dir.path, err)
	return true
}

func (d *Dirs) checkpointFailed(dir *logDir, err error) {
	if d.needsWarning(dir, err) {
		d.slog.Warn("cannot write a checkpoint", "dir", dir.path, "error", err)
	}
}
