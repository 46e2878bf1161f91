package log

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/storage/log/logfile"
)

// remotePart is what a log knows of its records in the remote tier.
type remotePart struct {
	copied atomic.Int64 // see SetCopied; changed with mu held
	due    atomic.Int64 // see DueEnd

	// possible says that the log may start below its first segment, now or later. confirmed says that this is more than a suspicion.
	// Both are changed with mu held. See remote_start.go.
	possible  atomic.Bool
	confirmed atomic.Bool

	doubted   atomic.Bool  // see StartInDoubt
	overruled atomic.Int64 // see OverruledStart

	noting sync.Mutex // guards noted and its file; taken after mu
	noted  []byte     // the content of the note; nil if there is no file

	epochsIncomplete bool // while the log is opened: the leader epochs of the local records must be rebuilt
}

// HasRemotePart reports whether the log has records that are only in the remote tier.
func (l *Log) HasRemotePart() bool {
	return l.remote.possible.Load() && l.StartOffset() < l.LocalStartOffset()
}

// LocalStartOffset is the first offset that may be read from the local segments. The records from StartOffset up to it are only
// in the remote tier.
func (l *Log) LocalStartOffset() int64 {
	base := (*l.segments.Load())[0].base
	return max(base, l.start.Load())
}

// Epochs returns the leader epochs from the log start on, ascending. The last one may have no records yet.
func (l *Log) Epochs() []logfile.EpochStart { return slices.Clone(l.epochs.entries()) }

// LocalAborted returns the aborted transactions that have records from from to below end, and whose markers are in local segments.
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

// SetCopied says that every local record below end is in the remote tier, and that the last of them has a leader epoch. Local
// retention deletes only below end, and only in DeleteSeen. The offset is kept in memory only.
//
// The caller has compared the remote segments with the epochs of this log, but a truncation may have come in between. So the call
// is ignored unless the record before end is committed and has that epoch: two logs that have the same epoch at an offset are the
// same up to there. A later truncation lowers the offset.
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
		// A follower gets its note here, see noteBeforeCopy. Later it is written again only for a new epoch. An error has taken the log offline.
		_ = l.writeFailed(l.trySaveRemoteNote())
	}
}

// Copied is the offset below which every local record is known to be in the remote tier; -1 if nothing is known.
func (l *Log) Copied() int64 { return l.remote.copied.Load() }
