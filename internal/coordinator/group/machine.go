package group

import (
	"log/slog"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Machine is the group coordinator of one partition of __consumer_offsets. It implements
// [coordinator.Machine].
//
// After a failover, the new coordinator rebuilds the groups, their offsets and the open
// transactions from the log. The timers are lost, and so is the part of a group's state that exists
// only in memory (the types live and groupSoft).
type Machine struct {
	config func() Config
	logger *slog.Logger
	// offsetsPartition is the partition of __consumer_offsets whose groups this machine has.
	offsetsPartition int32
	// countRebalance increments the rebalance metric.
	countRebalance func(groupType string)

	groups  map[string]*group
	offsets map[string]offsets // by group; offsets of a deleted group stay until the deletion is committed
	// epochGroups contains the consumer, share and streams groups. The same group id may appear in
	// the groups field. That entry is not a real classic group, but a placeholder for the committed
	// offsets.
	epochGroups  map[string]*epochGroup
	transactions map[int64]transaction // the open transaction of each producer id
	spellings    coordinator.Spellings
	// groupsByTopic maps each topic name to the groups that have offsets for it.
	groupsByTopic map[string]map[string]struct{}
	// inTransactions maps a group and partition to the producers that have an offset for it in an
	// open transaction.
	inTransactions map[string]map[place]producers
	uncommitted    []change // ordered by position
	position       int64    // position of the last applied record or marker

	elected   bool
	electedAt clock.Time
	timers    timers
	expiry    timer
	stalls    stalls
	// deletedTopics holds the names of the topics whose offsets are being deleted. Each has the
	// value that the position field had when the coordinator learned of the deletion.
	deletedTopics map[string]int64
	missingIDs    missingIDs
	trashSweep    trashSweep

	regexWork regexWork
	oversized map[oversizedKey]oversized

	// The method begin sets the remaining fields before each event or timer is handled.
	now     int64 // monotonic time in ms for timers, excluding stalls of the event loop
	wallMs  int64 // wall clock time for stored timestamps
	cluster *Cluster
	out     *coordinator.Effects[kmsg.Response]
}

// NewMachine returns the state machine of an empty partition. config returns the current
// configuration. logger may be nil.
func NewMachine(config func() Config, logger *slog.Logger) *Machine {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return &Machine{
		config: config, logger: logger, countRebalance: func(string) {},
		groups: map[string]*group{}, offsets: map[string]offsets{},
		epochGroups: map[string]*epochGroup{}, transactions: map[int64]transaction{},
		inTransactions: map[string]map[place]producers{}, spellings: coordinator.Spellings{},
		deletedTopics: map[string]int64{}, groupsByTopic: map[string]map[string]struct{}{},
	}
}

// create creates a group without members.
func (m *Machine) create(id string) *group {
	g := &group{id: id}
	if m.elected {
		g.live = newLive(m.wallMs)
	}
	m.groups[id] = g
	return g
}

// Apply applies a record of the log. It skips an unreadable record, because failing the load would
// make all groups of the partition unavailable.
func (m *Machine) Apply(position int64, r coordinator.Record) {
	m.position = position
	if m.elected && isOfEpochGroup(r.Key) {
		return // Machine.write has already applied the record
	}
	e, err := decode(r.Key, r.Value)
	if err != nil {
		m.logger.Error("skipping an unreadable record of "+ident.OffsetsTopic+"; its group or offset is lost", "error", err)
		return
	}
	switch e.keyType {
	case keyLegacyOffset, keyOffset:
		m.readTopicID(&e, r)
		if e.offset != nil {
			e.offset.isMirrored = isMirrored(r.Headers)
		}
		m.applyOffset(position, place{e.group, e.topic, e.partition}, e.offset, r.ProducerID)
	case keyGroup:
		m.replaceEpochGroup(e.group)
		m.applyGroup(e.group, e.stored)
	default:
		if e.record != nil {
			m.applyEpoch(e.record, r.Value == nil)
		}
	}
}

func (m *Machine) applyOffset(position int64, p place, o *offset, producer int64) {
	if o != nil && producer != coordinator.NoProducer {
		// The transaction may still abort, so keep the offset out of m.offsets until Mark sees a
		// commit marker.
		t := m.transactions[producer]
		if t == nil {
			t = transaction{}
			m.transactions[producer] = t
		}
		o.position = position
		t[p] = o
		m.addToIndex(p, producer)
		if m.groups[p.group] == nil {
			m.create(p.group)
		}
		return
	}
	if o == nil {
		// A tombstone also deletes the offsets in open transactions. Otherwise a later commit
		// marker would bring the deleted offset back.
		for id := range m.inTransactions[p.group][p] {
			delete(m.transactions[id], p)
			m.removeFromIndex(p, id)
		}
	}
	m.setOffset(position, p, o)
}

func (m *Machine) applyGroup(id string, s *stored) {
	g := m.groups[id]
	if s == nil {
		delete(m.groups, id)
		// Converting a classic group to a newer group type also writes this tombstone. If the group
		// still has offsets, create an empty group to hold them.
		if g != nil && len(m.places(g, nil)) > 0 {
			m.create(id)
		}
		return
	}
	if g == nil {
		g = m.create(id)
	}
	s.noteAssignments(g.stored)
	s.position = m.position
	g.stored = s
}

// begin sets the clocks, the cluster snapshot and the output buffer, before the machine handles an
// event or a timer.
func (m *Machine) begin(now clock.Time, out *coordinator.Effects[kmsg.Response]) {
	m.setNow(now.MonotonicMs)
	m.wallMs = now.WallMs
	m.out, m.cluster = out, m.config().Cluster
	if len(m.missingIDs.topics) > 0 {
		m.inferTopicIDs()
	}
}

// Elected builds the in-memory state and the timers of the loaded groups. Every member gets a full
// session timeout, because the log does not record when the previous coordinator last heard from
// it.
func (m *Machine) Elected(now clock.Time, out *coordinator.Effects[kmsg.Response]) {
	m.begin(now, out)
	m.elected, m.electedAt = true, now
	maxSize := m.config().MaxSize
	for _, g := range m.groups {
		m.spellings.Note(g.id)
		g.live = liveFrom(g.stored)
		for _, mb := range g.live.order {
			m.expectHeartbeat(g, mb, int64(mb.sessionTimeoutMs))
		}
		if len(g.live.members) > maxSize {
			m.prepareRebalance(g, "the group is larger than group.max.size")
		}
	}
	for _, g := range m.epochGroups {
		m.spellings.Note(g.id)
		m.eraseStrayTargets(g)
		g.soft.assignedMs = now.MonotonicOf(g.targetMs)
		for _, mb := range g.sorted() {
			m.renewSession(g, mb)
			m.expectRevocation(g, mb)
		}
	}
	m.trashSweep.version = -1
	m.sweepSoon()
	m.scheduleExpiry(m.now + m.config().OffsetsRetentionCheckMs)
	m.divideIfLarge()
	m.out = nil
}

// Tick runs the earliest timer that is due.
func (m *Machine) Tick(now clock.Time, out *coordinator.Effects[kmsg.Response]) {
	m.begin(now, out)
	if t := m.timers.due(m.now); t != nil {
		t.fire()
	}
	m.divideIfLarge()
	m.out = nil
}

// Decide handles one event, usually a request. Some requests, such as JoinGroup, are answered only
// when a later event or timer is handled.
func (m *Machine) Decide(t coordinator.Token, e Event, now clock.Time, out *coordinator.Effects[kmsg.Response]) {
	m.begin(now, out)
	if id := m.storedID(e.Group); id != e.Group {
		e.Request = withGroup(e.Request, id)
	}
	switch req := e.Request.(type) {
	case *kmsg.JoinGroupRequest:
		m.joinGroup(t, e.Caller, req, e.NewMemberID)
	case *kmsg.SyncGroupRequest:
		m.syncGroup(t, req)
	case *kmsg.HeartbeatRequest:
		m.heartbeat(t, req)
	case *kmsg.LeaveGroupRequest:
		m.leaveGroup(t, req)
	case *kmsg.OffsetCommitRequest:
		m.commitOffsets(t, e.Caller, req)
	case *kmsg.TxnOffsetCommitRequest:
		m.commitInTransaction(t, req, e.Guard)
	case *kmsg.OffsetFetchRequest:
		m.fetchOffsets(t, req)
	case *kmsg.OffsetDeleteRequest:
		m.deleteOffsets(t, req)
	case *kmsg.DescribeGroupsRequest:
		m.describeGroups(t, e.Caller, req)
	case *kmsg.ListGroupsRequest:
		m.listGroups(t, req)
	case *kmsg.DeleteGroupsRequest:
		m.deleteGroups(t, req)
	case nil:
		if e.Summarize {
			m.summarize(t)
			break
		}
		switch {
		case e.Result != nil:
			e.Result.apply(m)
		case e.Finished != nil:
			m.finished(e.Finished)
		default:
			m.topicsDeleted(e.DeletedTopics)
			m.sweepSoon()
		}
		m.out.Reply(t, nil)
	default:
		m.decideEpoch(t, e.Caller, req)
	}
	m.divideIfLarge()
	m.out = nil
}
