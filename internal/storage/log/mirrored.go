package log

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"gregor/internal/base/jsonfile"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// A mirrored log has batches of another cluster's producers. Both clusters count producer ids from
// 0, so a producer of this cluster may have the same id and sequence number as a mirrored batch.
// Its batch would be taken for a retry, acknowledged, and not written.
//
// So the log forgets its producers where its leader epochs reach the one in which the topic was
// opened. Every replica must do that, and every replay too. A start replays before it has the
// metadata, so the epoch is in a file, which is durable before any record of that epoch is written.

// MirrorNote is what a log must remember of its topic's mirror, in logfile.MirrorNoteFile.
type MirrorNote struct {
	// OpenEpoch is the leader epoch from which the log has the records of this cluster's clients.
	// It is 0 if the topic was never opened.
	OpenEpoch int32 `json:"openEpoch"`
	// ReversedEpoch is the first leader epoch after the latest reverse that the log has obeyed, or
	// 0. The log only stores it. Its replica cannot otherwise tell whose offsets an empty log has
	// passed.
	ReversedEpoch int32 `json:"reversedEpoch,omitempty"`
	// EmptiedEpoch is the same for the latest reverse for which the log has begun to set all its
	// records aside. While it is above ReversedEpoch, that work is not finished.
	EmptiedEpoch int32 `json:"emptiedEpoch,omitempty"`
}

// mirrorNoteFile is the content of logfile.MirrorNoteFile.
type mirrorNoteFile struct {
	Version int `json:"version"`
	MirrorNote
}

const mirrorNoteVersion = 1

// mirrorState is the note of a log. Log.mu guards changes; readers need no lock.
type mirrorState struct {
	note  atomic.Pointer[MirrorNote] // nil unless the topic is or was mirrored
	saved MirrorNote                 // the content of the file
}

// MirrorNote returns the highest epochs that NoteMirror has been given.
func (l *Log) MirrorNote() MirrorNote {
	if note := l.mirror.note.Load(); note != nil {
		return *note
	}
	return MirrorNote{}
}

func (l *Log) openEpoch() int32 { return l.MirrorNote().OpenEpoch }

// NoteMirror raises the epochs of the log's note, and makes them durable. If that fails, the next
// call or the next append tries again. The open epoch must be noted before its first batch is
// appended.
func (l *Log) NoteMirror(note MirrorNote) error {
	if note == (MirrorNote{}) {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	old := l.MirrorNote()
	l.mirror.note.Store(&MirrorNote{
		OpenEpoch:     max(old.OpenEpoch, note.OpenEpoch),
		ReversedEpoch: max(old.ReversedEpoch, note.ReversedEpoch),
		EmptiedEpoch:  max(old.EmptiedEpoch, note.EmptiedEpoch),
	})
	return l.writeFailed(l.saveMirrorNote())
}

// saveMirrorNote writes logfile.MirrorNoteFile, unless it is up to date. mu is held.
func (l *Log) saveMirrorNote() error {
	note := l.MirrorNote()
	if l.mirror.saved == note {
		return nil
	}
	err := jsonfile.Write(l.fs, filepath.Join(l.dir, logfile.MirrorNoteFile), mirrorNoteFile{mirrorNoteVersion, note})
	if err == nil {
		l.mirror.saved = note
	}
	return err
}

// loadMirrorNote reads logfile.MirrorNoteFile, if the log has one.
func (l *Log) loadMirrorNote(names []fs.DirEntry) error {
	if !hasFile(names, logfile.MirrorNoteFile) {
		return nil
	}
	path := filepath.Join(l.dir, logfile.MirrorNoteFile)
	text, err := logio.ReadFile(l.fs, path)
	if err != nil {
		return err
	}
	var content mirrorNoteFile
	if err := jsonfile.Decode(text, mirrorNoteVersion, &content); err != nil {
		l.slog.Warn("ignoring a damaged file of a mirrored log; it is written again from the metadata", "file", path, "error", err)
		return nil
	}
	l.mirror.note.Store(&content.MirrorNote)
	l.mirror.saved = content.MirrorNote
	return nil
}

// enterEpochOf prepares the producer state for batches that are about to be written. They must not
// cross the open epoch. mu is held.
func (l *Log) enterEpochOf(records []byte) error {
	l.producers.EnterEpoch(record.Batch(records).LeaderEpoch(), l.openEpoch())
	return l.saveMirrorNote()
}

// crossesOpenEpoch reports whether the open epoch begins after the batch first, and at or before
// the batch b.
func (l *Log) crossesOpenEpoch(first, b record.Batch) bool {
	open := l.openEpoch()
	return open > 0 && first.LeaderEpoch() < open && b.LeaderEpoch() >= open
}

// noteRestored tells a producer state that was restored from the snapshot at offset which leader
// epoch it has reached. If the records before the offset are deleted, the epoch is unknown, and
// counts as one before the open epoch. Then the log forgets producers that have no records left,
// which is safe, instead of keeping those of the source.
func (l *Log) noteRestored(ps *producer.Table, offset int64) {
	ps.EnterEpoch(l.epochs.forOffset(offset-1), 0)
}

// stateReplayer is like replayer, but for a caller that needs the state of the producers, and not
// the aborted transactions.
func (l *Log) stateReplayer(ps *producer.Table, s *segment) func(record.Batch, *record.Scanner, int64, int64) error {
	replay := replayer(ps, s, ignoreAborted)
	return func(b record.Batch, w *record.Scanner, pos, limit int64) error {
		ps.EnterEpoch(b.LeaderEpoch(), l.openEpoch())
		return replay(b, w, pos, limit)
	}
}

// CompactedTo returns the offset below which this replica has compacted the log, or -1.
func (l *Log) CompactedTo() int64 { return l.compactedTo.Load() }

// BatchAt returns the local batch that contains offset, or nil if there is none.
func (l *Log) BatchAt(offset int64) (record.Batch, error) {
	if offset < l.LocalStartOffset() || offset < l.StartOffset() || offset >= l.EndOffset() {
		return nil, nil
	}
	s, err := l.Read(offset, l.EndOffset(), 1, true)
	if err != nil || s.Len() == 0 {
		return nil, err
	}
	defer s.Close()
	bytes, err := s.Bytes()
	if err != nil {
		return nil, err
	}
	b, _, err := record.Next(bytes)
	if err != nil {
		return nil, fmt.Errorf("%s at offset %d: %w", l.dir, offset, err)
	}
	if b.BaseOffset() > offset {
		return nil, nil
	}
	return b, nil
}
