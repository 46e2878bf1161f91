package controller

import (
	"math"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/network/quota"
	"gregor/internal/protocol/ident"
)

// hardState is the state that follows from the records in the log. It is the same on every node
// that replays the log.
type hardState struct {
	image *metadata.Image

	// The other fields are indexes over image. With them the cost of a decision depends on what it
	// changes, not on the size of the cluster.

	replicasOn  replicaIndex
	leading     map[int32]int     // broker -> number of partitions that it leads
	leaderless  partitionSet      // partitions without a leader
	imbalanced  partitionSet      // partitions whose leader is not the preferred replica
	reassigning partitionSet      // partitions that are being reassigned
	colliding   map[string]string // topic names, keyed by the name with '.' replaced by '_'
	spellings   spellings
	dirOwner    map[metadata.UUID]int32
	acls        *acl.Index

	mutationLimits quota.Limits // the clients' controller_mutation_rate quotas
	// placer is built on demand, and reset to nil when a broker changes.
	placer *placer
	// trashRules caches how long deleted topics are kept in the trash. It is reset to nil when a
	// node's registration or the retention setting changes.
	trashRules *trashRules
}

func newHardState(image *metadata.Image) (*hardState, error) {
	h := &hardState{
		replicasOn:  newReplicaIndex(image),
		leading:     map[int32]int{},
		leaderless:  partitionSet{},
		imbalanced:  partitionSet{},
		reassigning: partitionSet{},
		colliding:   map[string]string{},
		spellings:   spellings{},
		dirOwner:    map[metadata.UUID]int32{},
		acls:        acl.NewIndex(),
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

// apply updates the image and its indexes with records, the last of which is at lastOffset.
func (h *hardState) apply(records []metadata.Record, lastOffset int64, epoch int32) error {
	delta := metadata.NewDelta(h.image)
	for _, r := range records {
		if changesTrashRules(r) {
			h.trashRules = nil
		}
		if err := delta.Apply(r); err != nil {
			return err
		}
	}
	h.image = delta.Image(lastOffset, epoch)
	if delta.QuotasChanged() {
		h.mutationLimits.Update(delta.Base(), h.image, quota.ControllerMutationRate)
	}
	for t := range delta.Topics() {
		h.replicasOn.update(t)
	}
	h.updateIndexes(delta)
	return nil
}

// updateIndexes applies a delta to the indexes, except replicasOn.
func (h *hardState) updateIndexes(delta *metadata.Delta) {
	for t := range delta.Topics() {
		h.spellings.update(t.Name(), t.Created(), t.Deleted())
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
		if key != "" && t.Created() {
			h.colliding[key] = t.Name()
		}
		for _, id := range t.Changed() {
			h.updatePartition(t.ID(), id, t.OldPartition(id), t.New.Partitions[id])
		}
	}
	h.acls = h.acls.With(delta.ACLs())
	for id, b := range delta.Brokers() {
		h.placer = nil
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

// updatePartition updates the indexes for one partition. old is nil if the partition is new.
func (h *hardState) updatePartition(topic metadata.UUID, id int32, old, next *metadata.Partition) {
	if old != nil {
		h.lead(old.Leader, -1)
	}
	h.lead(next.Leader, 1)
	h.leaderless.set(topic, id, next.Leader == metadata.NoLeader)
	h.imbalanced.set(topic, id, next.Leader != metadata.NoLeader && !next.HasPreferredLeader())
	h.reassigning.set(topic, id, next.IsReassigning())
}

// removePartition removes a partition from the indexes.
func (h *hardState) removePartition(topic metadata.UUID, id int32, p *metadata.Partition) {
	h.lead(p.Leader, -1)
	for _, s := range []partitionSet{h.leaderless, h.imbalanced, h.reassigning} {
		s.remove(topic, id)
	}
}

func (h *hardState) lead(broker int32, n int) {
	if broker == metadata.NoLeader {
		return
	}
	h.leading[broker] += n
	if h.leading[broker] == 0 {
		delete(h.leading, broker)
	}
}

// isActive reports whether a broker may lead and be in an ISR.
func (h *hardState) isActive(id int32) bool {
	return h.image.Broker(id).IsActive()
}

// softState is the state that is not in the log, and is lost in a failover: heartbeats, log reports
// and timers. A new controller assumes that all unfenced brokers have just sent a heartbeat. So a
// broker that died during the failover is fenced up to one session timeout later.
type softState struct {
	sessions   map[int32]*session
	lastTickMs int64
	preferred  balanceState
	unclean    balanceState
	// tokensDueMs is when expired delegation tokens are next removed, or 0 before the first check
	// is scheduled.
	tokensDueMs int64
	mutations   quota.Buckets
	reports     reports
	// disks contains the hung and full log directories of each broker.
	disks map[int32]diskFaults
	// warnAtMs is the earliest time for the next warning about leaderless partitions.
	warnAtMs int64
	// When a broker asks where the metadata log ends, the controller appends a no-op record to
	// prove that it is still active. Requests that follow soon after share that record. proofDueMs
	// is the earliest time at which another no-op record is appended.
	proofDueMs int64
	// nextOutdatedWarningMs is the earliest time for the next warning about an outdated node.
	nextOutdatedWarningMs int64
}

type session struct {
	// heardMs is the time of the last heartbeat. The session runs from renewedMs, which is later if
	// the controller itself has caused a delay.
	heardMs, renewedMs int64
	// offset is the metadata offset that the broker has reached.
	offset int64
	// shutdownOffset is used during the broker's controlled shutdown. It is the end offset of the
	// metadata log after the broker's leaderships were last moved to other brokers. The broker may
	// stop once all other brokers have reached this offset.
	shutdownOffset int64
	// unreached are the leaders to which the broker cannot connect. See unreached.go.
	unreached []int32
	// unreachedAtOffset is the offset of the metadata at which the broker last lost a leadership
	// because its followers did not reach it, or 0.
	unreachedAtOffset int64
	// listenerBlocked is true if one of the broker's listeners refuses new connections. See
	// blocked.go.
	listenerBlocked bool
	// blockedAtMs and blockedAtOffset are the time and the offset of the metadata at which the
	// controller learned of that block.
	blockedAtMs, blockedAtOffset int64
}

func newSoftState(image *metadata.Image, nowMs int64) *softState {
	s := &softState{
		sessions: map[int32]*session{}, lastTickMs: nowMs, disks: map[int32]diskFaults{},
		preferred: balanceState{kind: electPreferred}, unclean: balanceState{kind: electUnclean},
		reports: reports{
			partitions: partitionSet{}, logs: map[ident.TopicIDPartition]map[int32]report{}, unfencedMs: map[int32]int64{},
		},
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

// lowestOffset returns the lowest metadata offset that an active broker has reached, or
// math.MaxInt64 if no broker is active.
func (s *softState) lowestOffset(h *hardState) int64 {
	lowest := int64(math.MaxInt64)
	for id, it := range s.sessions {
		if h.isActive(id) {
			lowest = min(lowest, it.offset)
		}
	}
	return lowest
}

// nextExpiry returns the broker whose session expires first, and the milliseconds until then. That
// time is 0 or negative if the session has expired. The broker is -1 if there are no sessions, or
// if all were renewed at nowMs or later.
func (s *softState) nextExpiry(nowMs, sessionMs int64) (broker int32, inMs int64) {
	broker, oldest := int32(-1), nowMs
	for id, it := range s.sessions {
		if it.renewedMs < oldest || it.renewedMs == oldest && id < broker {
			broker, oldest = id, it.renewedMs
		}
	}
	return broker, oldest + sessionMs + 1 - nowMs
}
