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
// exposes deleted records for a while.
//
// Without tiered storage, the start offset can safely be raised to the first local segment. With
// tiered storage it cannot, because older records may exist only in the remote store. These records
// are called the log's remote part. Only the following raise the start offset of a tiered log:
//
//   - the methods of start.go, SettleStart, TruncateFullyAndStartAt and ContinueAfter, to the
//     offset that the caller passes;
//   - retention.ms and retention.bytes, while uploads are disabled and the log has no remote part;
//   - remote.log.delete.on.disable.
//
// The topic's settings cannot tell Open whether a log has a remote part. They are not known yet,
// and they may be wrong after the metadata was recovered. So the file gregor-remote-part
// (logfile.RemoteNote) in the log's directory records it.
//
// Apache Kafka does not write that file. If Kafka's checkpoints show a start offset below the first
// segment, that offset is used. It does not prove that there is a remote part, because a crash can
// leave the same state without tiered storage. The topic's settings decide later.

// loadRemotePart finds out whether the oldest records of a log that is being opened may be only in
// tiered storage. If so, it restores the log start offset and the leader epochs of those records.
// The names argument lists the files in the log's directory.
func (l *Log) loadRemotePart(list []*segment, names []fs.DirEntry) error {
	noted := hasFile(names, logfile.RemoteNoteFile)
	switch {
	// The directory has a gregor-remote-part file, but no segments. The log was being emptied to
	// restart at another offset, and a crash came before the new segment was created.
	case len(list) == 0 && noted && !l.o.HadRecords:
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

// startInKafkaFiles returns the log start offset according to log-start-offset-checkpoint and
// leader-epoch-checkpoint, or 0 if neither has an entry.
//
// After a clean shutdown the files should agree. The lower value is used, in case one is damaged.
//
// After a crash, log-start-offset-checkpoint may be stale, so the start of the first leader epoch
// is used. That value is not too high, because old epochs are trimmed only when the log start
// offset rises.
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

// suspectRemotePart infers from Kafka's checkpoint files whether the log's oldest records may be
// only in tiered storage. It is used if the file gregor-remote-part, which normally says so, is
// missing. base is the base offset of the first local segment.
func (l *Log) suspectRemotePart(base int64) {
	start := l.startInKafkaFiles()
	// This log has no gregor-remote-part file, which gregor writes when some records are only in
	// tiered storage. If gregor last closed the log cleanly (AtStop.Bases is set), the missing file
	// proves that all records are local.
	if start >= base || len(l.o.AtStop.Bases) > 0 {
		return
	}
	// The checkpointed log start offset can be below the first local segment for two reasons:
	// tiered storage, or a crash. If this broker has no tiered storage, assume a crash, unless the
	// shutdown was clean or the directory comes from Apache Kafka.
	checkpointed := l.o.StartCheckpointed && l.o.LogStartOffset < base
	if !l.o.Tiered && !(checkpointed && (l.o.CleanShutdown || l.o.Foreign)) {
		return
	}
	l.remote.possible.Store(true)
	l.remote.confirmed.Store(l.o.Tiered && checkpointed && l.o.CleanShutdown)
	l.start.Store(start)
}

// trySaveSuspicion creates the file gregor-remote-part if Kafka's checkpoint files suggest that
// some records are only in tiered storage. The broker will overwrite those checkpoints, so without
// the file the next Open would not know of these records.
func (l *Log) trySaveSuspicion() error {
	if !l.lacksRemoteNote() {
		return nil
	}
	return l.trySaveRemoteNote()
}

// applyRemoteNote restores the log start offset, and the leader epochs of the records that are only
// in tiered storage. It combines note, the content of the file gregor-remote-part, with Kafka's
// checkpoint files. base is the base offset of the first local segment.
func (l *Log) applyRemoteNote(note logfile.RemoteNote, base int64) {
	if l.mayHaveRunWithoutTiering(note, base) {
		l.undoRaisedStart(note, base)
		return
	}
	epochs := l.epochs.entries()
	start := note.Start
	switch {
	case len(epochs) == 0:
	// Local segments were deleted without an update of gregor-remote-part. Either Apache Kafka
	// deleted them, or the disk was too full for the update.
	case note.Base < base:
		start = min(max(start, l.startInKafkaFiles()), epochs[0].Start)
	// The local segments begin earlier than gregor-remote-part says. Either a deletion of segments
	// was interrupted, or Apache Kafka has truncated the log.
	case note.Base > base:
		start = min(max(start, l.o.LogStartOffset), epochs[0].Start)
	case epochs[0].Start == base:
		// The leader epoch history begins at the first local segment. That does not prove that the
		// older records were deleted from tiered storage, so keep the start offset from
		// gregor-remote-part. If Apache Kafka did delete them, the leader will see that in the
		// remote segment metadata, and will raise the start offset then.
	default:
		start = max(start, min(l.o.LogStartOffset, epochs[0].Start))
	}
	l.start.Store(start)

	// The file gregor-remote-part (note) lists the leader epochs of the records below note.Base.
	// Use them unless one of these applies:
	//   - note.Base is below the first local segment, so the list is incomplete.
	//   - note.Base is above the first local segment, and the log's own epochs already reach back
	//     to the start offset. This happens after a crash, because the file is updated before local
	//     segments are deleted.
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

// saveRemoteNote writes the log start offset and the leader epochs to the file gregor-remote-part.
// It does nothing if the log is known to have all its records locally. The caller holds mu or
// Log.structure, so that the directory cannot be renamed.
func (l *Log) saveRemoteNote() error {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if !l.remote.possible.Load() {
		return nil
	}
	return l.writeRemoteNote(l.start.Load(), (*l.segments.Load())[0].base)
}

// trySaveRemoteNote updates the file gregor-remote-part, but ignores temporary errors such as a
// full disk. The next retention check retries the write. If the broker crashes before that, the log
// is at worst reopened with a start offset that is too low, which loses no records.
func (l *Log) trySaveRemoteNote() error {
	err := l.saveRemoteNote()
	if logio.Retriable(err) {
		return nil
	}
	return err
}

// refreshRemoteNote rewrites the file gregor-remote-part if the offsets in it are too low. That can
// happen if the disk was full, or if Apache Kafka has run on this directory. Open trusts this file
// more than Kafka's checkpoints, so an outdated file would lower the log start offset after a
// restart.
//
// mu or Log.structure is held, or the log is being opened.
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

// lowerRemoteNote writes the current log start offset to the file gregor-remote-part, if that file
// exists. It is called after a truncation, which may have lowered the offset. mu is held.
func (l *Log) lowerRemoteNote() error {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if l.remote.noted == nil {
		return nil
	}
	return l.writeRemoteNote(l.start.Load(), (*l.segments.Load())[0].base)
}

// writeRemoteNote durably writes the file gregor-remote-part, unless its content is unchanged. The
// caller holds l.remote.noting.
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

// lacksRemoteNote reports whether some records are only in tiered storage, but the file
// gregor-remote-part, which records that, has not been written. A full disk can cause this.
func (l *Log) lacksRemoteNote() bool {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	return l.HasRemotePart() && l.remote.noted == nil
}

// tieringChanged applies new tiered storage settings immediately, during SetConfig. The next
// retention check would be too late, because tiering could be switched off and on again before it.
// The log would then not notice that its remote records have been deleted.
func (l *Log) tieringChanged(switched bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if switched {
		l.remote.copied.Store(-1)
	}
	if l.usable() == nil {
		// The error can be dropped. If it is temporary, the next retention check applies the
		// settings again. If it is a disk error, writeFailed takes the log offline.
		_ = l.writeFailed(l.followTiering(l.config.Load()))
	}
}

// followTiering decides from the topic's settings whether the records that are only in tiered
// storage still belong to the log. If they do not, the log start offset moves up to the first local
// segment. mu is held.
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

// confirmRemotePart records that the topic's settings enable tiered storage, so that older records
// may exist only in the remote store. mu is held.
func (l *Log) confirmRemotePart() error {
	suspected := l.remote.possible.Swap(true)
	if l.remote.confirmed.Swap(true) || !suspected {
		// A new log does not need the file gregor-remote-part until its first segment has rolled.
		return nil
	}
	// When the log was opened, its oldest segments may have been missing, and been recorded as
	// removed by an operator (l.hole). Now the topic is known to use tiered storage, so the
	// segments were in fact moved to the remote store. Forget the supposed removal.
	if h, found := l.Hole(); found && h.To <= l.LocalStartOffset() {
		l.hole.Store(nil)
		if err := l.removeHoleFile(); err != nil {
			return err
		}
	}
	return l.saveRemoteNote()
}

// keepsRemotePart reports whether the log must keep its records in tiered storage, although cfg
// does not set remote.storage.enable. An operator who turns that setting off must also set
// remote.log.delete.on.disable. So if neither is set, the settings were lost or replaced, and
// nobody has asked to delete the records.
func (l *Log) keepsRemotePart(cfg *Config) bool {
	return !cfg.Tiering.Enabled && !cfg.Tiering.DeleteOnDisable && l.remote.confirmed.Load() && l.HasRemotePart()
}

// giveUpRemotePart drops the records that are only in tiered storage from the log. It raises the
// log start offset to the first local segment, and removes the file gregor-remote-part. mu is held.
func (l *Log) giveUpRemotePart() error {
	base := (*l.segments.Load())[0].base
	if l.moveStart(base) && l.remote.confirmed.Load() {
		l.slog.Info("tiered storage is off; the log now starts with its local records", "log_start", base)
	}
	l.remote.copied.Store(-1)
	// Save the trimmed leader epochs before removing the file gregor-remote-part. If the next Open
	// found epochs that begin below the first segment, it would assume that older segments are in
	// tiered storage, or were removed by an operator.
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
