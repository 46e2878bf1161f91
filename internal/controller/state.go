package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/quota"
)

// hardState is the state that follows from the records in the log. It is the same on every node that replays the log.
type hardState struct {
	image *metadata.Image

	// The other fields are indexes over image. With them the cost of a decision depends on what it changes, not on
	// the size of the cluster.

	replicasOn  map[int32]partitionSet // broker -> partitions of which it has a replica
	leading     map[int32]int          // broker -> number of partitions that it leads
	leaderless  partitionSet           // partitions without a leader
	imbalanced  partitionSet           // partitions whose leader is not the preferred one
	reassigning partitionSet           // partitions that are being reassigned
	colliding   map[string]string      // metadata.CollisionKey -> topic that uses it
	dirOwner    map[metadata.UUID]int32
	acls        map[metadata.AccessControlEntryRecord]int // how many ACLs are alike; their ids are left out

	mutationLimits quota.Limits // the quotas controller_mutation_rate
}

func newHardState(image *metadata.Image) (*hardState, error) {
	h := &hardState{
		replicasOn:  map[int32]partitionSet{},
		leading:     map[int32]int{},
		leaderless:  partitionSet{},
		imbalanced:  partitionSet{},
		reassigning: partitionSet{},
		colliding:   map[string]string{},
		dirOwner:    map[metadata.UUID]int32{},
		acls:        map[metadata.AccessControlEntryRecord]int{},
	}
	delta, err := image.DeltaFromEmpty()
	if err != nil {
		return nil, err
	}
	h.updateIndexes(delta)
	h.image = image
	h.mutationLimits = quota.ReadLimits(image, quota.ControllerMutationRate)
	return h, nil
}

// apply applies records up to lastOffset.
func (h *hardState) apply(records []metadata.Record, lastOffset int64, epoch int32) error {
	delta := metadata.NewDelta(h.image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			return err
		}
	}
	h.image = delta.Image(lastOffset, epoch)
	if delta.QuotasChanged() {
		h.mutationLimits.Update(delta.Base(), h.image, quota.ControllerMutationRate)
	}
	h.updateIndexes(delta)
	return nil
}

// updateIndexes applies a delta to the indexes.
func (h *hardState) updateIndexes(delta *metadata.Delta) {
	for t := range delta.Topics() {
		key := metadata.CollisionKey(t.Name())
		if t.Deleted() {
			for id, p := range t.Old.Partitions {
				h.removePartition(t.ID(), int32(id), p)
			}
			if key != "" && h.colliding[key] == t.Name() {
				delete(h.colliding, key)
			}
			continue
		}
		if key != "" {
			h.colliding[key] = t.Name()
		}
		for _, id := range t.Changed() {
			h.updatePartition(t.ID(), id, t.OldPartition(id), t.New.Partitions[id])
		}
	}
	for old, now := range delta.ACLs() {
		if old != nil {
			h.countACL(*old, -1)
		}
		if now != nil {
			h.countACL(*now, 1)
		}
	}
	for id, b := range delta.Brokers() {
		if b.Old != nil {
			for _, dir := range b.Old.Dirs {
				delete(h.dirOwner, dir)
			}
		}
		if b.New != nil {
			for _, dir := range b.New.Dirs {
				h.dirOwner[dir] = id
			}
		}
	}
}

func (h *hardState) countACL(acl metadata.AccessControlEntryRecord, n int) {
	acl.ID = metadata.UUID{}
	if h.acls[acl] += n; h.acls[acl] == 0 {
		delete(h.acls, acl)
	}
}

// updatePartition updates the indexes for one partition. old is nil for a new one.
func (h *hardState) updatePartition(topic metadata.UUID, id int32, old, next *metadata.Partition) {
	if old == nil {
		for _, broker := range next.Replicas {
			h.onBroker(broker).add(topic, id)
		}
		h.lead(next.Leader, 1)
	} else {
		if !slices.Equal(old.Replicas, next.Replicas) {
			for _, broker := range old.Replicas {
				h.onBroker(broker).remove(topic, id)
			}
			for _, broker := range next.Replicas {
				h.onBroker(broker).add(topic, id)
			}
		}
		if old.Leader != next.Leader {
			h.lead(old.Leader, -1)
			h.lead(next.Leader, 1)
		}
	}
	h.leaderless.set(topic, id, next.Leader == metadata.NoLeader)
	h.imbalanced.set(topic, id, next.Leader != metadata.NoLeader && !next.HasPreferredLeader())
	h.reassigning.set(topic, id, next.IsReassigning())
}

