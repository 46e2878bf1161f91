package log

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// ContinueAfter deletes all local records, and restarts the log at state.End, after the records in
// the remote tier.
//   - The log start offset becomes state.Start.
//   - The local log start offset, the high watermark and the log end offset become state.End.
//
// If the log may contain committed records that the remote tier lacks, call TruncateAndKeep first.
//
// state.Producers may be nil if Start equals End. For an invalid state, ContinueAfter returns
// ErrCorrupt and changes nothing.
func (l *Log) ContinueAfter(state RemoteState) error {
	epochs, producers, err := state.decode(l.o.Dir)
	if err != nil {
		return err
	}
	l.structure.Lock()
	defer l.structure.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.replaceAll(state, epochs, producers, l.dropSegments)
}

// RemoteState returns the leader epochs and the producer state as of the base offset of the first
// local segment. Another log can pass the result to ContinueAfter, and then copy this log's local
// records. The result's Start is at most that base offset.
func (l *Log) RemoteState() (RemoteState, error) {
	l.structure.Lock() // Keep retention from deleting the first segment and its snapshot.
	defer l.structure.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return RemoteState{}, err
	}
	base := (*l.segments.Load())[0].base
	ps, _, err := l.producersAtOrBefore(base, base, l.snapshots)
	if err != nil && !errors.Is(err, errRemoteProducersLost) {
		return RemoteState{}, l.writeFailed(err)
	}
	return RemoteState{
		Start:     min(l.start.Load(), base),
		End:       base,
		Epochs:    slices.Clone(before(l.epochs.entries(), base)),
		Producers: logfile.EncodeSnapshot(ps.Snapshot()),
	}, nil
}

// decode validates the state. It returns the leader epochs that cover the offsets from state.Start
// to state.End, and the entries of the producer snapshot.
func (state RemoteState) decode(dir string) ([]logfile.EpochStart, []logfile.SnapshotEntry, error) {
	name := fmt.Sprintf("the remote state for %s at offset %d", dir, state.End)
	if state.Start < 0 || state.Start > state.End {
		return nil, nil, logio.Corruptf(name, "the log cannot start at %d", state.Start)
	}
	var epochs []logfile.EpochStart
	for i, e := range state.Epochs {
		if e.Epoch < 0 || e.Start < 0 || i > 0 && (e.Epoch <= epochs[i-1].Epoch || e.Start < epochs[i-1].Start) {
			return nil, nil, logio.Corruptf(name, "the leader epochs %v do not ascend", state.Epochs)
		}
		epochs = append(epochs, e)
	}
	if state.Start == state.End && state.Producers == nil {
		return nil, nil, nil
	}
	producers, err := logfile.DecodeSnapshot(name, state.Producers)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range producers {
		if p.LastOffset >= state.End || p.TxnFirstOffset >= state.End {
			return nil, nil, logio.Corruptf(name, "the producer snapshot is of a later offset: %v", p)
		}
	}
	return before(epochsFrom(epochs, state.Start), state.End), producers, nil
}

// replaceAll removes all segments by passing them to drop, and creates an empty segment at
// state.End. mu is held.
//
// A crash at any of the following steps leaves a valid log, whose start offset is at most max(old
// start offset, state.Start). A higher start offset would lose data, because a leader deletes the
// remote records below it.
//
//  1. The recovery point becomes 0, so that a directory without segments does not count as a lost
//     log.
//  2. The segments are removed from last to first, so a crash leaves a prefix of the log. If no
//     segment is left, Open creates an empty log at the old start offset, and discards the files of
//     step 3.
//  3. The leader epochs, the producer snapshot and the file with the log start offset are written
//     and synced.
//  4. The new segment is created. This is the commit point: the log now ends at state.End, and the
//     state for that offset is already durable.
func (l *Log) replaceAll(
	state RemoteState, epochs []logfile.EpochStart, producers []logfile.SnapshotEntry, drop func([]*segment) error,
) error {
	if err := l.lowerPoint(0); err != nil {
		return l.truncationNotBegun(err)
	}
	l.lowerEnd(min(l.start.Load(), state.Start))
	err := l.removeAll(drop)
	if err == nil {
		err = l.storeRemoteState(state, epochs)
	}
	if err != nil {
		return l.truncateFailed(err)
	}
	cfg := l.config.Load()
	s, err := createSegment(l.fs, l.o.Files, l.dir, state.End, cfg, l.now())
	if err != nil {
		return l.truncateFailed(err)
	}
	l.start.Store(state.Start)
	l.setSegments([]*segment{s})
	l.producers.Restore(producers, math.MinInt64)
	l.noteRestored(&l.producers, state.End)
	l.publishTxns()
	l.next = state.End
	l.truncations++
	l.end.Store(state.End)
	l.highWatermark.Store(state.End)
	err = l.syncNames()
	l.flush.reset(state.End)
	return l.truncateFailed(err)
}

