package group

import (
	"encoding/binary"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/metadata"
)

// assignor returns the name of the group's assignor. In a consumer group it is the one that most
// members ask for.
func (m *Machine) assignor(g *epochGroup) string {
	switch g.kind {
	case Share:
		return "simple"
	case Streams:
		return "sticky"
	}
	return slices.MaxFunc(m.cluster.Assignors, func(a, b string) int { return g.assignors[a] - g.assignors[b] })
}

// subscribedTopics lists the topics that a member subscribes to. The slices are never modified in
// place, so an assignor may read them in the background.
type subscribedTopics struct {
	named []string
	regex string
	// matched is the group's stored list of the topics that match the regular expression.
	matched []string
	hidden  []string // matching topics that the member may not describe
}

func (g *epochGroup) subscriptionOf(mb *epochMember) subscribedTopics {
	return subscribedTopics{named: mb.topics, regex: mb.regex, matched: g.topicsOfRegex(mb.regex), hidden: mb.hiddenTopics()}
}

// has reports whether a topic is part of the subscription.
func (s subscribedTopics) has(topic string) bool {
	_, named := slices.BinarySearch(s.named, topic)
	_, matched := slices.BinarySearch(s.matched, topic)
	_, hidden := slices.BinarySearch(s.hidden, topic)
	return named || matched && !hidden
}

// These constants estimate the cost of computing an assignment, in units of coordinator.Job.Cost.
// partitionCost is charged per partition. subscriptionCost is charged per member and subscribed
// topic.
const (
	partitionCost    = 8
	subscriptionCost = 2
)

// partitionAssignor takes a snapshot of a consumer or share group, in time linear in the number of
// members. It returns a function that computes each member's partitions, and an estimate of that
// function's cost. The function uses only the snapshot, so it may run in the background.
func (m *Machine) partitionAssignor(g *epochGroup, members []*epochMember) (cost int64, run func() []assign.Tasks) {
	in := make([]assign.Member, len(members))
	subscriptions := make([]subscribedTopics, len(members))
	cost = partitionCost * g.soft.summary.partitions
	for i, mb := range members {
		in[i] = assign.Member{ID: mb.id, Instance: orEmpty(mb.instance), Had: g.target[mb.id]}
		s := g.subscriptionOf(mb)
		subscriptions[i] = s
		cost += int64(len(in[i].Had) + subscriptionCost*(len(s.named)+len(s.matched)))
	}
	assignor := assign.Uniform
	switch m.assignor(g) {
	case "simple":
		assignor = assign.Simple
	case "range":
		assignor = assign.Range
	}
	topics := m.cluster.Topics
	kind := g.kind
	initialized := g.shared.Initialized
	return cost, func() []assign.Tasks {
		lookup := newSetLookup(topics, assignablePartitions(kind, initialized))
		for i, s := range subscriptions {
			in[i].Topics = lookup.setsOf(s)
		}
		return assignor(in, lookup.sizes)
	}
}

// setLookup converts the members' subscriptions into lists of topic ids for an assignor. It looks
// each topic up once, and members with the same subscription share one list.
type setLookup struct {
	topics     Topics
	assignable func(*metadata.Topic) int32

	sizes  assign.Sizes
	byName map[string]string
	lists  map[string][]string
}

func newSetLookup(topics Topics, assignable func(*metadata.Topic) int32) *setLookup {
	return &setLookup{
		topics:     topics,
		assignable: assignable,
		sizes:      assign.Sizes{},
		byName:     map[string]string{},
		lists:      map[string][]string{},
	}
}

// setsOf returns the sorted ids of the subscribed topics that exist. Each id is a string of 16 raw
// bytes, as the assignors expect.
func (l *setLookup) setsOf(s subscribedTopics) []string {
	key := appendText(nil, s.regex)
	key = binary.AppendUvarint(key, uint64(len(s.named)))
	for _, name := range s.named {
		key = appendText(key, name)
	}
	hidden := commonNames(s.matched, s.hidden)
	for _, name := range hidden {
		key = appendText(key, name)
	}
	sets, known := l.lists[string(key)]
	if known {
		return sets
	}
	for _, name := range slices.Concat(s.named, namesWithout(s.matched, hidden)) {
		if set := l.setOf(name); set != "" {
			sets = append(sets, set)
		}
	}
	sets = sortedSet(sets)
	l.lists[string(key)] = sets
	return sets
}

func (l *setLookup) setOf(name string) string {
	if set, known := l.byName[name]; known {
		return set
	}
	t := l.topics.Topic(name)
	if t == nil {
		return ""
	}
	set := setOf(t.ID)
	l.byName[name] = set
	l.sizes[set] = l.assignable(t)
	return set
}

// appendText appends a text with its length, so that two lists of texts have the same bytes only if
// they are equal.
func appendText(b []byte, text string) []byte {
	b = binary.AppendUvarint(b, uint64(len(text)))
	return append(b, text...)
}
