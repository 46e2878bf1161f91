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

// This file determines how the broker's previous run ended. The controller uses the result to
// decide whether the broker's logs are complete. A clean shutdown marker or an unchanged boot id
// does not prove that, because the operator may have removed, copied or restored files while the
// broker was down.

// lastRun summarizes how the previous process ended, over all directories.
type lastRun struct {
	stopEpoch   int64 // stopEpoch is the broker epoch of the last stop if that was clean, or -1.
	intactSince int64 // intactSince is the broker epoch since which no record was lost, or -1.
	// notedSince is the broker epoch that this process has stored in each .gregor_run file. If the
	// next start finds the logs intact, it reports that nothing was lost since this epoch.
	notedSince atomic.Int64
}

// dirHistory describes how the previous broker process ended, according to the files of one log
// directory. It also holds the files from which the next start will learn how the current process
// ended.
type dirHistory struct {
	noBoot    bool  // noBoot is true if the lock file contained no boot id.
	isNew     bool  // isNew is true if there was no recovery point checkpoint.
	clean     bool  // clean is true if there was a clean shutdown marker.
	stopEpoch int64 // stopEpoch is the broker epoch in the clean shutdown marker.
	// lastRun is the content of the previous process's .gregor_run, or nil if that file is missing
	// or predates a reboot.
	lastRun *runRecord
	changed atomic.Bool // changed is true if a log is missing, shortened, or replaced by a copy.
	// unconfirmed is true if the directory contained logfile.UnconfirmedFile at startup. That file
	// means that the checkpointed high watermarks may be too low.
	unconfirmed bool
	// atStop lists the segments at the last clean stop, by directory name. It is nil after startup.
	atStop map[string]logfile.SegmentList
	// identities holds a fingerprint of each log's partition.metadata file, taken before the log
	// was loaded. The fingerprint changes if the file is replaced by a copy. The map is nil after
	// startup.
	identities map[ident.TopicPartition]string
	// lastRunFile is the .gregor_run file that the previous process left. If startup finds that
	// records are missing, it appends a note to this file.
	lastRunFile runFile
	run         runFile
	// lastNewIDs holds the topic ids of the logs that the previous process created and never
	// flushed. It is loaded only after a possible power failure.
	lastNewIDs map[string]idLine
	newIDs     newIDs

	// epochsShowStart is true if each log's leader-epoch-checkpoint is known to begin at the log
	// start offset. Startup can then use that file to detect removed segments.
	epochsShowStart bool
	overdueEpochs   overdueEpochs

	// unrecovered holds the paths of the logs that could not be opened, and so still need crash
	// recovery. While there are any, the directory keeps its old boot id, so that the next start
	// repeats the recovery. Dirs.mu guards the map.
	unrecovered map[string]bool
}

// PreviousBrokerEpoch returns the broker epoch at the last stop, or -1 if the stop was unclean
// (KIP-966). A stop counts as clean if all log directories have a clean shutdown file with the same
// epoch, and no log has since been removed or shortened.
func (d *Dirs) PreviousBrokerEpoch() int64 { return d.last.stopEpoch }

// IntactSince returns the earliest broker epoch since which the logs have provably lost nothing, or
// -1. Killing the process does not count as a loss. These events do:
//   - The machine has rebooted.
//   - A file has been replaced by a copy.
//   - A log is missing, torn or shortened.
func (d *Dirs) IntactSince() int64 { return d.last.intactSince }

// SetBrokerEpoch records the broker epoch after the broker has registered. After a restart, the
// broker uses it to tell the controller since which epoch its logs have lost no records.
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

// noteChanged records that the logs of this directory may have lost records. The note is kept in
// memory, and written to the previous process's .gregor_run file.
//
// Call it before log recovery removes the evidence of a loss. If this process were killed with the
// evidence gone and no note written, the next start would report the logs as intact.
//
// Do not call it at every start as a precaution. Any kill during startup would then look like data
// loss, and delay leader elections.
func (h *dirHistory) noteChanged() {
	h.changed.Store(true)
	h.lastRunFile.setSince(-1)
}

// compareWithCheckpoints calls dir.noteChanged if a loaded log has lost records. It also warns if
// the log ends below its recovery point. A crash cannot cause that, so files must have been removed
// or replaced.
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

// evaluateLastRun decides whether the last stop was clean, and since which broker epoch the logs
// have lost nothing. It then writes a new .gregor_run file in each directory. All logs must be
// loaded.
func (d *Dirs) evaluateLastRun(unclean bool) {
	dirs := d.dirsIdentity()
	stopEpoch, since := d.dirs[0].stopEpoch, int64(-1)
	if r := d.dirs[0].lastRun; r != nil {
		since = r.since
	}
	// A clean stop is reported to the controller for the broker as a whole, not per log directory.
	// The controller may then elect any of the broker's replicas. So the last stop counts as
	// unclean if even one directory has lost records or was restored from a backup.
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

// readIdentities caches a fingerprint of each partition directory in dir. The previous process has
// stored its own fingerprints in .gregor_run. A difference shows that a partition directory was
// replaced by a copy, for example from a backup.
func (d *Dirs) readIdentities(dir *logDir, keys []ident.TopicPartition, threads int) {
	words := make([]string, len(keys))
	logio.Parallel(len(keys), threads, func(i int) { words[i] = logIdentity(d.fs, dir.pathOf(keys[i])) })
	dir.identities = make(map[ident.TopicPartition]string, len(keys))
	for i, key := range keys {
		dir.identities[key] = words[i]
	}
}

// identityAtStart returns the fingerprint that a log's partition.metadata file had before the log
// was loaded. The fingerprint changes if the file is replaced by a copy.
func (d *Dirs) identityAtStart(dir *logDir, key ident.TopicPartition) string {
	if identity, ok := dir.identities[key]; ok {
		return identity
	}
	return logIdentity(d.fs, dir.pathOf(key))
}

// logIdentities returns a fingerprint for each partition directory in dir, by name. A fingerprint
// changes if the directory is replaced by a copy. The result is stored in .gregor_run, so that the
// next start can detect that.
func (d *Dirs) logIdentities(dir *logDir) map[string]string {
	logs := make(map[string]string, len(dir.identities))
	for _, p := range d.current() {
		name := filepath.Base(p.l.Dir())
		switch {
		case p.dir != dir:
		// The log has no partition.metadata file to fingerprint. Do not use the fingerprint from
		// before loading, because loading removes the file if it was only partly written.
		case p.l.TopicID() == [16]byte{}:
			logs[name] = logio.NoIdentity
		default:
			logs[name] = d.identityAtStart(dir, p.l.Name())
		}
	}
	for _, b := range d.closedLogs(dir) {
		// This log is not open, so store a placeholder instead of its directory's fingerprint.
		// Dirs.reopen stores the real one if the log is opened later.
		logs[filepath.Base(b.path)] = missingIdentity
	}
	return logs
}

// isMovedIn reports whether the log b was certainly put into this directory while the broker was
// down. The logs that the directory had before are known in three cases:
//   - After a clean stop, the checkpoint files list them.
//   - After a kill, .gregor_run lists them.
//   - A directory without checkpoint files never had a log.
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
