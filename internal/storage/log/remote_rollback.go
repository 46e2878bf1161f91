package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
)

// An operator may start a release without tiered storage by mistake. Such a release raises the log
// start offset to the first local segment, its own or its leader's, and writes that offset to
// Kafka's checkpoint files. The records below it still exist in the remote tier, so the remote note
// overrules these files.
//
// Apache Kafka leaves the same files after it has really deleted all remote records. But its clean
// stop also removes the lock file, which sets Options.Foreign and tells the cases apart. If Kafka
// has crashed, the start offset comes out too low, and the catalog of remote segments corrects it;
// see remote_doubt.go.

// mayHaveRunWithoutTiering reports whether a release without tiered storage may have raised the log
// start offset since the note was written. base is the base offset of the first segment.
func (l *Log) mayHaveRunWithoutTiering(note logfile.RemoteNote, base int64) bool {
	epochs := l.epochs.entries()
	if !note.Confirmed || note.Base > base || len(epochs) == 0 {
		return false
	}
	if epochs[0].Start < base || epochs[0].Start <= note.Start {
		return false
	}
	return !l.o.Foreign || l.fs.BootID() == "" // Without boot ids, Foreign is always true, and proves nothing.
}

// undoRaisedStart restores, from the note, the log start offset and the leader epochs that a
// release without tiered storage has dropped.
func (l *Log) undoRaisedStart(note logfile.RemoteNote, base int64) {
	epochs := l.epochs.entries()
	l.start.Store(note.Start)
	l.epochs.publish(joinEpochs(before(note.Epochs, epochs[0].Start), epochs))
	// The note may lack recent epochs, and a missing epoch would hide a follower's divergence. So
	// recover must rebuild the local epochs from the records.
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
