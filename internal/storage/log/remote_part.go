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
	// due is the offset below which records have exceeded the local retention limits.
	due atomic.Int64

	// The possible flag is true if the topic may be using tiered storage, or may have used it. The
	// log start offset can then be below the first local segment. The confirmed flag is true if the
	// topic is known to use or to have used tiered storage.
	//
	// Log.mu guards changes of both flags. See remote_start.go.
	possible  atomic.Bool
	confirmed atomic.Bool

	// doubted is true if the log start offset may be too high, so that the remote tier may still
	// have live records below it.
	doubted atomic.Bool
	// Both Kafka's checkpoint files and the file gregor-remote-part store a log start offset. If
	// Open has preferred a lower offset from gregor-remote-part, this field keeps the higher one
	// from the checkpoint files. See OverruledStart.
	overruled atomic.Int64

	// This mutex guards the file gregor-remote-part and its cached content in the next field. It is
	// taken after Log.mu.
	noting sync.Mutex
	// noted is the content of the file gregor-remote-part, or nil if there is no such file.
	noted []byte

	// epochsIncomplete is true if log recovery must rebuild the leader epochs from the local
	// records.
	epochsIncomplete bool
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

// SetCopied records, in memory only, that all local records below the given end offset are in the
// remote tier. Local retention deletes only such records. lastEpoch is the leader epoch of the last
// uploaded record.
//
// The log may have been truncated since the caller compared it with the remote segments. So the
// call is ignored unless the record at offset end-1 is committed and has the epoch lastEpoch. That
// check is enough, because two logs with the same epoch at an offset are identical up to there. A
// later truncation lowers the recorded offset.
func (l *Log) SetCopied(end int64, lastEpoch int32) {
	if l.setCopied(end, lastEpoch) {
		// A leader updates the file gregor-remote-part before an upload, but a follower uploads
		// nothing, and so does it here. After a disk error, writeFailed takes the log offline.
		_ = l.writeFailed(l.noteBeforeCopy())
	}
}

// setCopied is the part of SetCopied that needs mu. It reports whether more of the log's records
// are known to be in the remote tier than before.
func (l *Log) setCopied(end int64, lastEpoch int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end > l.highWatermark.Load() {
		return false
	}
	if end > l.start.Load() && (lastEpoch < 0 || l.epochs.forOffset(end-1) != lastEpoch) {
		return false
	}
	return l.remote.copied.Swap(end) < end && end > l.start.Load() && l.usable() == nil
}

// Copied returns the offset below which every local record is known to be in the remote tier; -1 if
// nothing is known.
func (l *Log) Copied() int64 { return l.remote.copied.Load() }
