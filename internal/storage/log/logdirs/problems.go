package logdirs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logio"
)

// refusalLasts is how long a disk is reported as full after it has refused a write. Producers,
// followers and checkpoints all retry sooner, so the report lasts as long as the disk stays full.
const refusalLasts = 10 * time.Second

// ReportProblems reports what is wrong with the directories and their logs. It takes no lock of a
// log, so it does not wait for a disk.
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
			p.l.Maintenance().ReportProblems(now, report)
			if f := p.compactionFailure(); f != nil {
				report(health.Problem{Kind: health.CompactionFailed, Subject: p.l.Name().String(), Detail: f.err.Error()})
			}
		}
	}
	for _, p := range d.damagedBeyondOpening() {
		report(p)
	}
	d.refusals.Report(report)
	d.failures.Report(report)
	d.reportScrub(report)
}

// damagedBeyondOpening returns a problem for each log that cannot be opened because it is damaged.
func (d *Dirs) damagedBeyondOpening() (found []health.Problem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, b := range d.broken {
		if errors.Is(b.err, log.ErrCorrupt) && b.dir.offline() == nil {
			found = append(found, health.Problem{Kind: health.DamagedRecords, Subject: key.String(), Detail: b.err.Error()})
		}
	}
	return found
}

// DamageStats holds the damage metrics of all open logs.
type DamageStats struct {
	Ranges, Bytes  int64 // Ranges and Bytes measure the damage that is not repaired yet.
	RepairedRanges int64 // RepairedRanges counts the repairs since this process started.
}

// DamageStats returns the current damage metrics.
func (d *Dirs) DamageStats() DamageStats {
	stats := DamageStats{RepairedRanges: d.repairedRanges.Load()}
	for l := range d.All() {
		for _, damage := range l.Maintenance().Status().Damage {
			stats.Ranges++
			stats.Bytes += damage.End - damage.Position
		}
	}
	return stats
}

// noteFailure records a failed background file operation for ReportProblems.
func (d *Dirs) noteFailure(dirPath string, err error) {
	switch {
	case errors.Is(err, log.ErrDirOffline): // An offline directory or replica is reported separately.
	case logio.IsNoSpace(err), errors.Is(err, log.ErrNoSpace):
		d.refusals.Note(health.DiskFull, dirPath, err.Error())
	default:
		d.failures.Note(health.FileOperationFailed, dirPath, err.Error())
	}
}

// needsWarning records the error of a partition's background work, and reports whether the caller
// should warn about it. It returns false for a full or offline disk, which gets one warning instead
// of one per partition.
func (d *Dirs) needsWarning(dir *logDir, err error) bool {
	switch {
	case err == nil, errors.Is(err, log.ErrClosed), errors.Is(err, log.ErrDirOffline):
		return false
	case logio.IsNoSpace(err):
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

func (d *Dirs) noteDamaged(l *log.Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.damaged == nil {
		d.damaged = map[*log.Log]struct{}{}
	}
	d.damaged[l] = struct{}{}
}

// Damaged lists the logs with known damage.
func (d *Dirs) Damaged() (list []*log.Log) {
	d.mu.Lock()
	noted := slices.Collect(maps.Keys(d.damaged))
	d.mu.Unlock()
	for _, l := range noted {
		d.mu.Lock()
		if d.logs[l.Name()].l != l {
			delete(d.damaged, l)
			l = nil
		}
		d.mu.Unlock()
		switch {
		case l == nil:
		case len(l.Damages()) > 0:
			list = append(list, l)
		default:
			d.forgetDamaged(l)
		}
	}
	return list
}

// forgetDamaged removes a log that is intact again from d.damaged. It checks the log once more
// afterwards, because another goroutine may just have found new damage.
func (d *Dirs) forgetDamaged(l *log.Log) {
	l.Maintenance().RememberDamage()
	d.mu.Lock()
	delete(d.damaged, l)
	d.mu.Unlock()
	if len(l.Damages()) > 0 {
		d.noteDamaged(l)
	}
}
