package group

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

// epochGroup is a consumer, share or streams group. Three epochs drive it (KIP-848):
//
//  1. The group epoch rises when members, subscriptions or topics change.
//  2. An assignor computes the target assignment for that epoch.
//  3. Each member moves to its target with its own heartbeats, and takes the epoch when it has given up what it must.
//
// Only records change the fields above soft.
type epochGroup struct {
	id   string
	kind Kind

	epoch       int32
	topicsHash  int64 // of the topics and subscriptions that the epoch was made for; see epoch_hash.go
	targetEpoch int32
	targetMs    int64
	target      map[string]assign.Tasks
	members     map[string]*epochMember

	regexes  map[string]*records.ConsumerRegex // consumer groups
	shared   records.ShareTopics               // share groups
	topology *records.StreamsTopology          // streams groups
	configs  []records.KeyValue                // streams groups: the settings that the epoch was made for

	epochIndex

	soft groupSoft
}

// groupSoft is lost in a failover. The next heartbeats rebuild it, except for a request to shut down.
type groupSoft struct {
	retryMs int64 // topics are being created, or share state is being changed; do not ask again before this time

	// expressions is the state of each regular expression that a consumer group subscribes to.
	expressions map[string]*expression

	// ledgerFor records the inputs for which prepareState last found no work for a share group.
	ledgerFor inputs
	// checkMs is when a share group next checks that its initialized partitions still have state.
	checkMs int64

	targetSoft
	streamsSoft
}

// firstEpoch is the epoch of a group before its first member joins.
const firstEpoch = 1

func newEpochGroup(id string, kind Kind) *epochGroup {
	return &epochGroup{
		id: id, kind: kind, epoch: firstEpoch, targetEpoch: firstEpoch,
		target: map[string]assign.Tasks{}, members: map[string]*epochMember{}, regexes: map[string]*records.ConsumerRegex{},
		epochIndex: newEpochIndex(),
	}
}

// epochMember is a member of an epochGroup.
type epochMember struct {
	id string
	profile
	current
	profileHash uint64 // its part of subscriptionsHash

	// The rest is lost in a failover. Then all deadlines start again.
	session  timer
	deadline timer // to revoke; for a classic member to join or sync
	dueMs    int64 // when its next heartbeat is expected
	progress *progress
	view     *regexView // nil unless it has had a regular expression

	blocked   blockage     // when it last found that none of the tasks that it waits for is free
	successor *epochMember // the static member that has replaced it
}

// profile is what a member has said about itself.
type profile struct {
	instance, rack       *string
	clientID, clientHost string
	rebalanceTimeoutMs   int32

	topics   []string // sorted
	regex    string
	assignor *string
	classic  *records.ClassicMember // nil unless it uses the classic protocol

	topologyEpoch int32
	process       string
	endpoint      *records.Endpoint
	tags          []records.KeyValue // sorted
}

// current is how far a member has come towards its target.
type current struct {
	epoch, previousEpoch int32
	state                memberState
	assigned, revoking   assign.Tasks
	since                map[assign.Task]int32 // the epoch in which it got each active task
}

type memberState int8

const (
	settled    memberState = iota
	unrevoked              // it must give up tasks before it gets the next epoch
	unreleased             // it waits for tasks that others still have
)

// The epochs with which a member joins and leaves.
const (
	joinEpoch  = 0
	leaveEpoch = -1
	awayEpoch  = -2 // a static member will come back, and keeps its tasks for a session timeout
)

func (c *current) holds(t assign.Task) bool { return c.assigned.Has(t) || c.revoking.Has(t) }

// counts says how many members have each key.
type counts map[string]int

func (c counts) add(by int, keys ...string) {
	for _, key := range keys {
		n := c[key] + by
		put(c, key, n, n == 0 || key == "")
	}
}

// sorted returns the members by id.
func (g *epochGroup) sorted() []*epochMember {
	return slices.SortedFunc(maps.Values(g.members), func(a, b *epochMember) int { return cmp.Compare(a.id, b.id) })
}

// state returns the name of the group's state.
func (m *Machine) state(g *epochGroup) string {
	switch {
	case len(g.members) == 0:
		return "Empty"
	case g.kind == Share:
		return "Stable"
	case g.kind == Streams && !isReady(m.planOf(g)):
		return "NotReady"
	case g.epoch > g.targetEpoch:
		return "Assigning"
	case g.settledAt[g.targetEpoch] < len(g.members):
		return "Reconciling"
	}
	return "Stable"
}

// topicsOfRegex returns the sorted names that are stored for a regular expression.
func (g *epochGroup) topicsOfRegex(regex string) []string {
	if r := g.regexes[regex]; r != nil {
		return r.Topics
	}
	return nil
}

// topicsOfTopology returns the names of all topics of the topology, some perhaps twice.
func (g *epochGroup) topicsOfTopology() []string {
	if g.topology == nil {
		return nil
	}
	return slices.Collect(topology.Topics(g.topology.Subtopologies))
}

// consumed returns the sorted names of the topics that any member reads.
func (g *epochGroup) consumed() []string {
	names := slices.Collect(maps.Keys(g.names))
	for _, r := range g.regexes {
		names = append(names, r.Topics...)
	}
	if g.topology != nil && len(g.members) > 0 {
		for i := range g.topology.Subtopologies {
			names = append(names, topology.Inputs(&g.topology.Subtopologies[i])...)
		}
	}
	return sortedSet(names)
}

// sortedSet sorts in place and removes duplicates. It returns nil for an empty list.
func sortedSet[T cmp.Ordered](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// setOf returns a topic id as the set of a task, and topicID the reverse.
func setOf(id [16]byte) string { return string(id[:]) }

func topicID(set string) [16]byte { return [16]byte([]byte(set)) }

// convert returns a list of f's results, which is not nil.
func convert[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	for i := range list {
		out[i] = f(list[i])
	}
	return out
}