// removePartition removes a partition from the indexes.
func (h *hardState) removePartition(topic metadata.UUID, id int32, p *metadata.Partition) {
	for _, broker := range p.Replicas {
		h.onBroker(broker).remove(topic, id)
	}
	h.lead(p.Leader, -1)
	for _, s := range []partitionSet{h.leaderless, h.imbalanced, h.reassigning} {
		s.remove(topic, id)
	}
}

func (h *hardState) onBroker(id int32) partitionSet {
	s := h.replicasOn[id]
	if s == nil {
		s = partitionSet{}
		h.replicasOn[id] = s
	}
	return s
}

func (h *hardState) lead(broker int32, n int) {
	if broker == metadata.NoLeader {
		return
	}
	if h.leading[broker] += n; h.leading[broker] == 0 {
		delete(h.leading, broker)
	}
}

// isActive reports whether a broker may lead and be in an ISR.
func (h *hardState) isActive(id int32) bool {
	b := h.image.Broker(id)
	return b != nil && !b.Fenced && !b.ShuttingDown
}

// softState is lost in a failover: the time of the last heartbeat of each broker. A new controller assumes that all
// unfenced brokers have just sent one. So a broker that died during the failover is fenced up to one session timeout
// later.
type softState struct {
	sessions   map[int32]*session
	lastTickMs int64
	preferred  balanceState
	unclean    balanceState
	// tokensDueMs is when expired delegation tokens are removed next; 0: not decided yet.
	tokensDueMs int64
	mutations   quota.Buckets
	reports     reports
	warnAtMs    int64 // no warning about waiting partitions before this
}

type session struct {
	renewedMs int64 // time of the last heartbeat
	// offset is the metadata offset that the broker has reached.
	offset int64
	// shutdownOffset is the end of the metadata log when leaderships were last moved away from a broker in controlled
	// shutdown. The broker may stop when all others have reached this offset.
	shutdownOffset int64
}

func newSoftState(image *metadata.Image, nowMs int64) *softState {
	s := &softState{
		sessions: map[int32]*session{}, lastTickMs: nowMs,
		preferred: balanceState{kind: electPreferred}, unclean: balanceState{kind: electUnclean},
		reports: reports{partitions: partitionSet{}, logs: map[partitionID]map[int32]report{}},
	}
	for b := range image.Brokers() {
		if !b.Fenced {
			s.sessions[b.ID] = &session{renewedMs: nowMs, offset: -1, shutdownOffset: -1}
		}
	}
	return s
}

// renew records a heartbeat.
func (s *softState) renew(broker int32, nowMs, offset int64) *session {
	it := s.sessions[broker]
	if it == nil {
		it = &session{shutdownOffset: -1}
		s.sessions[broker] = it
	}
	it.renewedMs, it.offset = nowMs, offset
	return it
}

// lowestOffset returns the lowest metadata offset of the active brokers, or the largest number if there is none.
func (s *softState) lowestOffset(h *hardState) int64 {
	lowest := int64(1<<63 - 1)
	for id, it := range s.sessions {
		if h.isActive(id) {
			lowest = min(lowest, it.offset)
		}
	}
	return lowest
}

// expired returns the broker with the oldest expired session, or false.
func (s *softState) expired(nowMs, sessionMs int64) (int32, bool) {
	found, oldest := int32(-1), nowMs-sessionMs
	for id, it := range s.sessions {
		if it.renewedMs < oldest || it.renewedMs == oldest && found >= 0 && id < found {
			found, oldest = id, it.renewedMs
		}
	}
	return found, found >= 0
}
