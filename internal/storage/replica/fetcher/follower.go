package fetcher

import (
	"errors"
	"math"
	"time"

	"gregor/internal/protocol/ident"
)

// Follower is a local replica that follows one leader, for one leader epoch. A fetcher sends the
// requests to the leader, and the Follower applies the responses to its log. Once the replica's
// role has changed, the methods must change nothing, and must fail with an error of the class
// [RoleEnded]. Followers are compared with ==.
type Follower interface {
	// Assignment returns which partition is followed, and from which leader. The result never
	// changes.
	Assignment() Assignment
	// IsCurrent reports whether the replica still follows this leader in this leader epoch.
	IsCurrent() bool
	// IsTiered reports whether the log has tiered storage enabled, or still has remote records.
	IsTiered() bool
	// SyncsAppends reports whether AppendFetched may wait for an fsync, given that patience.
	SyncsAppends(Patience) bool

	// Position returns where the next fetch begins, or ErrMustWait if the log must be settled
	// first.
	Position() (Position, error)
	// FetchDelay returns how long to wait before a fetch from offset, or 0 to fetch now. leaderHW
	// is the high watermark in the leader's last response, or UnknownHighWatermark.
	FetchDelay(offset, leaderHW int64) time.Duration
	// AppendFetched appends records, if there are any, and adopts the leader's high watermark and
	// log start offset. It returns ErrMustWait if that needs more patience.
	AppendFetched(Fetched, Patience) error

	// InBackground runs work on a worker of the replica's disk, and then calls done. It first
	// settles the log: it flushes the records that wait for that, and removes those that cannot be
	// compared with the leader's. The next three methods may be called only from work.
	InBackground(work func() error, done func(error))
	// TruncateDiverged truncates the log after the leader has reported a diverging epoch and its
	// end offset.
	TruncateDiverged(epoch int32, endOffset int64) error
	// TruncateToLeaderEnd truncates the log if it is longer than the leader's log.
	TruncateToLeaderEnd(leaderEnd int64) error
	// RestartAtLeaderStart empties the log and restarts it at leaderStart, if the log ends below
	// that offset.
	RestartAtLeaderStart(leaderStart int64) error

	// SkipsCopiedRecords reports whether the follower should skip the records that are in the
	// remote store, even if the leader still has them on disk (KIP-1023). It can be true only if
	// the follower's log is empty.
	SkipsCopiedRecords(at Position) bool
	// StartAfterTier makes the follower skip records that are in the remote store: its local log
	// continues at the end of the given remote segment. It works in the background, and then calls
	// done.
	StartAfterTier(at TierStart, done func(error))
}

// Fetched is the leader's answer for one partition.
type Fetched struct {
	Records                 []byte
	HighWatermark, LogStart int64
}

// Patience says for which syncs an append may wait.
type Patience int8

const (
	// WaitForNothing lets the flush of flush.messages run in the background. The follower calls
	// [Pool.Flushed] when it has ended.
	WaitForNothing Patience = iota
	// WaitForFlush waits for the flush that flush.messages asks for.
	WaitForFlush
	// WaitForAll also allows an append to fill a hole, or to cut or restart the log first.
	WaitForAll
)

// ErrMustWait means that a call needs syncs, and must be left to [Follower.InBackground].
var ErrMustWait = errors.New("the follower must wait for the disk")

// UnknownHighWatermark stands for the leader's high watermark until the leader has answered a
// fetch.
const UnknownHighWatermark = math.MaxInt64

// Assignment names a partition and the leader to fetch it from.
type Assignment struct {
	ID                  ident.TopicIDPartition
	Name                ident.TopicPartition
	Leader, LeaderEpoch int32
}

// Position is the state of a follower's log that a Fetch request reports to the leader.
type Position struct {
	Offset    int64      // Offset is the fetch offset, which normally is the log end offset.
	LastEpoch int32      // LastEpoch is the leader epoch of the record before Offset.
	Start     int64      // Start is the log start offset.
	Dir       ident.UUID // Dir is the id of the log directory.

	// Next is the offset at which the next append continues. It is above Offset while records wait
	// for their flush, because a fetch offset confirms the records below it.
	Next int64
	// Steps is set if the leader must not send ahead, but answer each position once. An example is
	// a follower that fetches the records of missing segments. Offset is then the first missing
	// offset.
	Steps bool
}

// TierStart describes where a follower resumes fetching when it skips the records that are in the
// remote store.
type TierStart struct {
	LogStart int64 // LogStart is the leader's log start offset.
	// Offset is the first offset to fetch from the leader. The record before it is in the remote
	// store.
	Offset  int64
	Epoch   int32 // Epoch is the leader epoch of the record at Offset-1.
	Skipped int64 // Skipped is the number of offsets below Offset that the leader still has on disk.
}

// ErrorClass determines how a fetcher reacts to the failure of one partition.
type ErrorClass int8

// The classes of errors.
const (
	Other      ErrorClass = iota // The fetcher logs the error, and retries with backoff.
	Transient                    // The fetcher retries with backoff, and logs the error only if it persists.
	DiskFull                     // The fetcher retries with backoff, and does not log the error.
	DiskHung                     // The fetcher silently retries after replica.fetch.backoff.ms.
	DirOffline                   // The fetcher logs the error, and stops fetching the partition.
	RoleEnded                    // The fetcher silently stops fetching the partition.
)
