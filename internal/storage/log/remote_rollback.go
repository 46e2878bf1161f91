package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
)

// An operator may start a release without tiered storage by mistake. Such a release raises the log
// start offset to the first local segment, its own or its leader's, and writes that offset to
// Kafka's checkpoint files. The records below it still exist in the remote store. So the log
// prefers the start offset that it saved in a file of its own (logfile.RemoteNote).
//
// If Apache Kafka has really deleted all remote records, the checkpoint files look the same, but
// are right. That case is recognized by the missing lock file, which Kafka removes at a clean stop
// (Options.Foreign). If Kafka has crashed instead, the start offset comes out too low, until the
// catalog of remote segments corrects it; see remote_doubt.go.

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
	// Foreign means that the directory shows no sign of use by gregor. On a system without boot
	// ids it is always true, and proves nothing.
	return !l.o.Foreign || l.fs.BootID() == ""
}

// undoRaisedStart restores the log start offset and the leader epochs that a release without tiered
// storage has dropped. The note argument has the values that were saved while the log was still
// tiered.
func (l *Log) undoRaisedStart(note logfile.RemoteNote, base int64) {
	epochs := l.epochs.entries()
	l.start.Store(note.Start)
	l.epochs.publish(joinEpochs(before(note.Epochs, epochs[0].Start), epochs))
	// The file gregor-remote-part may lack recent leader epochs, and a missing epoch would hide
	// that a follower has diverged. So recovery must rebuild the local epochs from the records.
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
