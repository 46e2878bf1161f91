package log

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/storage/log/logfile"
)

// remotePart is a log's state for tiered storage.
type remotePart struct {
	// copied is the offset below which all local records are known to be uploaded, or -1. Log.mu
	// guards changes.
	copied atomic.Int64
	due    atomic.Int64 // due is the offset below which local retention wants to delete.

	// possible is true if the log may start below its first segment, now or later. confirmed is
	// true if the topic is known to have had tiered storage, and not merely suspected. Log.mu
	// guards changes of both. See remote_start.go.
	possible  atomic.Bool
	confirmed atomic.Bool

	doubted   atomic.Bool  // doubted is true if the start offset may be too high; see StartInDoubt.
	overruled atomic.Int64 // overruled is the start offset in Kafka's files; see OverruledStart.

	noting sync.Mutex // noting guards noted and the remote note's file. It is taken after Log.mu.
	noted  []byte     // noted is the content of the remote note, or nil if there is none.

	epochsIncomplete bool // epochsIncomplete tells recover to rebuild the epochs of the local records.
}

// HasRemotePart reports whether the log has records that are only in the remote tier.
func (l *Log) HasRemotePart() bool {
	return l.remote.possible.Load() && l.StartOffset() < l.LocalStartOffset()
}

// LocalStartOffset returns the first offset that may be read from the local segments. The records
// from StartOffset up to it are only in the remote tier.
func (l *Log) LocalStartOffset() int64 {
	base := (*l.segments.Load())[0].base
	return max(base, l.start.Load())
}

// Epochs returns the leader epochs from the log start on, ascending. The last one may have no
// records yet.
func (l *Log) Epochs() []logfile.EpochStart { return slices.Clone(l.epochs.entries()) }

// LocalAborted returns the aborted transactions that overlap the offsets [from, end), and whose
// markers are in local segments.
func (l *Log) LocalAborted(from, end int64) ([]logfile.AbortedTxn, error) {
	for {
		seen := l.revision()
		txns, err := l.abortedIn(*l.segments.Load(), from, end, true)
		if err == nil || !errors.Is(err, errGone) && !l.rewrittenSince(seen) {
			return txns, l.writeFailed(err)
		}
		if err := l.checkUsable(); err != nil {
			return nil, err
		}
	}
}

// SetCopied records, in memory only, that all local records below end are in the remote tier.
// lastEpoch is the leader epoch of the last uploaded record. Local retention never deletes above
// end.
//
// The caller has compared the remote segments with this log's epochs, but the log may have been
// truncated since. So the call is ignored unless the record before end is committed and has the
// epoch lastEpoch: two logs with the same epoch at an offset are identical up to that offset. A
// later truncation lowers the recorded offset.
func (l *Log) SetCopied(end int64, lastEpoch int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end > l.highWatermark.Load() {
		return
	}
	if end > l.start.Load() && (lastEpoch < 0 || l.epochs.forOffset(end-1) != lastEpoch) {
		return
	}
	if l.remote.copied.Swap(end) < end && end > l.start.Load() && l.usable() == nil {
		// The leader writes its logfile.RemoteNote before an upload. A follower uploads nothing, so
		// it writes the note here. The file is rewritten only if its content changes. writeFailed
		// takes the log offline after a disk error.
		_ = l.writeFailed(l.trySaveRemoteNote())
	}
}

// Copied returns the offset below which every local record is known to be in the remote tier; -1 if
// nothing is known.
func (l *Log) Copied() int64 { return l.remote.copied.Load() }
