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

// A follower removes what its leader does not have. If those records were committed, the leader is an empty or an older copy,
// and this replica may have the last one. So the truncation keeps them, as segment files in a directory that is set aside.
//
// The records below the high watermark are committed. After a stop that was not clean, the high watermark comes from a
// checkpoint that may be seconds old, so all records that the start found may be committed: they are unconfirmed, until the
// high watermark passes them. A follower that can prove from the metadata that they were never committed uses TruncateTo instead.

// TruncateAndKeep is TruncateTo, but sets aside what it removes if any of that may be committed. reason is for the operator.
// If the disk has no space for that, the error is ErrNoSpace, and the log stays as it is.
func (l *Log) TruncateAndKeep(offset int64, reason string) error {
	return l.truncateKeepingBelow(offset, reason, func() int64 { return max(l.highWatermark.Load(), l.unconfirmed.Load()) })
}

// TruncateAndKeepAll is TruncateAndKeep, but also sets aside records that were acknowledged only with acks=1.
func (l *Log) TruncateAndKeepAll(offset int64, reason string) error {
	return l.truncateKeepingBelow(offset, reason, l.end.Load)
}

// truncateKeepingBelow sets aside what it removes if any of that is below a limit, which it asks for with mu held.
func (l *Log) truncateKeepingBelow(offset int64, reason string, limit func() int64) error {
	return l.truncateTo(offset, func(list []*segment) error {
		if max(offset, l.start.Load()) >= limit() {
			return l.truncateAndDrop(list, offset)
		}
		return l.truncateAndKeep(list, offset, reason)
	})
}

// Unconfirmed reports whether the log has records above its high watermark that may be committed all the same.
func (l *Log) Unconfirmed() bool { return l.unconfirmed.Load() > l.highWatermark.Load() }

// truncateAndKeep copies the removed part of the segment that stays, and renames the segments that go. mu is held.
func (l *Log) truncateAndKeep(list []*segment, offset int64, reason string) error {
	i, position, first := floor(list, offset), int64(0), offset
	if i >= 0 {
		var err error
		if position, first, _, err = list[i].positionOf(offset); err != nil {
			return l.truncationNotBegun(err)
		}
	}
	// The first segment of a log with a remote part stays, even if it is empty: the log ends there.
	split := position > 0 || i == 0 && l.HasRemotePart()
	if !split && i >= 0 { // the whole segment goes
		offset = max(first, min(offset, l.start.Load()))
		i--
	}
	end := l.next
	aside := l.newAsideDir()
	err := aside.create(logfile.AsideNote{Reason: reason, LogStartOffset: l.start.Load(), HighWatermark: l.highWatermark.Load()}, list[i+1:])
	if err == nil && split {
		err = aside.copyFrom(list[i], position, first)
	}
	if err == nil && i+1 < len(list) {
		err = l.markSettingAside()
	}
	if err != nil {
		aside.discard()
		return fmt.Errorf("the truncation of %s waits, because the records from offset %d on may be committed and cannot be set aside; free some space, for example with %s: %w",
			l.dir, first, logfile.RemoveSetAsideCommand, l.writeFailed(err))
	}
	if i < 0 {
		err = l.truncateAll(offset, aside.take)
	} else {
		err = l.truncate(list, i, offset, aside.take)
	}
	if err != nil && l.Err() == nil { // the log is unchanged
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

// create makes the directory, and syncs the segments that take will move into it. The note is on disk before the topic id, so
// that a part of a log is never taken for a stray log that can come back.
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
	return vfs.ReplaceFile(l.fs, filepath.Join(a.path, logfile.PartitionMetadataFile), logfile.EncodePartitionMetadata(l.id), vfs.Synced)
}

// copyBytes is how much copyFrom reads and writes at a time.
const copyBytes = 1 << 20

// copyFrom copies the batches of a segment from a position on, as a segment with a base offset.
func (a asideDir) copyFrom(s *segment, position, base int64) error {
	bytes := s.writtenBytes() - position
	if bytes <= 0 {
		return nil
	}
	// Otherwise each try would fill the disk for the other logs.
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
	return to.Commit()
}

// take is dropSegments, but moves the records here. The last segment goes first, so that a crash leaves no hole in the log. The
// new names are on disk before the caller syncs the removal of the old ones.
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
	if err := a.l.fs.SyncDir(a.path); err != nil {
		return err
	}
	return a.l.dropSegments(list)
}

// discard removes the directory while the log still has all its records.
func (a asideDir) discard() {
	if a.l.fs.RemoveAll(a.path) != nil { // without a free descriptor
		name := a.l.Name()
		_ = a.l.fs.Rename(a.path, logfile.NewRetiredPath(filepath.Dir(a.path), name, logfile.DeleteDirSuffix)) // for the next start
	}
}
