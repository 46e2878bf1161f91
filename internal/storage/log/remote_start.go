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

// The leader deletes the remote segments below its log start, and the followers take that start over. So a start that is too high
// destroys records, while one that is too low only shows deleted records for a while. A log without tiered storage starts at its
// first segment or later; a log with it must never conclude that from its files. Only these raise its start:
//
//   - DeleteRecordsBefore, SetStartOffset, FollowStart, SettleStart, TruncateFullyAndStartAt and ContinueAfter, to the offset that the caller names;
//   - retention.ms and retention.bytes, while copying is disabled and the log has no remote part;
//   - remote.log.delete.on.disable.
//
// A log is opened before its topic's settings are known, and these may be wrong after a recovery of the metadata. So the directory
// has a note, see remoteNote. Apache Kafka writes none. There a start below the first segment in its files is taken as it is, but
// is not confirmed: a crash leaves the same in a log without tiered storage. The topic's settings then decide.

// loadRemotePart finds out whether a log that is being opened may have a remote part. If so, it sets the log start and the leader
// epochs of that part. names are the files in the directory.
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

// startInKafkaFiles returns the log start by the checkpoint and the leader epochs; 0 without both. After a stop they agree, and the
// lower one counts in case one is damaged. After a crash the checkpoint is older: the epochs lose their first entries only when the
// start rises, and the records below them may be gone for good.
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

// suspectRemotePart is loadRemotePart for a directory without a note. base is that of the first segment.
func (l *Log) suspectRemotePart(base int64) {
	start := l.startInKafkaFiles()
	if start >= base || len(l.o.AtStop.Bases) > 0 { // a stop that lists the segments leaves a note too
		return
	}
	// Kafka's checkpoint has a start below the first segment only for tiered storage, or after a crash.
	checkpointed := l.o.StartCheckpointed && l.o.LogStartOffset < base
	if !l.o.Tiered && !(checkpointed && (l.o.CleanShutdown || l.o.Foreign)) {
		return
	}
	l.remote.possible.Store(true)
	l.remote.confirmed.Store(l.o.Tiered && checkpointed && l.o.CleanShutdown)
	l.start.Store(start)
}

// trySaveSuspicion writes the first note of a log that was opened with a remote part. This process rewrites Kafka's files, so the next
// start could not draw the same conclusion from them.
func (l *Log) trySaveSuspicion() error {
	if !l.lacksRemoteNote() {
		return nil
	}
	return l.trySaveRemoteNote()
}

// applyRemoteNote sets the log start, and the leader epochs below base, which is that of the first segment.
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
		// Epochs that begin with the first segment prove no deletion. If Apache Kafka has deleted all remote segments, the catalog
		// says so, and the leader raises the start again.
	default: // Kafka's two files have no checksums, so a higher start than the note's needs both
		start = max(start, min(l.o.LogStartOffset, epochs[0].Start))
	}
	l.start.Store(start)

	// The note is written before segments are deleted, so after a crash its base may be higher.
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

// saveRemoteNote brings the note up to date, if the log needs one. mu or structure is held, so the directory stays where it is.
func (l *Log) saveRemoteNote() error {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if !l.remote.possible.Load() {
		return nil
	}
	return l.writeRemoteNote(l.start.Load(), (*l.segments.Load())[0].base)
}

// trySaveRemoteNote is saveRemoteNote for work that must go on while the disk is full. The next check of the retention writes the
// note then. Until that, the old note or suspectRemotePart gives a start that is not higher.
func (l *Log) trySaveRemoteNote() error {
	err := l.saveRemoteNote()
	if logio.Retriable(err) {
		return nil
	}
	return err
}

