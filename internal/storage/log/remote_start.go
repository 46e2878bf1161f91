package log

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// The leader deletes the remote segments below its log start offset, and the followers adopt that
// offset. So a start offset that is too high destroys records, whereas one that is too low only
// exposes deleted records for a while. A log without tiered storage starts at or after its first
// segment, but a tiered log must never draw that conclusion. Only these raise its start offset:
//
//   - DeleteRecordsBefore, SetStartOffset, FollowStart, SettleStart, TruncateFullyAndStartAt and
//     ContinueAfter, to the offset that the caller passes;
//   - retention.ms and retention.bytes, while uploads are disabled and the log has no remote part;
//   - remote.log.delete.on.disable.
//
// A log is opened before its topic's settings are known, and the settings may be wrong after the
// metadata was recovered. So the directory itself records the remote part, in a logfile.RemoteNote.
// Apache Kafka writes no such note. If its files show a start offset below the first segment, that
// offset is used, but the remote part is only suspected, because a crash leaves the same files in a
// log without tiered storage. The topic's settings decide later.

// loadRemotePart finds out whether a log that is being opened may have a remote part. If so, it
// sets the log start and the leader epochs of that part. names are the files in the directory.
func (l *Log) loadRemotePart(list []*segment, names []fs.DirEntry) error {
	noted := hasFile(names, logfile.RemoteNoteFile)
	switch {
	case len(list) == 0 && noted && !l.o.HadRecords: // replaceAll was interrupted
		return l.removeRemoteNote()
	case len(list) == 0:
		return nil
	case !noted:
		l.suspectRemotePart(list[0].base)
		return nil
	}
	path := filepath.Join(l.dir, logfile.RemoteNoteFile)
	b, err := logio.ReadFile(l.fs, path)
	var note logfile.RemoteNote
	if err == nil {
		note, err = logfile.DecodeRemoteNote(path, b)
	}
	if errors.Is(err, ErrCorrupt) {
		l.slog.Warn("ignoring a damaged note on the remote part of a log; the log start comes from the checkpoints", "error", err)
		note = logfile.RemoteNote{Start: l.startInKafkaFiles(), Base: -1, Confirmed: true}
	} else if err != nil {
		return err
	}
	l.remote.noted = b
	l.remote.possible.Store(true)
	l.remote.confirmed.Store(note.Confirmed)
	l.rememberKafkaStart(note)
	l.applyRemoteNote(note, list[0].base)
	return nil
}

// startInKafkaFiles returns the log start offset according to the checkpoint and the leader epochs,
// or 0 if neither exists. After a clean stop both agree, and the lower value is used in case one is
// damaged. After a crash the checkpoint may be stale, so the epochs win: they are trimmed only when
// the start offset rises, and the records below them may already be deleted.
func (l *Log) startInKafkaFiles() int64 {
	epochs := l.epochs.entries()
	switch {
	case len(epochs) == 0:
		return l.o.LogStartOffset
	case !l.o.CleanShutdown, !l.o.StartCheckpointed && l.o.LogStartOffset == 0:
		return epochs[0].Start
	}
	return min(l.o.LogStartOffset, epochs[0].Start)
}

// suspectRemotePart infers from Kafka's files whether a log without a remote note may have a remote
// part. base is the base offset of the first segment.
func (l *Log) suspectRemotePart(base int64) {
	start := l.startInKafkaFiles()
	// If the last clean stop listed the segments, it would also have written a logfile.RemoteNote
	// had any records been only in the remote tier.
	if start >= base || len(l.o.AtStop.Bases) > 0 {
		return
	}
	// Kafka's checkpoint has a start below the first segment only for tiered storage, or after a
	// crash.
	checkpointed := l.o.StartCheckpointed && l.o.LogStartOffset < base
	if !l.o.Tiered && !(checkpointed && (l.o.CleanShutdown || l.o.Foreign)) {
		return
	}
	l.remote.possible.Store(true)
	l.remote.confirmed.Store(l.o.Tiered && checkpointed && l.o.CleanShutdown)
	l.start.Store(start)
}

// trySaveSuspicion writes the first remote note of a log whose remote part was inferred from
// Kafka's files. This process overwrites those files, so the next Open could not repeat the
// inference.
func (l *Log) trySaveSuspicion() error {
	if !l.lacksRemoteNote() {
		return nil
	}
	return l.trySaveRemoteNote()
}

