package metadata

import "slices"

// NoLeader is the leader id of a partition that has no leader, as in Kafka's protocol.
const NoLeader int32 = -1

// LeaderRecoveryState says whether the leader was elected from the ISR (KIP-704).
type LeaderRecoveryState int8

// The recovery states. After an unclean election, the state is LeaderRecovering until the new
// leader reports with AlterPartition that it has recovered.
const (
	LeaderRecovered  LeaderRecoveryState = 0
	LeaderRecovering LeaderRecoveryState = 1
)

// Topic is a topic of an Image. It is immutable.
type Topic struct {
	Name string
	ID   UUID
	// Partitions is indexed by partition number.
	Partitions []*Partition
	// Restored is set if the topic was re-created from the remote store, with the id of an earlier
	// topic.
	Restored bool
	// Comeback describes the topic's latest restore from the trash, or is nil.
	Comeback *Comeback
}

// Record returns the record that creates this topic, without its partitions.
func (t *Topic) Record() *TopicRecord {
	r := &TopicRecord{Name: t.Name, TopicID: t.ID, Restored: t.Restored}
	if c := t.Comeback; c != nil {
		r.FormerName, r.RestoredMs, r.PauseMs = &c.FormerName, c.RestoredMs, c.PauseMs
		r.EarlierNames = c.EarlierNames
	}
	return r
}

func topicOf(r *TopicRecord) *Topic {
	t := &Topic{Name: r.Name, ID: r.TopicID, Restored: r.Restored}
	if r.FormerName != nil {
		t.Comeback = &Comeback{FormerName: *r.FormerName, RestoredMs: r.RestoredMs, PauseMs: r.PauseMs, EarlierNames: r.EarlierNames}
	}
	return t
}

// Partition is a partition of a Topic. It is immutable.
type Partition struct {
	Replicas     []int32 // The first replica is the preferred leader.
	ISR          []int32
	ELR          []int32 // eligible leader replicas (KIP-966)
	LastKnownELR []int32
	Adding       []int32 // replicas added by a reassignment
	Removing     []int32 // replicas removed by a reassignment
	Dirs         []UUID  // log directory of each replica, in the order of Replicas; nil if unknown (KIP-858)

	// Departures records, for replicas outside the ISR, whether they may lack committed records.
	Departures []Departure
	// Comeback is the state that the partition needs to resume when its deleted topic is restored
	// from the trash. It is nil if the topic has never been in the trash.
	Comeback *PartitionComeback

	Leader         int32 // Leader is NoLeader if the partition is offline.
	LeaderEpoch    int32
	PartitionEpoch int32
	// RecoveredEpoch is the leader epoch that the last run of gregor recover assigned to the
	// partition, or 0.
	RecoveredEpoch int32
	RecoveryState  LeaderRecoveryState

	history history
}

// Dir returns the log directory of a broker's replica, or DirUnassigned.
func (p *Partition) Dir(broker int32) UUID {
	for i, id := range p.Replicas {
		if id == broker && i < len(p.Dirs) {
			return p.Dirs[i]
		}
	}
	return DirUnassigned
}

// IsReplica reports whether broker has a replica.
func (p *Partition) IsReplica(broker int32) bool { return slices.Contains(p.Replicas, broker) }

// InISR reports whether broker is in the ISR.
func (p *Partition) InISR(broker int32) bool { return slices.Contains(p.ISR, broker) }

// HasPreferredLeader reports whether the leader is the first replica.
func (p *Partition) HasPreferredLeader() bool {
	return len(p.Replicas) > 0 && p.Leader == p.Replicas[0]
}

// IsReassigning reports whether a reassignment is running.
func (p *Partition) IsReassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Record returns the record that creates this partition.
func (p *Partition) Record(topic UUID, id int32) *PartitionRecord {
	r := &PartitionRecord{
		PartitionID: id, TopicID: topic,
		Replicas: p.Replicas, ISR: p.ISR, RemovingReplicas: p.Removing, AddingReplicas: p.Adding,
		Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		LeaderRecoveryState: int8(p.RecoveryState), Directories: p.Dirs,
		EligibleLeaderReplicas: p.ELR, LastKnownELR: p.LastKnownELR, Departures: p.Departures, RecoveredEpoch: p.RecoveredEpoch,
	}
	if p.Comeback != nil {
		p.Comeback.addTo(r)
	}
	return r
}

func partitionOf(r *PartitionRecord) *Partition {
	return &Partition{
		Replicas: r.Replicas, ISR: r.ISR, ELR: r.EligibleLeaderReplicas, LastKnownELR: r.LastKnownELR,
		Adding: r.AddingReplicas, Removing: r.RemovingReplicas, Dirs: r.Directories, Departures: r.Departures,
		Leader: r.Leader, LeaderEpoch: r.LeaderEpoch, PartitionEpoch: r.PartitionEpoch,
		RecoveryState:  LeaderRecoveryState(r.LeaderRecoveryState),
		history:        history{r.CleanEpochs, r.UncleanEpoch, r.Removals},
		Comeback:       comebackOf(r),
		RecoveredEpoch: r.RecoveredEpoch,
	}
}

// NoLeaderChange is the value of PartitionChangeRecord.Leader that leaves the leader and the leader
// epoch unchanged.
const NoLeaderChange int32 = -2

// noRecoveryChange is the value of PartitionChangeRecord.LeaderRecoveryState that means
// "unchanged".
const noRecoveryChange int8 = -1

// Merge returns a copy of p with r applied. The partition epoch always increases. The leader epoch
// increases if r sets the leader, even to the same broker.
func (p *Partition) Merge(r *PartitionChangeRecord) *Partition {
	next := *p
	next.PartitionEpoch++
	next.Departures = r.Departures
	if r.ISR != nil {
		next.ISR = r.ISR
	}
	if r.Leader != NoLeaderChange {
		next.Leader = r.Leader
		next.LeaderEpoch++
	}
	if r.Replicas != nil {
		next.Replicas = r.Replicas
		if r.Directories == nil && next.Dirs != nil {
			next.Dirs = carryDirs(p, r.Replicas)
		}
	}
	if r.Directories != nil {
		next.Dirs = r.Directories
	}
	if r.RemovingReplicas != nil {
		next.Removing = r.RemovingReplicas
	}
	if r.AddingReplicas != nil {
		next.Adding = r.AddingReplicas
	}
	if r.LeaderRecoveryState != noRecoveryChange {
		next.RecoveryState = LeaderRecoveryState(r.LeaderRecoveryState)
	}
	if r.EligibleLeaderReplicas != nil {
		next.ELR = r.EligibleLeaderReplicas
	}
	if r.LastKnownELR != nil {
		next.LastKnownELR = r.LastKnownELR
	}
	if p.IsComingBack() && next.Leader != NoLeader {
		next.Comeback = new(*p.Comeback)
		next.Comeback.Pending = false
		next.Comeback.Unlisted, next.Comeback.TxnLists = nil, nil
		if r.ComesBackShort {
			next.Comeback.DoubtEnds()
		}
	}
	next.history = p.historyAfter(r, &next)
	return &next
}

// carryDirs returns the log directories for a new replica list. Existing replicas keep their
// directories, and added replicas are unassigned.
func carryDirs(p *Partition, replicas []int32) []UUID {
	dirs := make([]UUID, len(replicas))
	for i, id := range replicas {
		dirs[i] = p.Dir(id)
	}
	return dirs
}
