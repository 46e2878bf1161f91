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

var errIDInDoubt = errors.New("a power failure has taken the topic id, and the log may be a copy, or may have been created by an older release")

func lostIDAdvice(noted [16]byte) string {
	return "to serve its records, find out with kafka-dump-log whether they are of the topic with the id " + ident.UUID(noted).String() +
		" or of a later one; kafka-topics --describe shows the present id; write the two lines 'version: 0' and 'topic_id: ID' into its " +
		"partition.metadata, and restart the broker; if you write the id of a deleted topic that is not in the trash, the broker deletes the records"
}

// restoreLostIDs comes before anything else reads the ids. A log for which it fails is tried again, or refused, when it is opened.
func (d *Dirs) restoreLostIDs(dir *logDir, keys []ident.TopicPartition, c checkpoints) (err error) {
	if dir.clean || dir.sameBoot && !dir.pagesLost {
		return nil
	}
	dir.lastNewIDs, err = readNewIDs(d.fs, dir.path)
	logio.Parallel(len(keys), d.o.RecoveryThreads, func(i int) {
		_ = d.restoreLostID(brokenLog{path: dir.pathOf(keys[i]), dir: dir, offsets: c.of(keys[i])})
	})
	return err
}

// restoreLostID gives a log the topic id that a power failure has taken from its records: see file_new_ids.go. Any other log without an id
// belongs to the topic of its name.
//
// A file with another time than the line's may be a copy of the noted one. Or an older release, which writes no lines, has created the topic
// again after a rollback. The metadata rules that out if it still has the noted id. Otherwise either guess could give one topic the records
// of another, so the log counts as damaged, and its files stay as they are.
func (d *Dirs) restoreLostID(b brokenLog) error {
	noted, found := b.dir.lastNewIDs[filepath.Base(b.path)]
	if !found || b.offsets[logfile.RecoveryPointCheckpoint] > 0 || !vfs.Exists(d.fs, b.path) {
		return nil
	}
	if id, err := logfile.ReadTopicID(d.fs, b.path); id != [16]byte{} || err != nil {
		return err
	}
	if s, err := logfile.Summarize(d.fs, b.path); err != nil || s.End <= s.Start {
		return err // an empty log may be newer than the line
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
	return vfs.ReplaceFile(d.fs, file, logfile.EncodePartitionMetadata(noted.id), vfs.Synced)
}

// timeOfIDFile returns when a partition.metadata was written. If the power failure or the operator has removed the file, the birth of its
// directory counts, which came just before. A system that does not tell that time leaves the log in doubt.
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

// noteLostID keeps the advice for a log that is set aside while its id is in doubt, because the log's line will be removed.
func (d *Dirs) noteLostID(l *removedLog) error {
	err := d.restoreLostID(brokenLog{path: l.path, dir: l.dir, offsets: l.offsets})
	if !errors.Is(err, errIDInDoubt) {
		return err
	}
	l.note.ComesBack = true // whatever replaces it, it may be the only log of a topic in the trash
	l.note.LostID = "a power failure has taken its topic id; " + lostIDAdvice(l.dir.lastNewIDs[filepath.Base(l.path)].id)
	return nil
}

func (d *Dirs) warnOfLostID(path string, note logfile.AsideNote) {
	d.slog.Warn("log set aside without its topic id", "topic", note.Topic, "partition", note.Partition, "dir", path, "reason", note.LostID)
}

// pruneNewIDs keeps the file small on a broker whose topics come and go.
func (d *Dirs) pruneNewIDs(dir *logDir) {
	if dir.offline() != nil {
		return
	}
	if err := dir.newIDs.prune(d.fs, dir.path); err != nil {
		d.noteFailure(dir.path, d.handleError(dir, err))
	}
}

// forgetNewIDs is called when the ids of all open logs with records are on disk.
func (d *Dirs) forgetNewIDs(dir *logDir) {
	if !dir.notSynced.Load() && !d.hasBroken(dir) {
		_ = logio.RemoveFile(d.fs, filepath.Join(dir.path, logfile.NewIDsFile)) // if it stays, later lines replace its own
	}
}