// applyRemoteNote sets the log start offset and the leader epochs of the remote part, from the note
// and Kafka's files. base is the base offset of the first segment.
func (l *Log) applyRemoteNote(note logfile.RemoteNote, base int64) {
	if l.mayHaveRunWithoutTiering(note, base) {
		l.undoRaisedStart(note, base)
		return
	}
	epochs := l.epochs.entries()
	start := note.Start
	switch {
	case len(epochs) == 0:
	case note.Base < base: // Apache Kafka has run since the note was written, or the disk was full
		start = min(max(start, l.startInKafkaFiles()), epochs[0].Start)
	case note.Base > base: // a deletion was interrupted, or Apache Kafka has truncated the log
		start = min(max(start, l.o.LogStartOffset), epochs[0].Start)
	case epochs[0].Start == base:
		// Epochs that begin at the first segment do not prove that the remote records were deleted,
		// so keep the note's start offset. If Apache Kafka did delete them, the catalog shows that,
		// and the leader raises the start offset again.
	default:
		start = max(start, min(l.o.LogStartOffset, epochs[0].Start))
	}
	l.start.Store(start)

	// The note is written before segments are deleted, so after a crash note.Base may be above the
	// first segment's base offset.
	covered := len(epochs) > 0 && epochs[0].Start <= start
	if len(note.Epochs) == 0 || note.Base < base || note.Base > base && covered {
		return
	}
	merged := before(note.Epochs, base)
	for _, e := range epochsFrom(epochs, base) {
		if len(merged) == 0 || e.Epoch > merged[len(merged)-1].Epoch {
			merged = append(merged, e)
		}
	}
	l.epochs.publish(merged)
}

// saveRemoteNote writes the log start offset and the leader epochs to the log's logfile.RemoteNote,
// if records may be only in the remote tier. The caller holds mu or Log.structure, so that the
// directory cannot be renamed.
func (l *Log) saveRemoteNote() error {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if !l.remote.possible.Load() {
		return nil
	}
	return l.writeRemoteNote(l.start.Load(), (*l.segments.Load())[0].base)
}

// trySaveRemoteNote is like saveRemoteNote, but ignores temporary errors such as a full disk. The
// next retention check retries the write. After a crash before that, the old note or
// suspectRemotePart yields a start offset that is at worst too low, which loses no records.
func (l *Log) trySaveRemoteNote() error {
	err := l.saveRemoteNote()
	if logio.Retriable(err) {
		return nil
	}
	return err
}

// refreshRemoteNote rewrites the log's logfile.RemoteNote if its start offset is below the log's,
// which happens after a full disk or a run of Apache Kafka. Otherwise the next Open would assume
// that a release without tiered storage had raised the start offset by mistake, and would lower it
// again. It also saves a new OverruledStart. mu or Log.structure is held, or the log is being
// opened.
func (l *Log) refreshRemoteNote() error {
	l.remote.noting.Lock()
	noted := l.remote.noted
	l.remote.noting.Unlock()
	if noted == nil {
		return nil
	}
	if note, err := logfile.DecodeRemoteNote(logfile.RemoteNoteFile, noted); err == nil &&
		(note.Start < l.start.Load() || note.Overruled < l.OverruledStart()) {
		return l.trySaveRemoteNote()
	}
	return nil
}

// lowerRemoteNote updates the log's logfile.RemoteNote, if there is one, after a truncation, which
// may have lowered the log start offset. mu is held.
func (l *Log) lowerRemoteNote() error {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if l.remote.noted == nil {
		return nil
	}
	return l.writeRemoteNote(l.start.Load(), (*l.segments.Load())[0].base)
}

// writeRemoteNote durably writes the remote note, unless its content is unchanged. remote.noting is
// held.
func (l *Log) writeRemoteNote(start, base int64) error {
	note := logfile.RemoteNote{
		Start:     start,
		Base:      base,
		Confirmed: l.remote.confirmed.Load() && !l.StartInDoubt(),
		Epochs:    l.epochs.entries(),
	}
	note.Overruled = l.OverruledStart()
	b := note.Encode()
	if bytes.Equal(b, l.remote.noted) {
		return nil
	}
	if err := vfs.ReplaceFile(l.fs, filepath.Join(l.dir, logfile.RemoteNoteFile), b, vfs.Synced); err != nil {
		return err
	}
	l.remote.noted = b
	return nil
}

