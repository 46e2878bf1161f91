package log

import (
	"context"
	"io"
	"time"

	"gregor/internal/storage/log/logfile"
)

// Tiering holds the settings of a topic for tiered storage. The zero value is a topic without it.
type Tiering struct {
	Enabled         bool // remote.storage.enable
	CopyDisabled    bool // remote.log.copy.disable: the remote records stay, and no more are copied
	DeleteOnDisable bool // remote.log.delete.on.disable: disabling tiering deletes the remote records

	LocalRetentionMs    int64 // local.retention.ms, with -2 resolved to retention.ms; -1 is no limit
	LocalRetentionBytes int64 // local.retention.bytes, with -2 resolved to retention.bytes; -1 is no limit
	CopyLagMs           int64 // remote.copy.lag.ms; -1 means LocalRetentionMs
	CopyLagBytes        int64 // remote.copy.lag.bytes; -1 means LocalRetentionBytes
}

// SealedSegment describes a segment that is no longer appended to.
type SealedSegment struct {
	Base         int64
	End          int64 // the base of the next segment
	Size         int64
	MaxTimestamp int64 // the largest record timestamp, or else the file's modification time
}

// SegmentIndexes holds the auxiliary files that are uploaded with a segment, each in Kafka's
// format.
type SegmentIndexes struct {
	Offsets      []byte
	Times        []byte
	Transactions []byte // nil if no transaction was aborted in the segment
	Producers    []byte // the producer state snapshot at the end of the segment
	Epochs       []byte // leader-epoch-checkpoint, from the start of the log to the end of the segment
}

// SegmentCopy is a sealed segment that has been opened for upload to the remote store.
type SegmentCopy struct {
	SealedSegment
	Indexes SegmentIndexes
	// Epochs are the leader epochs of the segment's records. The first epoch starts at Base, or at
	// the log start offset if that is higher.
	Epochs []logfile.EpochStart
	// Committed lists the producers with a transaction that is still open at the end of the
	// segment, and is known to have been committed later.
	Committed []int64
	// LaterEpochs are the log's leader epochs that start after this segment, in ascending order.
	LaterEpochs []int32
	// Records reads the content of the segment file. It fails if a batch is damaged, or if the log
	// is truncated during the read. The caller must close it.
	Records io.ReadCloser
}

// RemoteState describes the part of a log that only the remote tier has. A replica needs it to
// start its local log where that part ends.
type RemoteState struct {
	Start     int64                // the log start
	End       int64                // the offset after the last remote record, where the local records begin
	Epochs    []logfile.EpochStart // Epochs are the leader epochs of the records below End.
	Producers []byte               // the producer snapshot at End
	// Committed lists the producers with a transaction that is still open at the offset End, and is
	// known to have been committed later.
	Committed []int64

	// LacksBelow is 0 if the remote tier has all of the replica's local records. Otherwise it is
	// the offset after the last local record that is missing from the tier. Dropping the local
	// records below this offset may lose data.
	LacksBelow int64
}

// TierWait describes a partition leader that is waiting for its local log to be compared with the
// remote store. The leader serves no requests until then.
type TierWait struct {
	Epoch int32
	Since time.Time
	Sole  bool // the partition has no other replica
	// Restore is set if the topic is being restored from the remote store, and the remote records
	// are not yet part of this log. They begin at RestoreStart or later.
	Restore      bool
	RestoreStart int64
}

// Resumption tells a partition leader how to adjust its local log after the log has been compared
// with the remote store. The zero value leaves the log unchanged.
type Resumption struct {
	// After, if not nil, tells the leader to empty its local log, and to restart it at the end of
	// the remote records.
	After *RemoteState
	// KeepFrom applies when the local log is emptied (After != nil). The records from this offset
	// on are then saved outside the log instead of deleted.
	KeepFrom int64

	// The transactions that began below this offset have ended, even if the log lacks their
	// markers.
	DecidedBelow int64
	// Committed lists the producers whose transactions began below DecidedBelow, and are known to
	// have been committed.
	Committed []int64

	// Uncompared is true if the leader has given up waiting, and continues without comparing its
	// log with the remote tier.
	Uncompared bool
}

// RemoteRead is a request for records that are only in the remote store.
type RemoteRead struct {
	Offset     int64
	Limit      int64 // Limit is the exclusive upper bound of the returned offsets.
	MaxBytes   int
	AtLeastOne bool // a first batch larger than MaxBytes is returned whole
	Committed  bool // read_committed: also return the aborted transactions
	// Spanning also returns the aborted transactions that have no record in the returned batches,
	// but began before them and end in or after them.
	Spanning bool
}

// RemoteRecords is the answer to a RemoteRead.
type RemoteRecords struct {
	Slice   Slice // Slice must be closed by the caller.
	Aborted []logfile.AbortedTxn
	Pending Pending // Pending is set, and Slice is empty, while the records are being downloaded.
}

// Pending represents a download of remote records. The download continues whether or not anybody
// waits for it.
type Pending interface {
	// Notify calls ready once, on a new goroutine, when the read should be retried. stop cancels
	// the notification, and reports whether it prevented the call.
	Notify(ready func()) (stop func() bool)
}

// Await waits until a remote read should be retried, or until ctx ends. It returns ctx.Err().
func Await(ctx context.Context, pending Pending) error {
	ready := make(chan struct{})
	stop := pending.Notify(func() { close(ready) })
	select {
	case <-ready:
	case <-ctx.Done():
		stop()
	}
	return ctx.Err()
}
