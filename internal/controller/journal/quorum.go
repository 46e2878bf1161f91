package journal

import (
	"context"
	"errors"
	"net"
	"strconv"
)

var (
	// ErrPositionOutOfRange is returned by a read after the end of a snapshot.
	ErrPositionOutOfRange = errors.New("position is after the end of the snapshot")
	// ErrSnapshotNotFound is returned by a read of a snapshot that does not exist, or no longer
	// does.
	ErrSnapshotNotFound = errors.New("no such snapshot")
	// ErrOffsetOutOfRange is returned by a read after the end of the log.
	ErrOffsetOutOfRange = errors.New("offset is not in the metadata log")

	// ErrChangePending is returned if the previous change of the voters is not committed yet.
	ErrChangePending = errors.New("another change of the voters is not committed yet")
	// ErrDuplicateVoter is returned if the node to add is already a voter.
	ErrDuplicateVoter = errors.New("the node is already a voter")
	// ErrVoterNotFound is returned if the node to remove or update is not a voter.
	ErrVoterNotFound = errors.New("the node is not a voter")
	// ErrLastVoter is returned for an attempt to remove the only voter.
	ErrLastVoter = errors.New("the quorum would have no voter left")
	// ErrNotCaughtUp is returned if the node to add is too far behind.
	ErrNotCaughtUp = errors.New("the node has not caught up with the metadata log")
	// ErrInvalidVoter is returned for a voter without a directory id or an endpoint, and for a
	// change that depends on a voter that the leader cannot reach or identify.
	ErrInvalidVoter = errors.New("invalid voter")
)

// DirectoryID identifies the directory of a voter's log; zero means unknown. A node with a new disk
// has a new id and is a different voter (KIP-853).
type DirectoryID = [16]byte

// Endpoint is the address of a voter's controller listener.
type Endpoint struct {
	Name, Host string
	Port       uint16
}

// Addr returns host:port as package net expects it.
func (e Endpoint) Addr() string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// Voter is a node that votes in the quorum.
type Voter struct {
	ID int32
	// DirectoryID is zero if kraft.version is 0, in which case ID alone identifies the voter.
	DirectoryID DirectoryID
	Endpoints   []Endpoint
}

// Endpoint returns the voter's endpoint for the named listener. It falls back to the first
// endpoint, because nodes may use different names for the same listener. ok is false if the voter
// has no endpoints.
func (v Voter) Endpoint(listener string) (e Endpoint, ok bool) {
	for _, e := range v.Endpoints {
		if e.Name == listener {
			return e, true
		}
	}
	if len(v.Endpoints) == 0 {
		return Endpoint{}, false
	}
	return v.Endpoints[0], true
}

// Addr is like Endpoint, but returns host:port, or "" if the voter has no endpoints.
func (v Voter) Addr(listener string) string {
	e, ok := v.Endpoint(listener)
	if !ok {
		return ""
	}
	return e.Addr()
}

// VoterChange is one change of the voters. Exactly one of Add, Remove, Update and Upgrade must be
// set.
type VoterChange struct {
	Add    *Voter
	Remove *VoterKey
	// Update replaces the endpoints of the voter that has the same id and directory id.
	Update *Voter
	// Upgrade raises kraft.version to 1, which stores the configured voters in the log. Add and
	// Remove imply Upgrade.
	Upgrade bool
	// AckWhenWritten makes the leader respond to an Add as soon as it has written the change,
	// without waiting for the commit (KIP-1186). An Apache Kafka controller that adds itself stops
	// fetching until it gets the response. The commit may need that controller's next fetch, so
	// waiting could deadlock.
	AckWhenWritten bool
}

// VoterKey identifies a voter.
type VoterKey struct {
	ID          int32
	DirectoryID DirectoryID
}

// ReplicaState is the progress of one node's copy of the log, as known to the leader (KIP-595,
// KIP-836).
type ReplicaState struct {
	ID             int32
	DirectoryID    DirectoryID
	LogEndOffset   int64 // LogEndOffset is -1 if it is unknown.
	LastFetchMs    int64 // LastFetchMs is when the node last fetched, or -1.
	LastCaughtUpMs int64 // LastCaughtUpMs is when the node last had the whole log, or -1.
}

// QuorumState describes the quorum. Only the leader knows the progress of other nodes.
type QuorumState struct {
	Leader        int32 // Leader is -1 if no leader is known.
	Epoch         int32
	HighWatermark int64
	KRaftVersion  int16 // KRaftVersion is 1 if the voters are stored in the log.
	Voters        []ReplicaState
	Observers     []ReplicaState
}

// FetchPosition is the position of a reader in the log.
type FetchPosition struct {
	// Offset is the next offset to read.
	Offset int64
	// LastEpoch is the epoch of the reader's last record, or 0 if Offset is 0. The value -1 skips
	// the check for a diverging log.
	LastEpoch int32
}

// LogRead is the answer to a reader of the log: batches, or the reason why there are none.
type LogRead struct {
	// Records contains whole batches as they are stored. The first batch may exceed the requested
	// size. Other readers may share the bytes, so the caller must not modify them.
	Records       []byte
	HighWatermark int64
	StartOffset   int64
	// Diverging is set if the reader's log differs from this log. The reader must truncate its log
	// to this position.
	Diverging *EpochEnd
	// Snapshot is set if the requested offset is no longer served from the log. The reader must
	// load this snapshot first.
	Snapshot *SnapshotID
}

// EpochEnd is the end of an epoch in the log.
type EpochEnd struct {
	Epoch  int32
	Offset int64 // Offset is the offset after the epoch's last record.
}

// SnapshotID identifies a snapshot by its end offset and the epoch of its last record.
type SnapshotID struct {
	End   int64
	Epoch int32
}

// Quorum contains the operations with which a voter serves requests of other nodes. All methods are
// safe for concurrent use. Only ChangeVoters and WaitCommitted wait for other nodes.
type Quorum interface {
	// Describe returns the voters, the leader and the progress of all nodes.
	Describe() QuorumState
	// Voters returns the newest voter set in the log, even if it is not committed.
	Voters() []Voter
	// ReadLog reads committed batches for an observer. The caller must check whether this node is
	// the leader.
	ReadLog(from FetchPosition, maxBytes int) (LogRead, error)
	// ReadSnapshot reads a part of a snapshot file and returns the size of the file.
	ReadSnapshot(id SnapshotID, position int64, maxBytes int) (data []byte, sizeBytes int64, err error)
	// WaitCommitted waits until the high watermark is above an offset, the leader or epoch has
	// changed, or ctx has ended.
	WaitCommitted(ctx context.Context, above int64) error
	// ObserverFetched records that an observer has fetched at offset, and therefore has all earlier
	// records.
	ObserverFetched(id int32, dir DirectoryID, offset, nowMs int64)
	// ChangeVoters changes the voter set, and returns when the change is committed. It returns
	// ErrNotLeader if this node is not the leader. A leader that is asked to remove itself starts a
	// leadership transfer and also returns ErrNotLeader, so that the caller retries at the new
	// leader.
	ChangeVoters(ctx context.Context, change VoterChange) error
}
