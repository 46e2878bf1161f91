package log

import (
	"slices"

	"gregor/internal/storage/log/logfile"
)

// An operator may start a version without tiered storage by mistake. It lets a log start at its first segment, and as a follower at that of
// its leader, and it writes that start into Kafka's files. The records below it are still in the remote tier, so the note wins.
//
// Apache Kafka leaves the same files when it has deleted all remote records. Its stop also removes the lock file, which makes the directory
// foreign. After its crash the start comes out too low. The catalog then decides: see remote_doubt.go.

// mayHaveRunWithoutTiering reports whether such a version may have raised the start since the note was written. base is that of the first
// segment.
func (l *Log) mayHaveRunWithoutTiering(note logfile.RemoteNote, base int64) bool {
	epochs := l.epochs.entries()
	if !note.Confirmed || note.Base > base || len(epochs) == 0 {
		return false
	}
	if epochs[0].Start < base || epochs[0].Start <= note.Start {
		return false
	}
	return !l.o.Foreign || l.fs.BootID() == "" // on a system without boot ids every directory counts as foreign
}

// undoRaisedStart takes the log start from the note, and the leader epochs that the other version has dropped.
func (l *Log) undoRaisedStart(note logfile.RemoteNote, base int64) {
	epochs := l.epochs.entries()
	l.start.Store(note.Start)
	l.epochs.publish(joinEpochs(before(note.Epochs, epochs[0].Start), epochs))
	// The note may lack recent epochs, and a missing epoch would hide a follower's divergence. So the local ones are read from the records.
	l.remote.epochsIncomplete = epochs[0].Start > base
}

// joinEpochs returns the epochs of earlier records, followed by those of later ones, which must not be empty. If they disagree, the
// later ones count.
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
