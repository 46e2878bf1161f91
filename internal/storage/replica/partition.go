package replica

import (
	"fmt"
	"sync"
	"sync/atomic"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
)

// Partition is this broker's replica of one partition. It exists from the moment when the metadata
// places it here until it is deleted or moved away. After that, every call returns ErrNotLeader or
// ErrUnknownPartition.
type Partition struct {
	topic   string
	id      metadata.UUID
	index   int32
	nodeID  int32
	manager *Manager
	traffic *Traffic

	// sinceStart is set if the replica was in the first metadata image that this process applied.
	sinceStart bool
	diskWork

	// configMu is held while p.config or p.log is replaced, so that the log always has the newest
	// configuration.
	configMu sync.Mutex
	config   atomic.Pointer[TopicConfig]
	// configsQueued counts the configuration changes that could not be applied at once, and are
	// queued as background jobs.
	configsQueued atomic.Int32

	// futureMu is held while the future log of a move between directories is created or deleted,
	// and while it replaces the current log.
	futureMu sync.Mutex

	// epochMu blocks the appends of coordinators while the leader epoch changes. The partition
	// briefly has no leader then, even if this broker stays the leader, so an append would fail.
	// The lock is held:
	//   - for writing while a leader epoch begins;
	//   - for reading while a coordinator appends;
	//   - for reading while the replica switches to another log directory.
	epochMu sync.RWMutex

	// roleMu is held for reading to change the log's contents, and for writing to change the role
	// or the log directory.
	roleMu sync.RWMutex
	role   atomic.Pointer[role]
	// log is nil while the replica has no usable log.
	log atomic.Pointer[log.Log]
	// leaving is set once the broker has told the controller to treat this replica as lost, because
	// its log is damaged or cannot be opened.
	leaving atomic.Bool
	// inISR is set if this broker's metadata lists the replica in the ISR.
	inISR atomic.Bool
	// adding is set while a reassignment adds the replica and it has not joined the ISR.
	adding atomic.Bool
	// oldReplicaStays is set if the ISR contains a replica that the reassignment neither adds nor
	// removes.
	oldReplicaStays atomic.Bool
	// lost is set while the replica has no log because its files have disappeared; see LogLost.
	lost atomic.Bool
	// offlineCause is the error that last took the replica offline.
	offlineCause atomic.Pointer[error]
	// A replica that has lost its log gets an empty one, and copies the records from the leader.
	// p.refill is the current stage of that process, and p.refilled is the new log.
	refill   atomic.Int32
	refilled *log.Log
	waiters  waiters
	held     heldAppends
}

// role is the current role of a replica. It is immutable; a new one replaces it.
type role struct {
	leader      *leader // nil unless this broker leads
	follower    *follower
	leaderID    int32
	leaderEpoch int32
	gone        bool // gone is set if the replica was deleted or reassigned.
	offline     bool // offline is set if the replica has no usable log.
	ahead       bool // ahead is set if the log has a newer leader epoch than the metadata.

	// failedToLead is set if the replica has its log, but is offline because its leader epoch could
	// not begin. A full disk may have no room for transaction markers, or for what a reverse sets
	// aside.
	failedToLead bool
	// continues holds the leader state of the old epoch while this broker switches to a new leader
	// epoch in which it also leads. At all other times it is nil.
	continues *leader
	// otherLeaders counts the role changes after which another broker was the leader.
	otherLeaders int
}

// Topic is the topic's name.
func (p *Partition) Topic() string { return p.topic }

// TopicID is the topic's id.
func (p *Partition) TopicID() metadata.UUID { return p.id }

// Index is the partition's number.
func (p *Partition) Index() int32 { return p.index }

// Log is the replica's log; nil if its directory is offline.
func (p *Partition) Log() *log.Log { return p.log.Load() }

// LogLost reports whether the replica has no log because it was lost: it was in a log directory
// that this broker no longer has, or its own directory was removed. It is false for a log that
// cannot be opened, and for one in a directory that is offline.
func (p *Partition) LogLost() bool { return p.lost.Load() }