// refreshRemoteNote writes a note again whose start is below the log's, because the disk was full or Apache Kafka has run. The next
// start would take that for the work of a version without tiered storage, and undo the deletion. It also saves an overruled start.
// mu or structure is held, or the log is being opened.
func (l *Log) refreshRemoteNote() error {
	l.remote.noting.Lock()
	noted := l.remote.noted
	l.remote.noting.Unlock()
	if noted == nil {
		return nil
	}
	if note, err := logfile.DecodeRemoteNote(logfile.RemoteNoteFile, noted); err == nil && (note.Start < l.start.Load() || note.Overruled < l.OverruledStart()) {
		return l.trySaveRemoteNote()
	}
	return nil
}

// lowerRemoteNote updates an existing note after a truncation, which may have lowered the log start. mu is held.
func (l *Log) lowerRemoteNote() error {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	if l.remote.noted == nil {
		return nil
	}
	return l.writeRemoteNote(l.start.Load(), (*l.segments.Load())[0].base)
}

// writeRemoteNote writes the note unless the file has that content. noting is held.
func (l *Log) writeRemoteNote(start, base int64) error {
	note := logfile.RemoteNote{Start: start, Base: base, Confirmed: l.remote.confirmed.Load() && !l.StartInDoubt(), Epochs: l.epochs.entries()}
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

// lacksRemoteNote reports whether the log has a remote part of which its directory says nothing, because the disk was full.
func (l *Log) lacksRemoteNote() bool {
	l.remote.noting.Lock()
	defer l.remote.noting.Unlock()
	return l.HasRemotePart() && l.remote.noted == nil
}

// tieringChanged is the part of SetConfig for a log that has or had tiered storage. It does not wait for the next check of the
// retention, because tiered storage may be on again by then, and the remote records gone.
func (l *Log) tieringChanged(switched bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if switched {
		l.remote.copied.Store(-1)
	}
	if l.usable() == nil {
		// After a temporary error the next check of the retention tries again. Any other takes the log offline.
		_ = l.writeFailed(l.followTiering(l.config.Load()))
	}
}

// followTiering does what the topic's settings say about the remote part. mu is held.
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
		return nil // a new log needs no note until it has a sealed segment
	}
	// What looked like removed segments is the remote part.
	if h, found := l.Hole(); found && h.To <= l.LocalStartOffset() {
		l.hole.Store(nil)
		if err := l.removeHoleFile(); err != nil {
			return err
		}
	}
	return l.saveRemoteNote()
}

// keepsRemotePart reports whether the log has a remote part about which the settings say nothing. Tiered storage can only be
// switched off together with remote.log.delete.on.disable, so the settings were lost or replaced.
func (l *Log) keepsRemotePart(cfg *Config) bool {
	return !cfg.Tiering.Enabled && !cfg.Tiering.DeleteOnDisable && l.remote.confirmed.Load() && l.HasRemotePart()
}

// giveUpRemotePart makes the log one without tiered storage. mu is held.
func (l *Log) giveUpRemotePart() error {
	base := (*l.segments.Load())[0].base
	if l.moveStart(base) && l.remote.confirmed.Load() {
		l.slog.Info("tiered storage is off; the log now starts with its local records", "log_start", base)
	}
	l.remote.copied.Store(-1)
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

// describeTieringMismatch says why retention leaves a log alone; "" if it does not. It takes no lock.
func (l *Log) describeTieringMismatch() string {
	cfg := l.Config()
	switch {
	case cfg.provisional:
		return ""
	case l.keepsRemotePart(cfg):
		return fmt.Sprintf("the offsets %d to %d are only in the remote tier, but the topic has neither remote.storage.enable nor remote.log.delete.on.disable",
			l.StartOffset(), l.LocalStartOffset()-1)
	case cfg.Tiering.Enabled && !l.o.Tiered:
		return "the topic has remote.storage.enable, but this broker has no tiered storage"
	case cfg.Tiering.Enabled && cfg.CleanupCompact:
		return "the topic has remote.storage.enable, but compacted topics cannot be tiered; set its cleanup.policy to delete"
	}
	return ""
}
