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
	DeleteOnDisable bool // remote.log.delete.on.disable: without Enabled, the remote records are given up

	LocalRetentionMs    int64 // local.retention.ms, or retention.ms if that is -2; -1 is no limit
	LocalRetentionBytes int64 // local.retention.bytes, or retention.bytes if that is -2; -1 is no limit
	CopyLagMs           int64 // remote.copy.lag.ms, as the topic has it
	CopyLagBytes        int64 // remote.copy.lag.bytes, as the topic has it
}

// SealedSegment describes a segment that takes no more records.
type SealedSegment struct {
	Base         int64
	End          int64 // the base of the next segment
	Size         int64
	MaxTimestamp int64 // the time of the file if no record has a timestamp
}

// SegmentIndexes are the files that belong to the records of a segment, each in Kafka's format.
type SegmentIndexes struct {
	Offsets      []byte
	Times        []byte
	Transactions []byte // nil if no transaction was aborted in the segment
	Producers    []byte // the snapshot at the end of the segment
	Epochs       []byte // leader-epoch-checkpoint, from the start of the log to the end of the segment
}

// SegmentCopy is a sealed segment that is open for copying.
type SegmentCopy struct {
	SealedSegment
	Indexes SegmentIndexes
	Epochs  []logfile.EpochStart // of the records in the segment; the first one starts at Base, or at the log start if that is higher
	// Committed has the producers whose transactions are open at End, and are known to have been committed later.
	Committed []int64
	// LaterEpochs are the leader epochs that the log has begun at End or later, ascending.
	LaterEpochs []int32
	// Records yields the Size bytes of the segment. It checks each batch, and fails rather than yield a damaged one, or one that
	// a truncation has replaced. The caller closes it.
	Records io.ReadCloser
}

// RemoteState is what a replica needs to continue after records that only the remote tier has.
type RemoteState struct {
	Start     int64                // the log start
	End       int64                // the offset after the last remote record, where the local records begin
	Epochs    []logfile.EpochStart // of the records below End
	Producers []byte               // the producer snapshot at End
	Committed []int64              // the producers whose transactions are open at End, and are known to have been committed later

	// LacksBelow is for the replica that drops its records: the remote tier lacks the one before this offset, and has all of its later
	// ones. It is 0 if the remote tier lacks none.
	LacksBelow int64
}

// TierWait describes a leader that serves no requests until its log has been compared with the remote
// tier.
type TierWait struct {
	Epoch int32
	Since time.Time
	Sole  bool // the partition has no other replica
	// Restore is set if the topic was restored from the remote tier, and this log has not adopted
	// the remote records yet. The records begin at RestoreStart or later.
	Restore      bool
	RestoreStart int64
}

// Resumption says how a leader goes on whose log was compared with the remote tier. The zero value leaves the log as it is.
type Resumption struct {
	After    *RemoteState // not nil: it replaces the log
	KeepFrom int64        // the replaced records from this offset on are set aside

	DecidedBelow int64   // the transactions that began below this offset have ended, even if the log lacks their markers
	Committed    []int64 // the producers that are known to have committed those

	Uncompared bool // the leader has given the remote tier up
}

// RemoteRead asks for records below the local start of a log.
type RemoteRead struct {
	Offset     int64
	Limit      int64 // no batch at or above it is returned
	MaxBytes   int
	AtLeastOne bool // a first batch larger than MaxBytes is returned whole
	Committed  bool // the aborted transactions are wanted too
}

// RemoteRecords is the answer to a RemoteRead.
type RemoteRecords struct {
	Slice   Slice // the caller closes it
	Aborted []logfile.AbortedTxn
	Pending Pending // not nil: the records are on their way, and Slice is empty
}

// Pending stands for remote records that are not at hand yet. Their download goes on whether or not somebody waits.
type Pending interface {
	// Notify calls ready once, on a goroutine of its own, when the read is worth repeating. stop cancels that, and reports whether
	// it came in time.
	Notify(ready func()) (stop func() bool)
}

// Await waits until a remote read is worth repeating. The error is that of ctx.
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