// Config is the topic's configuration in force.
func (p *Partition) Config() *TopicConfig { return p.config.Load() }

// Leader returns the current leader and its epoch, as this replica knows them.
func (p *Partition) Leader() (id, epoch int32) {
	r := p.role.Load()
	return r.leaderID, r.leaderEpoch
}

// Leadership describes whether this broker leads a partition.
type Leadership struct {
	// Leads is true if this broker is the leader. Two cases are special:
	//   - If the leader epoch rises and this broker stays the leader, Leads is true throughout.
	//     Epoch keeps its old value until the switch is complete.
	//   - While a new leader waits for its log to be compared with the remote tier, Leads is false.
	Leads bool
	Epoch int32
	// Term changes when the replica learns of another leader. An unchanged Term does not prove that
	// no other broker has led, because one metadata delta may contain several elections.
	Term int
}

// Leadership reports whether this broker leads the partition, and in which epoch. Anything that
// waits on the partition is woken when the result changes.
func (p *Partition) Leadership() Leadership {
	r := p.role.Load()
	if r.continues != nil {
		return Leadership{
			Leads: !p.isDeposed(r.continues) && r.continues.wait.Load() == nil,
			Epoch: r.continues.epoch,
			Term:  r.otherLeaders,
		}
	}
	return Leadership{
		Leads: r.leaderID == p.nodeID && !p.isDeposed(r.leader) && r.waits() == nil,
		Epoch: r.leaderEpoch,
		Term:  r.otherLeaders,
	}
}

// StartOffset is where the log starts; -1 if its directory is offline.
func (p *Partition) StartOffset() int64 {
	if l := p.log.Load(); l != nil {
		return l.StartOffset()
	}
	return -1
}

// LocalStartOffset is where the records on the disk begin; -1 if the log's directory is offline.
func (p *Partition) LocalStartOffset() int64 {
	if l := p.log.Load(); l != nil {
		return l.LocalStartOffset()
	}
	return -1
}

// NoEpoch means that the caller does not know the leader epoch, and that it is not checked.
const NoEpoch int32 = -1

// leaderIn returns the leader's state if this broker leads in the given epoch (NoEpoch: any).
func (p *Partition) leaderIn(epoch int32) (*leader, error) {
	r := p.role.Load()
	if r.gone {
		return nil, p.errorf(ErrUnknownPartition)
	}
	if err := p.checkEpoch(r, epoch); err != nil {
		return nil, err
	}
	if r.offline {
		return nil, p.errorf(ErrStorage)
	}
	if r.leader == nil {
		return nil, p.errorf(ErrNotLeader)
	}
	if r.waits() != nil {
		return nil, fmt.Errorf("%w: %s is being compared with the remote tier", ErrNotLeader, p.subject())
	}
	if err := p.checkDisk(); err != nil {
		return nil, err
	}
	return r.leader, nil
}

// checkEpoch compares a client's leader epoch with ours (KIP-320).
func (p *Partition) checkEpoch(r *role, epoch int32) error {
	switch {
	case epoch == NoEpoch || epoch == r.leaderEpoch:
		return nil
	case epoch < r.leaderEpoch:
		return fmt.Errorf("%w: %d, the partition's is %d: %s-%d", ErrFencedEpoch, epoch, r.leaderEpoch, p.topic, p.index)
	default:
		return fmt.Errorf("%w: %d, the partition's is %d: %s-%d", ErrUnknownEpoch, epoch, r.leaderEpoch, p.topic, p.index)
	}
}

func (p *Partition) errorf(err error) error { return fmt.Errorf("%w: %s-%d", err, p.topic, p.index) }

func (p *Partition) name() ident.TopicPartition {
	return ident.TopicPartition{Topic: p.topic, Partition: p.index}
}

func (p *Partition) compare(o *Partition) int { return p.name().Compare(o.name()) }
