package logdirs

import (
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The controller decides whether a broker's logs are complete from how the broker's last run ended.
// This file determines that. A clean shutdown marker or a boot id is not enough, because the
// operator may have removed, copied or restored files while the broker was down.

// lastRun summarizes how the previous process ended, over all directories.
type lastRun struct {
	stopEpoch   int64 // stopEpoch is the broker epoch of the last stop if that was clean, or -1.
	intactSince int64 // intactSince is the broker epoch since which no record was lost, or -1.
	// notedSince is the broker epoch stored in each .gregor_run, for the next start to report as
	// IntactSince.
	notedSince atomic.Int64
}

// dirHistory holds the evidence about the previous process in one directory, and the files that
// leave such evidence for the next process.
type dirHistory struct {
	noBoot    bool  // noBoot is true if the lock file contained no boot id.
	isNew     bool  // isNew is true if there was no recovery point checkpoint.
	clean     bool  // clean is true if there was a clean shutdown marker.
	stopEpoch int64 // stopEpoch is the broker epoch in the clean shutdown marker.
	// lastRun is the content of the previous process's .gregor_run, or nil if that file is missing
	// or predates a reboot.
	lastRun *runRecord
	changed atomic.Bool // changed is true if a log is missing, shortened, or replaced by a copy.
	// unconfirmed is true if the last stop recorded that checkpointed high watermarks may be too
	// low.
	unconfirmed bool
	// atStop lists the segments at the last clean stop, by directory name. It is nil after startup.
	atStop map[string]logfile.SegmentList
	// identities holds the file identity of each log's partition.metadata from before the log was
	// loaded; see logIdentity. It is nil after startup.
	identities map[ident.TopicPartition]string
	// lastRunFile appends to the previous process's .gregor_run, in which startup records that it
	// found records missing; see noteChanged.
	lastRunFile runFile
	run         runFile
	// lastNewIDs holds the topic ids of the logs that were never flushed. It is read only if the
	// power may have failed.
	lastNewIDs map[string]idLine
	newIDs     newIDs

	// epochsShowStart is true if each log's leader epochs begin at its start offset; see
	// leaveEmptyList.
	epochsShowStart bool
	overdueEpochs   overdueEpochs

	// unrecovered holds the paths of the unopened logs that keep writeBoot from recording the boot
	// id. Dirs.mu guards it.
	unrecovered map[string]bool
}

// PreviousBrokerEpoch returns the broker epoch of the last stop if that was clean (KIP-966), else
// -1. It was clean if all directories have markers with that epoch, and no log is missing or
// shorter than it was.
func (d *Dirs) PreviousBrokerEpoch() int64 { return d.last.stopEpoch }

// IntactSince returns the earliest broker epoch since which the logs have provably lost nothing, or
// -1. The process may have been killed any number of times since. But the machine has not rebooted,
// no file has been replaced by a copy, and no log is missing, torn or shortened.
func (d *Dirs) IntactSince() int64 { return d.last.intactSince }

// SetBrokerEpoch sets the epoch of the broker's registration, for PreviousBrokerEpoch and
// IntactSince of the next start.
func (d *Dirs) SetBrokerEpoch(epoch int64) {
	d.brokerEpoch.Store(epoch)
	if since := d.last.notedSince.Load(); epoch < 0 || since >= 0 && since <= epoch {
		return
	}
	d.last.notedSince.Store(epoch)
	for _, dir := range d.dirs {
		dir.run.setSince(epoch)
	}
}

// noteChanged records that the logs are no longer intact, in memory and in the previous run file.
//
// It must be called before recovery removes the evidence of a loss. Otherwise this process could be
// killed in between, and the next start would report the logs as intact. The run file is not
// invalidated up front, so that a kill during a start that found no loss delays no election.
func (h *dirHistory) noteChanged() {
	h.changed.Store(true)
	h.lastRunFile.setSince(-1)
}

// compareWithCheckpoints marks the directory as changed if a loaded log has lost records. It also
// warns if the log ends below its recovery point, which no crash can cause.
func (d *Dirs) compareWithCheckpoints(dir *logDir, l *log.Log, offsets logfile.Offsets) {
	end, point := l.EndOffset(), offsets[logfile.RecoveryPointCheckpoint]
	if end < point {
		d.slog.Warn(
			"log is shorter than it was: files were removed, or an older copy was restored; if there is a newer copy, stop the broker and put it back",
			"dir", l.Dir(), "log_end", end, "was", point)
	}
	if l.Maintenance().Status().LostRecords || end < max(point, offsets[logfile.HighWatermarkCheckpoint]) {
		dir.noteChanged()
	}
}

// evaluateLastRun computes PreviousBrokerEpoch and IntactSince once all logs are loaded, and writes
// a new .gregor_run in each directory.
func (d *Dirs) evaluateLastRun(unclean bool) {
	dirs := d.dirsIdentity()
	stopEpoch, since := d.dirs[0].stopEpoch, int64(-1)
	if r := d.dirs[0].lastRun; r != nil {
		since = r.since
	}
	// The controller applies the result to all replicas of the broker, and may elect one of them
	// because of it. So every directory must agree: a single disk that was restored or shortened
	// makes the whole run count as unclean.
	for _, dir := range d.dirs {
		whole := !unclean && dir.offline() == nil && !dir.changed.Load() && !d.hasBroken(dir)
		if !whole || !dir.clean || dir.stopEpoch != stopEpoch {
			stopEpoch = -1
		}
		r := dir.lastRun
		if !whole || !dir.sameBoot || dir.pagesLost || r == nil || r.dirs != dirs || dirs == logio.NoIdentity || r.since != since {
			since = -1
		}
	}
	d.last.stopEpoch, d.last.intactSince = stopEpoch, since
	d.last.notedSince.Store(since)
	for _, dir := range d.dirs {
		dir.lastRunFile.release()
		if dir.offline() == nil {
			dir.run.begin(d.fs, dir.path, runRecord{dirs: dirs, since: since, logs: d.logIdentities(dir)})
		}
		d.leaveEmptyList(dir)
		dir.lastRun, dir.atStop, dir.identities = nil, nil, nil
	}
}

// dirsIdentity returns a string that identifies the set of log directories. The string changes if a
// directory is replaced by a copy.
func (d *Dirs) dirsIdentity() string {
	var words []string
	for _, dir := range d.dirs {
		identity := logio.IdentityOf(d.fs, logfile.MetaPropertiesPath(dir.path))
		if identity == logio.NoIdentity {
			return logio.NoIdentity
		}
		words = append(words, ident.UUID(dir.id).String()+":"+identity)
	}
	slices.Sort(words)
	return strings.Join(words, ",")
}

// readIdentities caches the logIdentity of each log in a directory. Comparing these with the
// identities that the previous process stored in .gregor_run reveals logs that were replaced by
// copies.
func (d *Dirs) readIdentities(dir *logDir, keys []ident.TopicPartition, threads int) {
	words := make([]string, len(keys))
	logio.Parallel(len(keys), threads, func(i int) { words[i] = logIdentity(d.fs, dir.pathOf(keys[i])) })
	dir.identities = make(map[ident.TopicPartition]string, len(keys))
	for i, key := range keys {
		dir.identities[key] = words[i]
	}
}

// identityAtStart returns the file identity that a log's partition.metadata had before the log was
// loaded.
func (d *Dirs) identityAtStart(dir *logDir, key ident.TopicPartition) string {
	if identity, ok := dir.identities[key]; ok {
		return identity
	}
	return logIdentity(d.fs, dir.pathOf(key))
}

// logIdentities returns the logIdentity of each log in a directory, by name, to be stored in
// .gregor_run.
func (d *Dirs) logIdentities(dir *logDir) map[string]string {
	logs := make(map[string]string, len(dir.identities))
	for _, p := range d.current() {
		name := filepath.Base(p.l.Dir())
		switch {
		case p.dir != dir:
		case p.l.TopicID() == [16]byte{}: // loading may have removed a torn partition.metadata
			logs[name] = logio.NoIdentity
		default:
			logs[name] = d.identityAtStart(dir, p.l.Name())
		}
	}
	for _, b := range d.closedLogs(dir) {
		// Dirs.reopen records the real identity if the log is opened later.
		logs[filepath.Base(b.path)] = missingIdentity
	}
	return logs
}

// isMovedIn reports whether the previous process certainly did not have the log b in this
// directory. After a clean stop the checkpoints list all logs, and after a kill the run file does.
// A directory without checkpoints never had a log.
func (dir *logDir) isMovedIn(b brokenLog) bool {
	if b.offsets != noOffsets || b.writtenByThisProcess {
		return false
	}
	if dir.lastRun != nil {
		_, known := dir.lastRun.logs[filepath.Base(b.path)]
		return !known
	}
	return dir.clean || dir.isNew
}
