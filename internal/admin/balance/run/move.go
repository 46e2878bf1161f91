package run

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

// move tracks the change of one partition from planning to completion.
type move struct {
	ident.TopicPartition
	topicID  [16]byte // topicID is zero if unknown.
	from, to []int32
	// betweenDirs lists the brokers on which the replica moves to another log directory.
	betweenDirs []int32
	// places lists the target directories of new replicas and of moves within a broker. It is empty
	// for a move taken over from another run.
	places []plan.Place
	// leaderEntries and followerEntries are the brokers that this move throttles. They are listed
	// in the topic's leader.replication.throttled.replicas and
	// follower.replication.throttled.replicas, respectively.
	leaderEntries, followerEntries []int32

	// marked is set once the move is recorded in a cluster-wide dynamic setting. If this run
	// crashes, the next run uses that record to find the move's throttles.
	marked       bool
	adopted      bool // adopted is set if the move was taken over from another run.
	confirmed    bool // confirmed is set if the move is known to have started.
	inSyncBefore int  // inSyncBefore is the ISR size when the move started.

	copyProgress
	blockedSince time.Time // blockedSince is when the move became blocked, or zero.
	// unclearSince is when the controller and the broker's metadata began to disagree about this
	// move, or zero.
	unclearSince time.Time

	tiered bool
	// stuck is set if the move has made no progress for a while. It keeps running, but does not
	// count towards Options.Parallel.
	stuck bool
	// stuckSimilarity scores what this move shares with the stuck moves, such as a broker or the
	// topic. Moves with a high score are likely to get stuck too, so they are started last.
	stuckSimilarity int
}

// newMove converts a planned move. c is the cluster for which the plan was made.
func newMove(planned plan.Move, c *plan.Cluster) *move {
	m := &move{
		TopicPartition: ident.TopicPartition{Topic: planned.Topic, Partition: planned.Partition},
		from:           brokersOf(planned.From),
		to:             brokersOf(planned.To),
	}
	if topic := c.Topic(planned.Topic); topic != nil {
		m.topicID = topic.ID
		m.tiered = topic.Tiered
	}
	for _, place := range planned.To {
		broker := c.Broker(place.Broker)
		if place.Dir == "" || broker == nil || len(broker.Dirs) < 2 || slices.Contains(planned.From, place) {
			continue
		}
		m.places = append(m.places, place)
		if slices.Contains(m.from, place.Broker) {
			m.betweenDirs = append(m.betweenDirs, place.Broker)
		}
	}
	m.total = planned.Bytes * int64(len(m.receivers()))
	return m
}

func brokersOf(places []plan.Place) []int32 {
	brokers := make([]int32, len(places))
	for i, place := range places {
		brokers[i] = place.Broker
	}
	return brokers
}

func topicsOf(moves []*move) []string {
	topics := map[string]bool{}
	for _, m := range moves {
		topics[m.Topic] = true
	}
	return sortedKeys(topics)
}

// adding returns the brokers that gain a new replica.
func (m *move) adding() []int32 {
	var brokers []int32
	for _, id := range m.to {
		if !slices.Contains(m.from, id) {
			brokers = append(brokers, id)
		}
	}
	return brokers
}

// receivers returns the brokers that copy data for this move. A move without receivers completes as
// soon as the controller accepts it.
func (m *move) receivers() []int32 { return append(m.adding(), m.betweenDirs...) }

// key returns a string that is the same when a later plan contains the same move.
func (m *move) key() string { return fmt.Sprint(m.TopicPartition, m.to, m.places) }

func (m *move) public(ours bool) Move {
	return Move{Topic: m.Topic, Partition: m.Partition, From: m.from, To: m.to, Bytes: m.total, Copied: m.total - m.remaining(), Ours: ours}
}

// outcome is the observed state of a requested move.
type outcome int

const (
	underWay   outcome = iota
	unclear            // The controller and the broker's possibly stale metadata disagree.
	complete           // the replicas are where they should be
	notBegun           // the request has not reached the cluster
	undone             // Another user cancelled the move, or restored the old replicas.
	superseded         // The topic was deleted, or the partition was moved elsewhere.
)

// outcome determines what has become of a requested move, according to the cluster state f.
func (m *move) outcome(f *facts) outcome {
	state, exists := f.partitions[m.TopicPartition]
	r, reassigning := f.reassignments[m.TopicPartition]
	switch {
	case !exists && reassigning && !f.current:
		return unclear
	case !exists || !m.isOfTopic(state):
		return superseded
	case reassigning && sameBrokers(r.to, m.to):
		return underWay
	case reassigning && m.confirmed && sameBrokers(r.to, m.from):
		return undone
	case reassigning:
		return superseded
	}
	// If a reassignment removes no replicas, the metadata shows the final replica list from the
	// start. So in stale metadata, the final list does not prove that the move has completed.
	// Unless the metadata is known to be current, also require the new replicas to be in the ISR.
	arrived := slices.Equal(state.replicas, m.to) && (f.current || containsAll(state.isr, m.adding()))
	switch {
	case arrived:
		return m.outcomeOfDirs(f)
	case !f.current:
		return unclear
	case !sameBrokers(state.replicas, m.from):
		return superseded
	case !m.confirmed:
		return notBegun
	case sameBrokers(m.from, m.to):
		return superseded
	}
	return undone
}

