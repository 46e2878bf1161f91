package logdirs

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

var errIDInDoubt = errors.New(
	"a power failure has taken the topic id, and the log may be a copy, or may have been created by an older release")

func lostIDAdvice(noted [16]byte) string {
	return "to serve its records, find out with kafka-dump-log whether they are of the topic with the id " + ident.UUID(noted).String() +
		" or of a later one; kafka-topics --describe shows the present id; write the two lines 'version: 0' and 'topic_id: ID' into its " +
		"partition.metadata, and restart the broker; if you write the id of a deleted topic that is not in the trash, the broker deletes the records"
}

// restoreLostIDs repairs the logs whose partition.metadata may have been lost in a power failure.
// It must run before anything reads the topic ids. It ignores the errors of single logs, because
// the repair is tried again when each log is opened.
func (d *Dirs) restoreLostIDs(dir *logDir, keys []ident.TopicPartition, c checkpoints) (err error) {
	if dir.clean || dir.sameBoot && !dir.pagesLost {
		return nil
	}
	dir.lastNewIDs, err = readNewIDs(d.fs, dir.path)
	logio.Parallel(len(keys), d.SideBySide(), func(i int) {
		_ = d.restoreLostID(brokenLog{path: dir.pathOf(keys[i]), dir: dir, offsets: c.of(keys[i])})
	})
	return err
}

// restoreLostID rewrites a log's partition.metadata after a power failure has lost it. The topic id
// comes from .gregor_new_ids, which backs up the ids of new logs. If the backup has no entry for
// the log, restoreLostID does nothing, and the log is matched to a topic by name.
//
// An entry could be left over from an earlier topic of the same name. To detect this, the entry
// includes the time at which partition.metadata was written. If the time on disk differs, one of
// two things has happened:
//   - The log was copied. The entry's id is still right.
//   - The topic was recreated while the broker ran an older release, which writes no entries. The
//     entry's id is wrong.
//
// So if the times differ, the id is restored only if the cluster metadata has the same id for the
// topic. Otherwise restoreLostID returns errIDInDoubt and changes nothing, because a guess could
// give one topic the records of another.
func (d *Dirs) restoreLostID(b brokenLog) error {
	noted, found := b.dir.lastNewIDs[filepath.Base(b.path)]
	if !found || b.offsets[logfile.RecoveryPointCheckpoint] > 0 || !vfs.Exists(d.fs, b.path) {
		return nil
	}
	if id, err := logfile.ReadTopicID(d.fs, b.path); id != [16]byte{} || err != nil {
		return err
	}
	if s, err := logfile.Summarize(d.fs, b.path); err != nil || s.End <= s.Start {
		// The log is empty, so do not trust the topic id that .gregor_new_ids lists for it. A new
		// log may not write its id to that file until its first append. Until then, the listed id
		// can belong to an earlier log of the same name.
		return err
	}
	file := filepath.Join(b.path, logfile.PartitionMetadataFile)
	written, err := timeOfIDFile(d.fs, file)
	if err != nil {
		return err
	}
	if !noted.fits(written) && noted.id != b.wantedID {
		return fmt.Errorf("%w: %s: %w; %s", log.ErrCorrupt, file, errIDInDoubt, lostIDAdvice(noted.id))
	}
	d.slog.Info("restoring the topic id that a log has lost in a power failure", "dir", b.path, "topic_id", ident.UUID(noted.id).String())
	return logfile.WriteTopicID(d.fs, b.path, noted.id)
}

// identifyIfEmpty writes the topic id into a copy that has lost both its id and its first batch in
// a power failure. Without an id, no cleanup would ever remove the copy. The id may be a wrong
// guess, but no record depends on it: nothing was flushed, and no batch is intact.
func (d *Dirs) identifyIfEmpty(c candidate) error {
	if c.End > c.Start || c.offsets[logfile.RecoveryPointCheckpoint] > 0 {
		return nil
	}
	if id, err := logfile.ReadTopicID(d.fs, c.path); err != nil || id != [16]byte{} {
		return err
	}
	if c.Bytes > 0 {
		if found, err := logfile.HasIntactBatch(d.fs, c.path, c.Start); err != nil || found {
			return err
		}
	}
	return logfile.WriteTopicID(d.fs, c.path, c.wantedID)
}

// timeOfIDFile returns when a partition.metadata file was written. If the file is missing, it
// returns the creation time of its directory, which is nearly the same. On a system without
// creation times, it returns the Unix epoch instead.
func timeOfIDFile(fsys vfs.FS, file string) (time.Time, error) {
	info, err := fsys.Stat(file)
	if logio.IsNotExist(err) {
		origin, err := vfs.OriginOf(fsys, filepath.Dir(file))
		return time.Unix(0, origin.BornNs), err
	}
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

// noteLostID is called when a log is taken out of service but kept on disk. If the log lost its
// topic id in a power failure, this is the last chance to restore the id from .gregor_new_ids. If
// the id in that file might belong to another topic, noteLostID instead adds instructions for the
// operator to l.note.
func (d *Dirs) noteLostID(l *removedLog) error {
	err := d.restoreLostID(brokenLog{path: l.path, dir: l.dir, offsets: l.offsets})
	if !errors.Is(err, errIDInDoubt) {
		return err
	}
	l.note.ComesBack = true // Keep it restorable: it may be the only log of a topic in the trash.
	l.note.LostID = "a power failure has taken its topic id; " + lostIDAdvice(l.dir.lastNewIDs[filepath.Base(l.path)].id)
	return nil
}

func (d *Dirs) warnOfLostID(path string, note logfile.AsideNote) {
	d.slog.Warn("log set aside without its topic id", "topic", note.Topic, "partition", note.Partition, "dir", path, "reason", note.LostID)
}

// pruneNewIDs removes the topic ids of deleted logs from .gregor_new_ids.
func (d *Dirs) pruneNewIDs(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	if err := dir.newIDs.prune(d.fs, dir.path); err != nil {
		d.noteFailure(dir.path, d.handleError(dir, err))
	}
}

// forgetNewIDs removes .gregor_new_ids, the file that backs up the topic ids of unflushed logs. It
// keeps the file if a log is broken or could not be synced. The caller must have flushed all open
// logs that have records.
func (d *Dirs) forgetNewIDs(dir *logDir) {
	if !dir.notSynced.Load() && !d.hasBroken(dir) {
		// Ignore the error, because stale entries in the file are harmless. If a log's name is
		// reused, the new topic id is appended, and the last entry wins.
		_ = logio.RemoveFile(d.fs, filepath.Join(dir.path, logfile.NewIDsFile))
	}
}
