package replica

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// Partition is this broker's replica of one partition. It exists from the moment when the metadata places it here until it is
// deleted or moved away. After that, every call returns ErrNotLeader or ErrUnknownPartition.
type Partition struct {
	topic   string
	id      metadata.UUID
	index   int32
	nodeID  int32
	manager *Manager
	traffic *Traffic

	sinceStart bool // it was in the first metadata of this process
	progress

	configMu      sync.Mutex // held to change config or log, so that the log has the newest config
	config        atomic.Pointer[TopicConfig]
	configsQueued atomic.Int32 // changes that wait for the disk

	// futureMu is held while the future log is created or deleted, and from its last comparison with the log to the end of the switch.
	futureMu sync.Mutex

	// epochMu is held for reading by an append of a coordinator, and for writing while a leader epoch begins. So the coordinator
	// never meets the moment without a leader between two epochs of one leadership. The switch to another log directory holds it for
	// reading too.
	epochMu sync.RWMutex

	roleMu       sync.RWMutex // held for reading by a change of the log, for writing by a change of role or of directory
	role         atomic.Pointer[role]
	log          atomic.Pointer[log.Log] // nil while its directory is offline
	leaving      atomic.Bool             // it must be copied again: see giveUp
	inISR        atomic.Bool             // by the metadata that this broker has
	adding       atomic.Bool             // a reassignment adds it, and it is not in the ISR yet
	oldOneStays  atomic.Bool             // see keepsOldReplica
	lost         atomic.Bool             // see LogLost
	offlineCause atomic.Pointer[error]   // why it went offline last
	// refill says how far a log has come that replaces a lost one, and refilled is that log: see report_filling.go.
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
	gone        bool // deleted or moved away
	offline     bool // its log could not be opened
	ahead       bool // its log is newer than the metadata

	continues    *leader // of the epoch before, for the moment in which a leader begins its next epoch
	otherLeaders int     // how many roles so far have named another broker as the leader
}

// Topic is the topic's name.
func (p *Partition) Topic() string { return p.topic }

// TopicID is the topic's id.
func (p *Partition) TopicID() metadata.UUID { return p.id }

// Index is the partition's number.
func (p *Partition) Index() int32 { return p.index }

// Log is the replica's log; nil if its directory is offline.
func (p *Partition) Log() *log.Log { return p.log.Load() }

// LogLost reports whether the replica has no log because it was lost: it was in a log directory that this broker no longer has,
// or its own directory was removed. It is false for a log that cannot be opened, and for one in a directory that is offline.
func (p *Partition) LogLost() bool { return p.lost.Load() }

// Config is the topic's configuration in force.
func (p *Partition) Config() *TopicConfig { return p.config.Load() }

// Leader returns the current leader and its epoch, as this replica knows them.
func (p *Partition) Leader() (id, epoch int32) {
	r := p.role.Load()
	return r.leaderID, r.leaderEpoch
}

// Leadership says whether this broker leads a partition, for those who keep state from one leader epoch to the next.
type Leadership struct {
	// Leads also holds between two epochs in which it leads; Epoch is then the earlier one. It is false during a [Wait].
	Leads bool
	Epoch int32
	// Term changes when the replica learns of another leader. The same term does not prove that there was none: one step of the
	// metadata may contain several elections.
	Term int
}

// Leadership returns the current leadership. The waiters are woken after it has changed.
func (p *Partition) Leadership() Leadership {
	r := p.role.Load()
	if r.continues != nil {
		return Leadership{Leads: !p.isDeposed(r.continues) && r.continues.wait.Load() == nil, Epoch: r.continues.epoch, Term: r.otherLeaders}
	}
	return Leadership{Leads: r.leaderID == p.nodeID && !p.isDeposed(r.leader) && r.waits() == nil, Epoch: r.leaderEpoch, Term: r.otherLeaders}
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

// lead returns the leader's state if this broker leads in the given epoch (NoEpoch: any).
func (p *Partition) lead(epoch int32) (*leader, error) {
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

func (p *Partition) name() log.Name { return log.Name{Topic: p.topic, Partition: p.index} }

// compare orders partitions by name and number.
func (p *Partition) compare(o *Partition) int {
	return cmp.Or(cmp.Compare(p.topic, o.topic), cmp.Compare(p.index, o.index))
}
