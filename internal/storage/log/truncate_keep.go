package log

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// A follower truncates the records that its leader lacks. If the leader's log is empty or outdated,
// some of these records might have been committed, and the follower may hold the last copy. So
// possibly committed records are not deleted, but moved to segment files in a separate directory.
//
// Normally that applies only to the records below the high watermark. But after a crash, the high
// watermark comes from a checkpoint that may be seconds old. The records above it might have been
// committed too, and are called "unconfirmed" until the high watermark passes them. If the metadata
// proves that they were never committed, the follower deletes them with TruncateTo.

// TruncateAndKeep is like TruncateTo, but saves the removed records in a separate directory if any
// of them might have been committed. The given reason is shown to the operator. If the disk has no
// room for the records, it returns ErrNoSpace and leaves the log unchanged.
func (l *Log) TruncateAndKeep(offset int64, reason string) error {
	return l.truncateKeepingBelow(offset, reason, func() int64 { return max(l.highWatermark.Load(), l.unconfirmed.Load()) })
}

// TruncateAndKeepAll is like TruncateAndKeep, but also sets aside uncommitted records, which may
// have been acknowledged with acks=1.
func (l *Log) TruncateAndKeepAll(offset int64, reason string) error {
	return l.truncateKeepingBelow(offset, reason, l.end.Load)
}

// truncateKeepingBelow truncates the log, and sets the removed records aside if any of them is
// below limit(). It calls limit with mu held.
func (l *Log) truncateKeepingBelow(offset int64, reason string, limit func() int64) error {
	return l.truncateTo(offset, func(list []*segment) error {
		if max(offset, l.start.Load()) >= limit() {
			return l.truncateAndDrop(list, offset)
		}
		return l.truncateAndKeep(list, offset, reason)
	})
}

// Unconfirmed reports whether some records above the high watermark might already have been
// committed. That is possible after a crash, when the high watermark comes from an outdated
// checkpoint.
func (l *Log) Unconfirmed() bool { return l.unconfirmed.Load() > l.highWatermark.Load() }

// truncateAndKeep truncates the log, and sets the removed records aside. It copies the tail of the
// segment that is cut, and moves the later segments. mu is held.
func (l *Log) truncateAndKeep(list []*segment, offset int64, reason string) error {
	i, position, first := floor(list, offset), int64(0), offset
	if i >= 0 {
		var err error
		if position, first, _, err = list[i].positionOf(offset); err != nil {
			return l.truncationNotBegun(err)
		}
	}
	// If older records are in the remote store, the log keeps its first local segment even if that
	// becomes empty. The segment marks where the remote records end.
	split := position > 0 || i == 0 && l.HasRemotePart()
	// The cut is at the start of list[i], so the whole segment can be moved.
	if !split && i >= 0 {
		offset = max(first, min(offset, l.start.Load()))
		i--
	}
	end := l.next
	// Create the directory for the removed records. If the cut lies inside a segment, copy that
	// segment's tail into it. Both steps are durable before the log changes. So after a crash at
	// any point, each record is in the log, in the new directory, or in both.
	aside := l.newAsideDir()
	err := aside.create(logfile.AsideNote{Reason: reason, LogStartOffset: l.start.Load(), HighWatermark: l.highWatermark.Load()},
		list[i+1:])
	if err == nil && split {
		err = aside.copyFrom(list[i], position, first)
	}
	if err == nil && i+1 < len(list) {
		err = l.markSettingAside()
	}
	if err != nil {
		aside.discard()
		return fmt.Errorf(
			"the truncation of %s waits, because the records from offset %d on may be committed and cannot be set aside; free some space, for example with %s: %w",
			l.dir, first, logfile.RemoveSetAsideCommand, l.writeFailed(err))
	}
	if i < 0 {
		err = l.truncateAll(offset, aside.take)
	} else {
		err = l.truncate(list, i, offset, aside.take)
	}
	// If the truncation failed and the log is still online, the log is unchanged, so discard the
	// set-aside directory. If the log went offline, that directory may hold the only copy of some
	// records, and must stay.
	if err != nil && l.Err() == nil {
		aside.discard()
		return err
	}
	if err == nil {
		l.unmarkSettingAside()
	}
	l.slog.Warn("records set aside before a truncation: they may have been acknowledged, but the leader does not have them",
		"dir", aside.path, "from", first, "to", end, "reason", reason, "remove_with", logfile.RemoveSetAsideCommand)
	return err
}