// removeAll removes all producer snapshots and segments. Like a truncation, it removes the newest
// segments first, so that a crash leaves a prefix of the log. mu is held.
func (l *Log) removeAll(drop func([]*segment) error) error {
	list := *l.segments.Load()
	first := list[0].base
	if err := l.removeSnapshots(func(offset int64) bool { return offset > first }); err != nil {
		return err
	}
	// Segments are removed by renaming their files, and a power failure may undo any of the renames
	// that are not synced. Recovery detects a gap between segments, but only if no snapshot hides
	// it, and cannot detect that the first segment is missing. So the snapshots go first, then the
	// later segments, and the first segment only after the others are durably gone.
	groups := [][]*segment{list}
	if len(list) > 1 {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
		later := slices.Clone(list[1:])
		slices.Reverse(later)
		groups = [][]*segment{later, list[:1]}
	}
	for _, group := range groups {
		if err := drop(group); err != nil {
			return err
		}
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	return l.removeSnapshots(func(int64) bool { return true })
}

// storeRemoteState durably writes the files that describe the records below state.End, which only
// the remote store has: the leader epochs, the producer snapshot, and the file with the log start
// offset. mu is held.
func (l *Log) storeRemoteState(state RemoteState, epochs []logfile.EpochStart) error {
	if err := l.epochs.store(epochs); err != nil {
		return err
	}
	if state.Producers != nil {
		err := vfs.ReplaceFile(l.fs, logfile.SegmentPath(l.dir, state.End, logfile.SnapshotSuffix), state.Producers, vfs.Synced)
		if err != nil {
			return err
		}
		l.addSnapshot(state.End)
	}
	l.remote.overruled.Store(0)
	// l.remote.doubted means that the log start offset could be too high. state.Start replaces that
	// offset, so clear the flag.
	//
	// Keep the flag if the log is merely being truncated to its old start offset or below. That
	// gives no new information about where the remote records start.
	if state.End > min(state.Start, l.start.Load()) {
		l.remote.doubted.Store(false)
	}
	if state.Start < state.End {
		l.remote.possible.Store(true)
		l.remote.confirmed.Store(true)
	}
	if l.remote.possible.Load() {
		l.remote.noting.Lock()
		defer l.remote.noting.Unlock()
		if err := l.writeRemoteNote(state.Start, state.End); err != nil {
			return err
		}
	}
	return l.syncNames()
}

// Before returns the state as it was at a lower offset, which must not be below Start. It is needed
// when an unclean election has discarded the last records of a remote segment.
//
// A producer snapshot has only the last batch of each producer. If that batch was discarded, the
// producer's earlier state is unknown, so the producer is dropped as if it had expired. The
// exception is a producer whose open transaction began before the offset. It is kept, because the
// transaction still limits the last stable offset.
func (state RemoteState) Before(offset int64) (RemoteState, error) {
	producers, err := logfile.DecodeSnapshot("the producer snapshot of a remote segment", state.Producers)
	if err != nil {
		return RemoteState{}, err
	}
	var kept []logfile.SnapshotEntry
	for _, p := range producers {
		switch {
		case p.LastOffset < offset && p.TxnFirstOffset < offset:
			kept = append(kept, p)
		case p.TxnFirstOffset >= 0 && p.TxnFirstOffset < offset:
			p.LastOffset = -1
			p.LastSequence = -1
			p.OffsetDelta = 0
			kept = append(kept, p)
		}
	}
	state.End = offset
	state.Epochs = slices.DeleteFunc(slices.Clone(state.Epochs), func(e logfile.EpochStart) bool { return e.Start >= offset })
	state.Producers = logfile.EncodeSnapshot(kept)
	return state, nil
}
