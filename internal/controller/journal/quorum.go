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
	// ErrSnapshotNotFound is returned by a read of a snapshot that does not exist, or no longer does.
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
	// ErrInvalidVoter is returned for a voter without a directory id or an endpoint.
	ErrInvalidVoter = errors.New("invalid voter")
)

// DirectoryID identifies the directory of a voter's log; zero means unknown. A node with a new disk has a new id and
// is a different voter (KIP-853).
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
	ID          int32
	DirectoryID DirectoryID // zero if kraft.version is 0; then only ID identifies a voter
	Endpoints   []Endpoint
}

// Endpoint returns the endpoint of a listener. If the voter has none of that name, it returns the first one: the nodes of a
// cluster may call the same listener by different names. ok is false if the voter has no endpoint.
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

// Addr returns host:port of the Endpoint of a listener; "" if there is none.
func (v Voter) Addr(listener string) string {
	e, ok := v.Endpoint(listener)
	if !ok {
		return ""
	}
	return e.Addr()
}

// VoterChange is one change of the voters. Exactly one of Add, Remove, Update and Upgrade must be set.
type VoterChange struct {
	Add    *Voter
	Remove *VoterKey
	Update *Voter // new endpoints of the voter with the same id and directory id
	// Upgrade stores the configured voters in the log from now on (kraft.version 1). Add and Remove include that.
	Upgrade bool
	// AckWhenWritten says that the voter of Add does not fetch until it has the answer, as a controller of Apache Kafka that adds itself
	// (KIP-1186). So the leader waits neither for its next fetch nor for the commit, which may need that voter.
	AckWhenWritten bool
}

// VoterKey identifies a voter.
type VoterKey struct {
	ID          int32
	DirectoryID DirectoryID
}

// ReplicaState is the progress of one node's copy of the log, as known to the leader (KIP-595, KIP-836).
type ReplicaState struct {
	ID             int32
	DirectoryID    DirectoryID
	LogEndOffset   int64 // -1 if unknown
	LastFetchMs    int64 // time of its last fetch; -1: never
	LastCaughtUpMs int64 // time when it last had the whole log; -1: never
}

// QuorumState describes the quorum. Only the leader knows the progress of other nodes.
type QuorumState struct {
	Leader        int32 // -1 if unknown
	Epoch         int32
	HighWatermark int64
	KRaftVersion  int16 // 1: the voters are stored in the log
	Voters        []ReplicaState
	Observers     []ReplicaState
}

// FetchPosition is the position of a reader in the log.
type FetchPosition struct {
	Offset    int64 // next offset to read
	LastEpoch int32 // epoch of the record before it; 0 at offset 0, -1 to skip the check
}

// LogRead is the answer to a reader of the log: batches, or the reason why there are none.
type LogRead struct {
	Records       []byte // whole committed batches as stored, and shared with other readers; the first one may exceed the requested size
	HighWatermark int64
	StartOffset   int64
	Diverging     *EpochEnd   // the reader's log differs from this position on; it must truncate its log there
	Snapshot      *SnapshotID // the log starts later; the reader must load this snapshot first
}

// EpochEnd is the end of an epoch in the log.
type EpochEnd struct {
	Epoch  int32
	Offset int64 // after the last record of the epoch
}

// SnapshotID identifies a snapshot by its end offset and the epoch of its last record.
type SnapshotID struct {
	End   int64
	Epoch int32
}

// Quorum is what a voter offers to other nodes. All methods can be called from any goroutine. All except ChangeVoters
// and WaitCommitted return quickly.
type Quorum interface {
	// Describe returns the voters, the leader and the progress of all nodes.
	Describe() QuorumState
	// Voters returns the voters of the newest change in the log, even if it is not committed.
	Voters() []Voter
	// ReadLog reads committed batches for an observer. The caller must check whether this node is the leader.
	ReadLog(from FetchPosition, maxBytes int) (LogRead, error)
	// ReadSnapshot reads a part of a snapshot file and returns the size of the file.
	ReadSnapshot(id SnapshotID, position int64, maxBytes int) (data []byte, sizeBytes int64, err error)
	// WaitCommitted waits until the high watermark is above an offset, the leader or epoch has changed, or ctx has
	// ended.
	WaitCommitted(ctx context.Context, above int64) error
	// ObserverFetched records that an observer has everything before offset, because it asked for offset.
	ObserverFetched(id int32, dir DirectoryID, offset, nowMs int64)
	// ChangeVoters changes the voters and returns when the change is committed. It returns ErrNotLeader if this node
	// does not lead. It also does so if this node has to remove itself: then it hands over the leadership first.
	ChangeVoters(ctx context.Context, change VoterChange) error
}