func (m *move) isOfTopic(state partitionState) bool {
	return m.topicID == [16]byte{} || m.topicID == state.topicID
}

// outcomeOfDirs returns the state of the part of a move that copies replicas between the log
// directories of one broker. It relies on each broker's description of its own logs, which, unlike
// metadata, cannot lag.
func (m *move) outcomeOfDirs(f *facts) outcome {
	result := complete
	for _, broker := range m.betweenDirs {
		d := f.disks[broker]
		if d == nil {
			if m.confirmed || !m.adopted {
				return underWay
			}
			continue
		}
		if _, copying := d.futures[m.TopicPartition]; copying {
			return underWay
		}
		log, stored := d.logs[m.TopicPartition]
		if m.adopted || stored && slices.Contains(m.places, plan.Place{Broker: broker, Dir: d.dirs[log.dir].Path}) {
			continue
		}
		result = superseded
	}
	return result
}

// objection explains why a planned move must not start in the current state of the cluster, or
// returns "".
//
// A move that passes these checks cannot leave the partition short of in-sync replicas. The
// controller removes the old replicas only when all new replicas are in sync, and a move normally
// adds at least as many replicas as it removes. A move that lowers the replication factor starts
// only if all replicas that it keeps are in sync.
func (m *move) objection(f *facts) string {
	state, exists := f.partitions[m.TopicPartition]
	r, reassigning := f.reassignments[m.TopicPartition]
	switch {
	case !exists || !m.isOfTopic(state):
		return "its topic was deleted"
	case reassigning && slices.Equal(r.to, m.to):
		// The same reassignment is already in progress, so an earlier request got through after
		// all. Repeating it is harmless.
		return ""
	case reassigning || !slices.Equal(state.replicas, m.from):
		return "somebody else has reassigned it"
	case state.leader < 0 && len(m.receivers()) > 0:
		return "it has no leader"
	case len(m.to) < len(m.from) && !containsAll(state.isr, without(m.to, m.adding())):
		return "a replica that it would keep is not in sync"
	}
	for _, broker := range m.receivers() {
		reason := m.objectionOf(broker, f)
		if reason != "" {
			return reason
		}
	}
	return ""
}

// objectionOf explains why a broker cannot receive a replica of the move's partition, or returns
// "".
func (m *move) objectionOf(broker int32, f *facts) string {
	d := f.disks[broker]
	if d == nil {
		return f.whyUnavailable(broker)
	}
	chosen := slices.IndexFunc(m.places, func(p plan.Place) bool { return p.Broker == broker })
	bytes := f.size(f.partitions[m.TopicPartition].leader, m.TopicPartition)
	for _, dir := range d.dirs {
		allowed := chosen < 0 || m.places[chosen].Dir == dir.Path
		if allowed && !dir.Offline && !dir.Cordoned && (dir.Free == plan.Unknown || dir.Free >= bytes) {
			return ""
		}
	}
	return fmt.Sprintf("its log directory on broker %d is cordoned, offline or full", broker)
}

// obstacle explains what blocks a running move, or returns "" if the move is free to copy.
func (m *move) obstacle(f *facts) string {
	state := f.partitions[m.TopicPartition]
	for _, broker := range m.receivers() {
		if f.disks[broker] == nil {
			return f.whyUnavailable(broker)
		}
	}
	if state.leader < 0 {
		return "it has no leader"
	}
	if f.disks[state.leader] == nil && len(m.adding()) > 0 {
		return f.whyUnavailable(state.leader)
	}
	// Some Kafka versions complete a reassignment only when the retained replicas are also in sync.
	_, reassigning := f.reassignments[m.TopicPartition]
	behind := without(m.to, state.isr)
	if reassigning && len(behind) > 0 && containsAll(state.isr, m.adding()) {
		return fmt.Sprintf("its replica on broker %d is not in sync", behind[0])
	}
	return ""
}

// canBeTakenBack reports whether a reassignment can be cancelled safely. Cancelling removes the new
// replicas, even those in the ISR. If old replicas have dropped out of the ISR since the move
// began, the remaining ISR could then be too small for acks=all.
func (m *move) canBeTakenBack(f *facts) bool {
	isr := f.partitions[m.TopicPartition].isr
	rest := without(isr, m.adding())
	return len(rest) > 0 && len(rest) >= min(len(isr), m.inSyncBefore)
}
