package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/records"
)

// A running group can migrate between the classic and the consumer protocol. It becomes a consumer
// group when the first member with the consumer protocol joins, and a classic group again when the
// last such member leaves. Its offsets are not affected.

// endClassicGroup shuts down a classic group that is being converted to another type. Members with
// a waiting request are told to rejoin.
func (m *Machine) endClassicGroup(g *group) {
	for _, mb := range g.live.order {
		m.failJoin(g, mb, mb.id, kerr.RebalanceInProgress)
		m.failSync(mb, kerr.RebalanceInProgress)
		m.timers.cancel(&mb.heartbeat)
	}
	for id := range g.live.pendingIDs {
		m.removePendingID(g, id)
	}
	m.timers.cancel(&g.live.joinTimer)
	m.timers.cancel(&g.live.syncTimer)
	m.out.Append(groupTombstone(g.id))
}

// conversion is a planned change of a classic group into a consumer, share or streams group. It is
// carried out only if the heartbeat that triggered it is accepted.
type conversion struct {
	classic *group
	// records describe the converted group. They are applied in memory, but not yet appended to
	// __consumer_offsets.
	records []records.Record
}

// convert replaces a classic group by g.
func (m *Machine) convert(c *conversion, g *epochGroup) {
	m.endClassicGroup(c.classic)
	for _, r := range c.records {
		m.out.Append(records.Encode(r))
	}
	for _, mb := range g.sorted() {
		m.renewSession(g, mb)
	}
	if len(g.members) > 0 {
		m.logger.Info("classic group became a consumer group", "group", g.id, "members", len(g.members))
	}
}

// planUpgrade builds the consumer group that a classic group with members would become, without
// changing the machine. The classic generation becomes the group epoch.
func (m *Machine) planUpgrade(old *group, b *memberHeartbeat) (*epochGroup, *failure) {
	refuse := func(why string) (*epochGroup, *failure) {
		return nil, fail(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s.", old.id, why)
	}
	g, l := newEpochGroup(old.id, Consumer), old.live
	switch {
	case !m.cluster.Upgrade:
		return refuse("online upgrade is disabled")
	case !l.usesConsumerProtocol():
		return refuse("the group does not use the consumer embedded protocol")
	case len(l.members) > m.limits(g).MaxSize:
		return refuse("the group size exceeds the consumer group maximum size")
	}
	all := []records.Record{g.epochRecord(l.generation, 0, nil)}
	lastAssignment := old.lastAssignments()
	for _, mb := range l.order {
		subscription, ok := parseSubscription(mb.protocols)
		assignment, okAssignment := parseAssignment(lastAssignment(mb))
		p := profile{instance: mb.instanceID, clientID: mb.clientID, clientHost: mb.clientHost}
		p.setClassic(subscription, mb.protocols, mb.sessionTimeoutMs, mb.rebalanceTimeoutMs)
		switch {
		case !ok || !okAssignment || !m.fits(g.profileRecord(mb.id, p)):
			return refuse("the embedded consumer protocol is malformed")
		case len(assignment.UserData) > 0:
			return refuse(
				"an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade")
		}
		c := current{epoch: l.generation, previousEpoch: l.generation}
		for _, t := range assignment.Topics {
			c.assigned = m.addByName(c.assigned, t.Topic, t.Partitions)
		}
		c.assigned = m.truncateToFit(g, &epochMember{id: mb.id}, c.assigned.Sorted())
		all = append(all, g.profileRecord(mb.id, p), g.targetRecord(mb.id, c.assigned), g.currentRecord(mb.id, c))
	}
	all = append(all, g.targetEpochRecord(l.generation, 0))
	for _, r := range all {
		g.applyConsumer(r, false)
	}
	b.replaces = &conversion{classic: old, records: all}
	return g, nil
}

// lastAssignments returns a function that looks up the last assignment of a member. An interrupted
// rebalance clears member.assignment, although a cooperative consumer still reads those partitions.
// The function then returns the assignment stored in __consumer_offsets.
func (g *group) lastAssignments() func(*member) []byte {
	stored := map[string][]byte{}
	if g.stored != nil {
		for _, s := range g.stored.members {
			stored[s.id] = s.assignment
		}
	}
	return func(mb *member) []byte {
		if len(mb.assignment) > 0 {
			return mb.assignment
		}
		return stored[mb.id]
	}
}

// unusedGenerations is added to the generation that is stored when a consumer group becomes a
// classic group. If another coordinator loads that record, no member has its generation, so all
// must rejoin. The real generation never catches up, because the record is replaced long before
// this many rebalances.
const unusedGenerations = 1000

// downgrade converts a consumer group that has only classic members into a classic group, and
// starts a rebalance. It reports whether it converted the group.
func (m *Machine) downgrade(g *epochGroup) bool {
	if !m.cluster.Downgrade || len(g.members) == 0 || g.classicMembers < len(g.members) || len(g.members) > m.config().MaxSize {
		return false
	}
	for _, mb := range g.members {
		if len(mb.classic.Protocols) == 0 {
			return false
		}
	}
	l := newLive(m.wallMs)
	l.state, l.generation, l.protocolType = Stable, g.epoch, consumerProtocolType
	for _, mb := range g.sorted() {
		l.add(&member{
			id: mb.id, instanceID: mb.instance, clientID: mb.clientID, clientHost: mb.clientHost,
			rebalanceTimeoutMs: mb.rebalanceTimeoutMs, sessionTimeoutMs: mb.classic.SessionTimeoutMs,
			protocols: protocolsOf(mb.classic), assignment: m.classicAssignment(mb, slices.Concat(mb.assigned, mb.revoking).Sorted()),
		})
	}
	l.protocol = new(l.selectProtocol())
	l.topics = l.subscribedTopics()
	// The last member with the consumer protocol has left, and its partitions are unassigned until
	// the rebalance below. If a failover interrupted that rebalance, the next coordinator would
	// load the group as Stable, and nobody would read those partitions. So store a generation that
	// no member has, which forces all members to rejoin after a failover.
	l.generation += unusedGenerations
	record := groupRecord(g.id, l)
	l.generation = g.epoch
	if len(record.Key)+len(record.Value) > m.maxRecordBytes() {
		return false
	}
	m.eraseGroup(g)
	m.out.Append(record)
	classic := m.groups[g.id]
	if classic == nil {
		classic = m.create(g.id)
	}
	classic.live = l
	for _, mb := range l.order {
		m.expectHeartbeat(classic, mb, int64(mb.sessionTimeoutMs))
	}
	m.prepareRebalance(classic, "its last member with the consumer protocol left, so it is a classic group again")
	return true
}
