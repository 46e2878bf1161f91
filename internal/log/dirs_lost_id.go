package log

import (
	"path/filepath"

	"gregor/internal/log/vfs"
)

// restoreLostIDs comes before anything else reads the ids. A log for which it fails is tried again, or refused, when it is opened.
func (d *Dirs) restoreLostIDs(dir *logDir, keys []partitionKey, c checkpoints) (err error) {
	if dir.clean || dir.boot {
		return nil
	}
	dir.lastNewIDs, err = readNewIDs(d.fs, dir.path)
	parallel(len(keys), d.o.RecoveryThreads, func(i int) {
		_ = d.restoreLostID(dir, dir.pathOf(keys[i]), c.of(keys[i])[recoveryPointCheckpoint])
	})
	return err
}

// restoreLostID gives a log the topic id that a power failure has taken from its records: see file_new_ids.go. Any other log without an id
// belongs to the topic of its name.
func (d *Dirs) restoreLostID(dir *logDir, path string, recoveryPoint int64) (err error) {
	noted, found := dir.lastNewIDs[filepath.Base(path)]
	if !found || noted.times == cancelledTimes || recoveryPoint > 0 || !exists(d.fs, path) {
		return nil
	}
	if id, err := readTopicID(d.fs, path); id != [16]byte{} || err != nil {
		return err
	}
	if s, err := summarize(d.fs, path); err != nil || s.end <= s.start {
		return err // an empty log may be newer than the line
	}
	idFile := filepath.Join(path, partitionMetadataFile)
	var times fileTimes
	if times.idNs, err = modifiedNs(d.fs, idFile); err != nil {
		return err
	}
	if times.dirNs, err = modifiedNs(d.fs, MetaPropertiesPath(dir.path)); err != nil {
		return err
	}
	if times.showAnotherLog(noted.times) {
		d.slog.Info("a log that an older release created has lost its topic id in a power failure; it now belongs to the topic of its name",
			"dir", path, "earlier_topic_id", formatID(noted.id))
		return dir.newIDs.cancel(d.fs, dir.path, noted) // opening the log removes partition.metadata, and may have to be repeated
	}
	d.slog.Info("restoring the topic id that a log has lost in a power failure", "dir", path, "topic_id", formatID(noted.id))
	return vfs.ReplaceFile(d.fs, idFile, encodePartitionMetadata(noted.id), true)
}

// pruneNewIDs keeps the file small on a broker whose topics come and go.
func (d *Dirs) pruneNewIDs(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	if err := dir.newIDs.prune(d.fs, dir.path); err != nil {
		d.noteFailure(dir.path, d.explain(dir, err))
	}
}

// forgetNewIDs is called when the ids of all open logs with records are on disk.
func (d *Dirs) forgetNewIDs(dir *logDir) {
	if !dir.notSynced.Load() && !d.hasBroken(dir) {
		_ = removeFile(d.fs, filepath.Join(dir.path, newIDsFile)) // if it stays, later lines replace its own
	}
}