// asideDir is the directory for the records that one truncation removes.
type asideDir struct {
	l    *Log
	path string
}

func (l *Log) newAsideDir() asideDir {
	return asideDir{l: l, path: logfile.NewRetiredPath(filepath.Dir(l.dir), l.Name(), logfile.StrayDirSuffix)}
}

// create creates the directory for the removed records, and syncs the given segments, which will be
// moved into it.
//
// It first writes the note, a file that says why the records were removed, and only then
// partition.metadata with the topic id. A directory with a topic id but no note would be mistaken
// for a complete log of the partition, and could be put back into use.
func (a asideDir) create(note logfile.AsideNote, whole []*segment) error {
	l := a.l
	for _, s := range whole {
		if _, err := s.trim(); err != nil {
			return err
		}
		if err := logio.SyncFile(l.fs, s.path(logfile.LogSuffix)); err != nil {
			return err
		}
	}
	if err := vfs.MakeDir(l.fs, a.path); err != nil {
		return err
	}
	note.Topic, note.Partition = l.o.Topic, l.o.Partition
	if err := note.Write(l.fs, a.path); err != nil || l.id == [16]byte{} {
		return err
	}
	return logfile.WriteTopicID(l.fs, a.path, l.id)
}

// copyBytes is how much copyFrom reads and writes at a time.
const copyBytes = 1 << 20

// copyFrom durably copies the batches of s from position on into a new segment with the given base
// offset.
func (a asideDir) copyFrom(s *segment, position, base int64) error {
	bytes := s.writtenBytes() - position
	if bytes <= 0 {
		return nil
	}
	// Check the space first, or every retry would briefly fill the disk for the other logs.
	if free, _, err := a.l.fs.FreeBytes(a.path); err == nil && free < bytes {
		return fmt.Errorf("%w: %d bytes are needed", ErrNoSpace, bytes)
	}
	from, err := s.acquire()
	if err != nil {
		return err
	}
	defer from.release()
	to, err := vfs.CreateAtomic(a.l.fs, logfile.SegmentPath(a.path, base, logfile.LogSuffix), vfs.AtomicOptions{})
	if err != nil {
		return err
	}
	defer to.Abort()
	buffer := make([]byte, min(bytes, copyBytes))
	if _, err := io.CopyBuffer(to, io.NewSectionReader(from, position, bytes), buffer); err != nil {
		return err
	}
	// Commit syncs the copy. If that fails because the disk is full, the caller can safely retry:
	// the log is still unchanged, and the next attempt writes a new copy.
	return to.Commit()
}

// take removes segments from the log by moving their .log files into this directory. It moves the
// last segment first, so that a crash of the process leaves no gap in the log.
func (a asideDir) take(list []*segment) error {
	if len(list) == 0 {
		return nil
	}
	list = slices.Clone(list)
	slices.SortFunc(list, func(x, y *segment) int { return cmp.Compare(y.base, x.base) })
	for _, s := range list {
		s.retire()
		if err := a.l.fs.Rename(s.path(logfile.LogSuffix), logfile.SegmentPath(a.path, s.base, logfile.LogSuffix)); err != nil {
			return err
		}
	}
	// Sync the directory into which the files were moved, before the caller syncs the log's
	// directory. In the opposite order, a power failure could leave a file in neither directory.
	if err := a.l.fs.SyncDir(a.path); err != nil {
		return err
	}
	return a.l.dropSegments(list)
}

// discard deletes the directory with the saved records. Call it only while the log still has all of
// them.
func (a asideDir) discard() {
	// RemoveAll fails if no file descriptor is free, but a rename needs none. So fall back to
	// giving the directory the suffix -delete, which makes the next start remove it.
	if a.l.fs.RemoveAll(a.path) != nil {
		name := a.l.Name()
		_ = a.l.fs.Rename(a.path, logfile.NewRetiredPath(filepath.Dir(a.path), name, logfile.DeleteDirSuffix))
	}
}
