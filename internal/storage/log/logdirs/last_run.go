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

// The controller trusts a broker's logs according to how its last run ended. This file finds that out. A marker or a boot id
// alone proves little, because the operator may have removed, copied or restored files while the broker was down.

// lastRun is what the start has found out about the last process.
type lastRun struct {
	stopEpoch   int64        // see PreviousBrokerEpoch
	intactSince int64        // see IntactSince
	notedSince  atomic.Int64 // the same for the next start, as the run files have it
}

// dirHistory is what the start has found out about the last run in one directory.
type dirHistory struct {
	noBoot      bool                            // its lock file had no boot id
	isNew       bool                            // it had no checkpoints, so no broker has used it as it is
	clean       bool                            // it had the marker of a clean shutdown
	stopEpoch   int64                           // of that marker
	lastRun     *runRecord                      // nil if the machine was restarted since, or nothing is known
	changed     atomic.Bool                     // a log is missing, shorter than it was, or another copy
	unconfirmed bool                            // it had unconfirmedFile
	atStop      map[string]logfile.SegmentList  // by the names of the partitions' directories; nil after the start
	identities  map[ident.TopicPartition]string // of the logs before they were loaded; nil after the start
	lastRunFile runFile                         // written only during the start, see noteChanged
	run         runFile
	lastNewIDs  map[string]idLine // nil unless the power may have failed
	newIDs      newIDs

	epochsShowStart bool // see leaveEmptyList
	overdueEpochs   overdueEpochs

	unrecovered map[string]bool // the paths of the closed logs for which writeBoot waits; guarded by Dirs.mu
}

// PreviousBrokerEpoch is the broker epoch of the last stop if that was clean (KIP-966), else -1. It was clean if all
// directories have markers with that epoch, and no log is missing or shorter than it was.
func (d *Dirs) PreviousBrokerEpoch() int64 { return d.last.stopEpoch }

// IntactSince is the earliest broker epoch since which the logs have lost nothing, because only the process has ended, however
// often: the machine was not restarted, the files are the same and not copies, and no log is missing, torn, or shorter than it
// was. It is -1 if that is not so, or if the system cannot tell.
func (d *Dirs) IntactSince() int64 { return d.last.intactSince }

// SetBrokerEpoch sets the epoch of the broker's registration, for PreviousBrokerEpoch and IntactSince of the next start.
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

// noteChanged ends the time since which the logs are intact. It must come before the start removes the traces of a loss, because the
// start may be killed before it has said what it found. One that is killed without having found a loss leaves the logs intact, so that
// no election waits because of that kill.
func (h *dirHistory) noteChanged() {
	h.changed.Store(true)
	h.lastRunFile.setSince(-1)
}

// compareWithCheckpoints notes a log that has lost records. Those below the recovery point were on disk, so a crash cannot have lost them.
func (d *Dirs) compareWithCheckpoints(dir *logDir, l *log.Log, offsets logfile.Offsets) {
	end, point := l.EndOffset(), offsets[logfile.RecoveryPointCheckpoint]
	if end < point {
		d.slog.Warn("log is shorter than it was: files were removed, or an older copy was restored; if there is a newer copy, stop the broker and put it back",
			"dir", l.Dir(), "log_end", end, "was", point)
	}
	if l.Maintenance().Status().LostRecords || end < max(point, offsets[logfile.HighWatermarkCheckpoint]) {
		dir.noteChanged()
	}
}

// evaluateLastRun is called when all logs are loaded. It begins the run files of this process.
func (d *Dirs) evaluateLastRun(unclean bool) {
	dirs := d.dirsIdentity()
	stopEpoch, since := d.dirs[0].stopEpoch, int64(-1)
	if r := d.dirs[0].lastRun; r != nil {
		since = r.since
	}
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

// dirsIdentity stands for the set of log directories, and differs if one of them is a copy.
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

// readIdentities asks for the identity of each log of a directory, once for the old run file and the new one.
func (d *Dirs) readIdentities(dir *logDir, keys []ident.TopicPartition, threads int) {
	words := make([]string, len(keys))
	logio.Parallel(len(keys), threads, func(i int) { words[i] = logIdentity(d.fs, dir.pathOf(keys[i])) })
	dir.identities = make(map[ident.TopicPartition]string, len(keys))
	for i, key := range keys {
		dir.identities[key] = words[i]
	}
}

// identityAtStart is the identity that a log had before it was loaded.
func (d *Dirs) identityAtStart(dir *logDir, key ident.TopicPartition) string {
	if identity, ok := dir.identities[key]; ok {
		return identity
	}
	return logIdentity(d.fs, dir.pathOf(key))
}

// logIdentities returns the logs of a directory for its run file.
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
		logs[filepath.Base(b.path)] = missingIdentity // until it is opened
	}
	return logs
}

// isMovedIn reports whether the last process is known not to have had a log in this directory. The checkpoints of a clean stop list all
// logs, and after a kill the run file does. A directory gets its first checkpoint before its first log.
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
