package group

import "slices"

// group is a classic group, or a group that has only offsets. It combines the stored metadata with
// the current in-memory state.
type group struct {
	id     string
	stored *stored // nil: the group only has offsets and never had members (a simple group)
	live   *live   // nil while the partition is loading
}

// The stored type is a group's metadata as last written to __consumer_offsets. It is written when
// the leader sends its assignment, and when the group becomes empty.
type stored struct {
	protocolType string // "" if unknown
	generation   int32
	protocol     *string
	leader       *string
	timestampMs  int64 // time of the last change of state, -1 if unknown
	members      []storedMember

	assigned map[string]assignedTopic // derived from members, and from earlier records
	position int64                    // of the record
}

type storedMember struct {
	id, clientID, clientHost             string
	instanceID                           *string
	rebalanceTimeoutMs, sessionTimeoutMs int32
	subscription, assignment             []byte
}

// live is the in-memory state of a classic group: the current generation, and any rebalance in
// progress. It is soft state, which a failover resets to the stored generation. The members of that
// generation stay members, and get new heartbeat deadlines. Members that were joining or syncing
// must send JoinGroup again.
type live struct {
	state       State
	previous    State
	timestampMs int64 // time of the last change of state, -1 if unknown

	generation   int32
	protocolType string // "" if the group never had members
	protocol     *string
	leader       string // member id, "" without members

	members   map[string]*member
	joinOrder                   // the order of the members in records and responses
	static    map[string]string // instance id -> member id
	offered   map[string]int    // protocol -> number of members that offer it
	awaitJoin int               // number of members that wait for the end of the join phase

	pendingIDs map[string]*timer   // assigned member ids (KIP-394) that have not joined yet
	unsynced   map[string]struct{} // members that have not sent SyncGroup yet
	topics     map[string]struct{} // topics that the members subscribe to; nil: unknown

	newMemberAdded bool // a member has joined since the initial delay started or was last extended
	joinTimer      timer
	syncTimer      timer
}

func newLive(now int64) *live {
	return &live{
		state: Empty, previous: Dead, timestampMs: now,
		members: map[string]*member{}, static: map[string]string{}, offered: map[string]int{},
		pendingIDs: map[string]*timer{}, unsynced: map[string]struct{}{},
	}
}

// liveFrom returns the live state of a group that was loaded from the log.
func liveFrom(s *stored) *live {
	l := newLive(-1)
	if s == nil {
		return l
	}
	l.timestampMs = s.timestampMs
	l.generation = s.generation
	l.protocol = s.protocol
	for _, sm := range s.members {
		m := &member{
			id: sm.id, instanceID: sm.instanceID, clientID: sm.clientID, clientHost: sm.clientHost,
			rebalanceTimeoutMs: sm.rebalanceTimeoutMs, sessionTimeoutMs: sm.sessionTimeoutMs, assignment: sm.assignment,
		}
		if s.protocol != nil {
			m.protocols = []protocol{{*s.protocol, sm.subscription}}
		}
		l.add(m)
	}
	l.protocolType = s.protocolType
	if len(l.members) > 0 {
		l.state = Stable
		if s.leader != nil && l.members[*s.leader] != nil {
			l.leader = *s.leader
		}
	}
	l.topics = l.subscribedTopics()
	return l
}

// become moves the group to the state next. It panics if that transition is not allowed.
func (l *live) become(next State, now int64) {
	if !l.state.mayBecome(next) {
		panic("group: " + l.state.String() + " cannot become " + next.String())
	}
	l.previous, l.state, l.timestampMs = l.state, next, now
}

// canRebalance reports whether a rebalance may start.
func (l *live) canRebalance() bool { return l.state.mayBecome(PreparingRebalance) }

func (l *live) add(m *member) {
	if m.instanceID != nil {
		l.static[*m.instanceID] = m.id
	}
	if l.leader == "" {
		l.leader = m.id
	}
	l.members[m.id] = m
	l.insert(l.newest, m, nil)
	l.countProtocols(m, 1)
	if m.awaitsJoin() {
		l.awaitJoin++
	}
}

func (l *live) remove(m *member) {
	delete(l.members, m.id)
	l.link(m.older, m.newer)
	l.countProtocols(m, -1)
	if m.awaitsJoin() {
		l.awaitJoin--
	}
	if m.instanceID != nil {
		delete(l.static, *m.instanceID)
	}
	if l.leader == m.id {
		l.leader = ""
		if l.oldest != nil {
			l.leader = l.oldest.id
		}
	}
	delete(l.unsynced, m.id)
}

func (l *live) countProtocols(m *member, by int) {
	for i := range m.protocols {
		name := m.protocols[i].name
		l.offered[name] += by
		if l.offered[name] == 0 {
			delete(l.offered, name)
		}
	}
}

// allJoined reports whether all expected members have joined.
func (l *live) allJoined() bool { return l.awaitJoin == len(l.members) && len(l.pendingIDs) == 0 }

// rebalanceTimeoutMs returns how long members may take to join: the longest timeout of any member.
func (l *live) rebalanceTimeoutMs() int64 {
	var longest int32
	for _, m := range l.order {
		longest = max(longest, m.rebalanceTimeoutMs)
	}
	return int64(longest)
}

// electJoined keeps the leader if it has joined the current rebalance, and otherwise elects the
// oldest member that has. It returns false if no member has joined.
func (l *live) electJoined() bool {
	if leader := l.members[l.leader]; leader != nil && leader.awaitsJoin() {
		return true
	}
	for _, m := range l.order {
		if m.awaitsJoin() {
			l.leader = m.id
			return true
		}
	}
	return false
}

// supports reports whether a member with these protocols may join the group.
func (l *live) supports(protocolType string, ps []protocol) bool {
	if l.state == Empty {
		return protocolType != "" && len(ps) > 0
	}
	return l.protocolType == protocolType && slices.ContainsFunc(ps, func(p protocol) bool {
		return l.offered[p.name] == len(l.members)
	})
}

// usesConsumerProtocol reports whether the members are consumers, whose protocol metadata contains
// their subscriptions.
func (l *live) usesConsumerProtocol() bool { return l.protocolType == consumerProtocolType }

// subscribes reports whether any member subscribes to topic. If the subscriptions are unknown, it
// assumes so, provided that the members are consumers.
func (l *live) subscribes(topic string) bool {
	if l.topics == nil {
		return l.usesConsumerProtocol()
	}
	_, ok := l.topics[topic]
	return ok
}
