package log

import "slices"

// An operator may start a version without tiered storage by mistake. It lets a log start at its first segment, and as a follower at that of
// its leader, and it writes that start into Kafka's files. The records below it are still in the remote tier, so the note wins.
//
// Apache Kafka leaves the same files when it has deleted all remote records. Its stop also removes the lock file, which makes the directory
// foreign. After its crash the start comes out too low. The catalog then decides: see remote_doubt.go.

// mayHaveRunWithoutTiering reports whether such a version may have raised the start since the note was written. base is that of the first
// segment.
func (l *Log) mayHaveRunWithoutTiering(note remoteNote, base int64) bool {
	epochs := l.epochs.entries()
	if !note.confirmed || note.base > base || len(epochs) == 0 {
		return false
	}
	if epochs[0].start < base || epochs[0].start <= note.start {
		return false
	}
	return !l.o.foreign || l.fs.BootID() == "" // on a system without boot ids every directory counts as foreign
}

// undoRaisedStart takes the log start from the note, and the leader epochs that the other version has dropped.
func (l *Log) undoRaisedStart(note remoteNote, base int64) {
	epochs := l.epochs.entries()
	l.start.Store(note.start)
	l.epochs.publish(joinEpochs(before(note.epochs, epochs[0].start), epochs))
	// The note may lack recent epochs, and a missing epoch would hide a follower's divergence. So the local ones are read from the records.
	l.remote.epochsIncomplete = epochs[0].start > base
}

// joinEpochs returns the epochs of earlier records, followed by those of later ones, which must not be empty. If they disagree, the
// later ones count.
func joinEpochs(earlier, later []epochEntry) []epochEntry {
	i := slices.IndexFunc(earlier, func(e epochEntry) bool { return e.epoch >= later[0].epoch })
	switch {
	case i < 0:
		return slices.Concat(earlier, later)
	case earlier[i].epoch == later[0].epoch:
		return slices.Concat(earlier[:i+1], later[1:])
	}
	return slices.Concat(earlier[:i], later)
}
