package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
)

// By mistake, an operator may start a release that does not support tiered storage. That release
// raises the log start offset to the first local segment of this replica or of its leader, and
// writes the offset to Kafka's checkpoint files. But the older records still exist in the remote
// store. So the log prefers the start offset that it saved in its own file, gregor-remote-part.
//
// The checkpoint files are right, however, if Apache Kafka has run on the directory and has really
// deleted all remote records:
//   - If Kafka stopped cleanly, it removed the directory's lock file. The log notices this
//     (Options.Foreign), and trusts the checkpoint files.
//   - If Kafka crashed, the log opens with a start offset that is too low. The offset is later
//     corrected from __remote_log_metadata; see remote_doubt.go.

// mayHaveRunWithoutTiering reports whether a release without tiered storage may have raised the log
// start offset since the file gregor-remote-part was written. The note argument is that file's
// content, and base is the base offset of the first segment.
func (l *Log) mayHaveRunWithoutTiering(note logfile.RemoteNote, base int64) bool {
	epochs := l.epochs.entries()
	if !note.Confirmed || note.Base > base || len(epochs) == 0 {
		return false
	}
	if epochs[0].Start < base || epochs[0].Start <= note.Start {
		return false
	}
	// l.o.Foreign means that the directory shows no sign of use by gregor, so no gregor release can
	// have raised the log start offset. On a system without boot ids the flag is always set, and
	// proves nothing.
	return !l.o.Foreign || l.fs.BootID() == ""
}

// undoRaisedStart repairs a tiered log after the broker has run a release without tiered storage.
// That release raises the log start offset to the first local segment, and drops the earlier leader
// epochs. undoRaisedStart restores both from the note argument, which was saved before the
// downgrade.
func (l *Log) undoRaisedStart(note logfile.RemoteNote, base int64) {
	epochs := l.epochs.entries()
	l.start.Store(note.Start)
	l.epochs.publish(joinEpochs(before(note.Epochs, epochs[0].Start), epochs))
	// The leader epochs below epochs[0].Start now come from the file gregor-remote-part, which may
	// be outdated. A missing epoch would hide that a follower has diverged. So if there are local
	// records below that offset, recovery must rebuild the epochs from the records.
	l.remote.epochsIncomplete = epochs[0].Start > base
}

// joinEpochs concatenates two lists of leader epochs. later must not be empty, and wins where the
// lists conflict.
func joinEpochs(earlier, later []logfile.EpochStart) []logfile.EpochStart {
	i := slices.IndexFunc(earlier, func(e logfile.EpochStart) bool { return e.Epoch >= later[0].Epoch })
	switch {
	case i < 0:
		return slices.Concat(earlier, later)
	case earlier[i].Epoch == later[0].Epoch:
		return slices.Concat(earlier[:i+1], later[1:])
	}
	return slices.Concat(earlier[:i], later)
}
