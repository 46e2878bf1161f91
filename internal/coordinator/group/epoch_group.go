package group

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/records"
)

// epochGroup is a consumer, share or streams group. A rebalance has three steps, each with its own
// epoch (KIP-848):
//
//  1. The group epoch rises when members, subscriptions or topics change.
//  2. An assignor computes the target assignment, and the target epoch catches up with the group
//     epoch.
//  3. Each member revokes the tasks that are not in its target, and its member epoch then catches
//     up with the target epoch.
//
// All fields except soft change only when a record is applied.
type epochGroup struct {
	id       string
	kind     Kind
	position int64 // the machine's position when the group's last record was applied

	epoch       int32
	topicsHash  int64 // the result of stateHash when epoch was last raised
	targetEpoch int32
	targetMs    int64
	target      map[string]assign.Tasks
	targeted    map[string]*targetedSet // by assign.Task.Set; empty in a share group
	members     map[string]*epochMember

	regexes  map[string]*records.ConsumerRegex // the topics that match each regex subscription of a consumer group
	shared   records.ShareTopics               // a share group's partitions that have state at the share coordinators
	topology *records.StreamsTopology          // the topology of a streams group
	configs  []records.KeyValue                // a streams group's assignment settings at the current group epoch

	epochIndex

	soft groupSoft
}

// groupSoft is the part of an epochGroup that is not stored, and so is lost in a failover. The next
// heartbeats rebuild all of it, except for a Streams application's request to shut down.
type groupSoft struct {
	// retryMs is the earliest time at which the group may again ask the broker to create topics or
	// to change share state (see Work). Until then, the previous attempt is still running or has
	// just failed.
	retryMs int64

	// expressions is the state of each regular expression that a consumer group subscribes to.
	expressions map[string]*expression

	// ledgerFor lets a share group's heartbeats skip the search for partitions whose share state
	// must be initialized or deleted. When a search finds nothing, ledgerFor remembers the versions
	// of the topics and subscriptions. The next search runs only after these versions have changed.
	ledgerFor inputs
	// checkMs is when a share group next verifies that the share coordinators still have the state
	// of its initialized partitions.
	checkMs int64
	// heardMs is when a member of a share group last sent a heartbeat, by the wall clock.
	heardMs int64

	targetSoft
	streamsSoft
}

// firstEpoch is the epoch of a group before its first member joins.
const firstEpoch = 1

func newEpochGroup(id string, kind Kind) *epochGroup {
	return &epochGroup{
		id: id, kind: kind, epoch: firstEpoch, targetEpoch: firstEpoch,
		target: map[string]assign.Tasks{}, members: map[string]*epochMember{}, regexes: map[string]*records.ConsumerRegex{},
		targeted: map[string]*targetedSet{}, epochIndex: newEpochIndex(),
	}
}

// epochMember is a member of an epochGroup.
type epochMember struct {
	id string
	profile
	current
	profileHash uint64 // the member's contribution to the group's subscriptionsHash

	// The remaining fields are lost in a failover, after which all timeouts start again.
	session  timer
	deadline timer // limits the time to revoke tasks, or for a classic member to join or sync
	dueMs    int64 // when the member's next heartbeat is expected
	progress *progress
	// view caches which of the topics matched by the member's regex subscription it may access. It
	// is nil if the member never used a regex.
	view *regexView

	// blocked is the group's state at the member's last reconciliation. A member that waits for
	// other members' tasks need not be reconciled again until that state changes.
	blocked   reconcileInputs
	successor *epochMember // the static member that has replaced this member, or nil
}

// profile is the metadata that a member sends about itself, including its subscription.
type profile struct {
	instance, rack       *string
	clientID, clientHost string
	rebalanceTimeoutMs   int32

	topics   []string // subscribed topic names, sorted
	regex    string
	assignor *string
	classic  *records.ClassicMember // nil unless the member uses the classic protocol

	topologyEpoch int32
	process       string
	endpoint      *records.Endpoint
	tags          []records.KeyValue // client tags, sorted by key
}

// current is a member's current assignment and epoch, which may lag behind its target.
type current struct {
	epoch, previousEpoch int32
	state                memberState
	assigned, revoking   assign.Tasks
	since                map[assign.Task]int32 // the member epoch in which each active task was assigned
}

type memberState int8

const (
	settled    memberState = iota
	unrevoked              // the member must revoke tasks before it gets the next epoch
	unreleased             // the member waits for tasks that other members still own
)

// The epochs with which a member joins and leaves.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2 // a static member leaves temporarily, and keeps its tasks for a session timeout
)

func (c *current) holds(t assign.Task) bool { return c.assigned.Has(t) || c.revoking.Has(t) }

// counts is a multiset of strings. It contains neither zero counts nor the empty string.
type counts map[string]int

func (c counts) add(by int, keys ...string) {
	for _, key := range keys {
		n := c[key] + by
		put(c, key, n, n == 0 || key == "")
	}
}

// sorted returns the members, sorted by id.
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

// topicsOfRegex returns the sorted names of the topics that matched a subscription's regular
// expression when it was last resolved.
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

// setOf converts a topic id to the form of assign.Task.Set. topicID converts it back.
func setOf(id [16]byte) string { return string(id[:]) }

func topicID(set string) [16]byte { return [16]byte([]byte(set)) }

// convert applies f to each element of list, and returns the results. It never returns nil.
func convert[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	for i := range list {
		out[i] = f(list[i])
	}
	return out
}
