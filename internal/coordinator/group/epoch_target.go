package group

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
)

// targetSoft is the part of groupSoft that belongs to the group epoch and the target assignment.
type targetSoft struct {
	hash       int64  // of the group's topics as they are now
	hashFor    inputs // what hash was computed from
	assignedMs int64  // targetMs by the monotonic clock
	movedMs    int64  // when the epoch or the target last changed
}

// updateEpoch raises the group epoch if the caller says so, or if topics or settings have changed.
func (m *Machine) updateEpoch(g *epochGroup, changed bool) {
	m.updatePlan(g)
	if !m.isCurrent(g, &g.soft.hashFor) {
		g.soft.hash = m.hashTopics(g)
		g.soft.hashFor = m.inputsOf(g)
	}
	hash := g.soft.hash
	if configs := m.assignmentConfigs(g); changed || hash != g.topicsHash || !slices.Equal(configs, g.configs) {
		m.write(g.epochRecord(g.epoch+1, hash, configs))
		g.soft.movedMs = m.now
	}
}

// hashTopics returns a number that changes with the ids and sizes of the group's topics. Kafka computes another one, so a group gets a
// new epoch when it moves between the two.
func (m *Machine) hashTopics(g *epochGroup) int64 {
	names := g.consumed()
	if g.topology != nil {
		names = slices.Collect(topology.Topics(g.topology.Subtopologies))
	}
	h, sizes := fnv.New64a(), m.sizes(g, names)
	for _, set := range slices.Sorted(maps.Keys(sizes)) {
		h.Write(binary.BigEndian.AppendUint32([]byte(set), uint32(sizes[set])))
	}
	return int64(h.Sum64())
}

// sizes returns how many partitions of each topic can be assigned. In a share group they must have their state first.
func (m *Machine) sizes(g *epochGroup, topics []string) assign.Sizes {
	sizes, initialized := assign.Sizes{}, tasksOf(g.shared.Initialized)
	for _, name := range topics {
		t := m.cluster.Topics.Topic(name)
		if t == nil {
			continue
		}
		set, n := setOf(t.ID), int32(len(t.Partitions))
		for p := int32(0); g.kind == Share && p < n; p++ {
			if !initialized.Has(assign.Task{Set: set, Partition: p}) {
				n = p
			}
		}
		sizes[set] = n
	}
	return sizes
}

// subscription returns the sorted sets of the existing topics that a member subscribes to.
func (m *Machine) subscription(g *epochGroup, mb *epochMember) (sets []string) {
	for _, name := range g.topicsOf(mb) {
		if t := m.cluster.Topics.Topic(name); t != nil {
			sets = append(sets, setOf(t.ID))
		}
	}
	return sortedSet(sets)
}

// updateTarget computes the assignment of the group epoch, at most once in each assignment interval (KIP-1263).
func (m *Machine) updateTarget(g *epochGroup, asking *epochMember) {
	age := m.now - g.soft.assignedMs // negative if the clock of the previous coordinator was ahead
	if g.targetEpoch >= g.epoch || m.now < g.soft.delayUntilMs || age >= 0 && age < int64(m.limits(g).AssignmentIntervalMs) {
		return
	}
	members := m.nextToAsk(g, asking)
	var result []assign.Tasks
	if g.kind == Streams {
		result = m.assignTasks(g, members)
	} else {
		result = m.assignPartitions(g, members)
	}
	for i, mb := range members {
		if old, had := g.target[mb.id]; !had || !slices.Equal(old, result[i]) {
			m.write(g.targetRecord(mb.id, m.storable(g, mb, result[i])))
		}
	}
	m.write(g.targetEpochRecord(g.epoch, m.wallMs))
	g.soft.assignedMs, g.soft.movedMs = m.now, m.now
	m.logger.Info("group has a new assignment", "group", g.id, "epoch", g.epoch, "members", len(members), "assignor", m.assignor(g))
}

// nextToAsk orders the members by their next heartbeat, so that a free partition goes to one that learns of it soon. Members that are
// late come last: they may be dead.
func (m *Machine) nextToAsk(g *epochGroup, asking *epochMember) []*epochMember {
	asking.dueMs = m.now
	members := g.sorted()
	slices.SortStableFunc(members, func(a, b *epochMember) int { return cmp.Compare(uint64(a.dueMs-m.now), uint64(b.dueMs-m.now)) })
	return members
}

// storable cuts a target down to what fits into the member's record, even if each topic is listed twice there: kept and revoked.
func (m *Machine) storable(g *epochGroup, mb *epochMember, ts assign.Tasks) assign.Tasks {
	room := m.maxRecordBytes() - len(g.id) - len(mb.id)
	for i, t := range ts {
		if room -= 8; i == 0 || ts[i-1].Set != t.Set {
			room -= 2 * (len(t.Set) + 16)
		}
		if room < 0 {
			m.logger.Error("the assignment of a member does not fit into a record, so nobody reads some partitions; add members or raise the limit",
				"group", g.id, "member", mb.id, "unassigned", len(ts)-i, "setting", "max.message.bytes of "+Topic)
			return ts[:i]
		}
	}
	return ts
}

func (m *Machine) assignPartitions(g *epochGroup, members []*epochMember) []assign.Tasks {
	in := make([]assign.Member, len(members))
	for i, mb := range members {
		in[i] = assign.Member{ID: mb.id, Instance: orEmpty(mb.instance), Had: g.target[mb.id]}
		if i > 0 && mb.regex == members[i-1].regex && slices.Equal(mb.topics, members[i-1].topics) {
			in[i].Topics = in[i-1].Topics
		} else {
			in[i].Topics = m.subscription(g, mb)
		}
	}
	sizes := m.sizes(g, g.consumed())
	switch m.assignor(g) {
	case "simple":
		return assign.Simple(in, sizes)
	case "range":
		return assign.Range(in, sizes)
	}
	return assign.Uniform(in, sizes)
}

// assignor returns the name of the group's assignor. In a consumer group it is the one that most members ask for.
func (m *Machine) assignor(g *epochGroup) string {
	switch g.kind {
	case Share:
		return "simple"
	case Streams:
		return "sticky"
	}
	votes := counts{}
	for _, mb := range g.members {
		votes.add(1, orEmpty(mb.assignor))
	}
	return slices.MaxFunc(m.cluster.Assignors, func(a, b string) int { return votes[a] - votes[b] })
}