func (l *Log) removeRemoteNote() error {
	if err := logio.RemoveFile(l.fs, filepath.Join(l.dir, logfile.RemoteNoteFile)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// lacksRemoteNote reports whether the log has a remote part but no remote note, for example because
// the disk was full.
func (l *Log) lacksRemoteNote() bool {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	return l.HasRemotePart() && l.remote.noted == nil
}

// tieringChanged applies new tiering settings during SetConfig. It cannot wait for the next
// retention check: tiering may be enabled again by then, and the log would still claim remote
// records that have been deleted.
func (l *Log) tieringChanged(switched bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if switched {
		l.remote.copied.Store(-1)
	}
	if l.usable() == nil {
		// The next retention check retries after a temporary error. A disk error takes the log
		// offline.
		_ = l.writeFailed(l.followTiering(l.config.Load()))
	}
}

// followTiering confirms, keeps or discards the remote part according to the topic's settings. mu
// is held.
func (l *Log) followTiering(cfg *Config) error {
	switch {
	case cfg.provisional:
		return nil
	case cfg.Tiering.Enabled:
		return l.confirmRemotePart()
	case !l.remote.possible.Load() || l.keepsRemotePart(cfg):
		return nil
	}
	return l.giveUpRemotePart()
}

// confirmRemotePart notes that the topic has tiered storage. mu is held.
func (l *Log) confirmRemotePart() error {
	suspected := l.remote.possible.Swap(true)
	if l.remote.confirmed.Swap(true) || !suspected {
		return nil // A new log needs no logfile.RemoteNote until it has a sealed segment.
	}
	// Segments missing before the local start offset were offloaded to the remote tier. Open had
	// assumed that an operator removed them.
	if h, found := l.Hole(); found && h.To <= l.LocalStartOffset() {
		l.hole.Store(nil)
		if err := l.removeHoleFile(); err != nil {
			return err
		}
	}
	return l.saveRemoteNote()
}

// keepsRemotePart reports whether the log must keep its remote part although cfg does not enable
// tiering. Tiering can be disabled only together with remote.log.delete.on.disable. If neither is
// set, the settings were lost or replaced, and nobody has asked to delete the records.
func (l *Log) keepsRemotePart(cfg *Config) bool {
	return !cfg.Tiering.Enabled && !cfg.Tiering.DeleteOnDisable && l.remote.confirmed.Load() && l.HasRemotePart()
}

// giveUpRemotePart raises the log start offset to the first local segment, and removes the remote
// note. mu is held.
func (l *Log) giveUpRemotePart() error {
	base := (*l.segments.Load())[0].base
	if l.moveStart(base) && l.remote.confirmed.Load() {
		l.slog.Info("tiered storage is off; the log now starts with its local records", "log_start", base)
	}
	l.remote.copied.Store(-1)
	// Save the trimmed epochs before removing the note. Epochs that begin below the first segment
	// would make the next Open suspect a remote part or removed segments.
	if err := l.epochs.save(); err != nil {
		return err
	}
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if err := l.removeRemoteNote(); err != nil {
		return err
	}
	l.remote.noted = nil
	l.remote.possible.Store(false)
	l.remote.confirmed.Store(false)
	return nil
}

// describeTieringMismatch describes a conflict in the tiering settings that blocks retention, or
// returns "". It takes no lock.
func (l *Log) describeTieringMismatch() string {
	cfg := l.Config()
	switch {
	case cfg.provisional:
		return ""
	case l.keepsRemotePart(cfg):
		return fmt.Sprintf(
			"the offsets %d to %d are only in the remote tier, but the topic has neither remote.storage.enable nor remote.log.delete.on.disable",
			l.StartOffset(), l.LocalStartOffset()-1)
	case cfg.Tiering.Enabled && !l.o.Tiered:
		return "the topic has remote.storage.enable, but this broker has no tiered storage"
	case cfg.Tiering.Enabled && cfg.CleanupCompact:
		return "the topic has remote.storage.enable, but compacted topics cannot be tiered; set its cleanup.policy to delete"
	}
	return ""
}
