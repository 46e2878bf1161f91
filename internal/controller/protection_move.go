package controller

import (
	"fmt"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// protectedMove is a reassignment of a partition of a protected topic. The replicas may differ already, so it is refused only if it makes
// things worse: a broker that keeps less, or one that is dead, can be replaced.
type protectedMove struct {
	topic    string
	p        *metadata.Partition
	target   []int32
	settings pendingSettings
}

func (m *machine) checkProtectedMove(topic string, p *metadata.Partition, target []int32) *apiError {
	if !m.isProtected(topic) {
		return nil
	}
	move := protectedMove{topic, p, target, m.newPendingSettings()}
	if err := move.checkAdded(); err != nil {
		return err
	}
	if err := move.checkLeaving(); err != nil {
		return err
	}
	return move.checkLeaders()
}

// keepsLess returns the refusal if a broker keeps less than any of some others. All must be registered.
func (v protectedMove) keepsLess(broker int32, others ...int32) *apiError {
	overrides := v.settings.of(metadata.TopicConfig, v.topic)
	for _, other := range others {
		if removal := config.RemovesSooner(v.settings.inherited(other).With(overrides), v.settings.inherited(broker).With(overrides)); removal != nil {
			return refuseProtected(v.topic, fmt.Sprintf("and broker %d would remove its records sooner than broker %d, with %s. "+
				"The move is possible if the topic sets %s itself", broker, other, removal, removal.Key))
		}
	}
	return nil
}

// sources returns the replicas whose records count. The file of an unregistered broker is not known. One that is down would take the log
// start of the leader at its return.
func (v protectedMove) sources() []int32 {
	return slices.DeleteFunc(slices.Clone(v.p.Replicas), func(id int32) bool {
		b := v.settings.image.Broker(id)
		return b == nil || b.Fenced && v.p.Leader != metadata.NoLeader
	})
}

// checkAdded demands that a new replica keeps as much as all others, or as one that it replaces. For a dead one, as much as the
// leader is enough.
func (v protectedMove) checkAdded() *apiError {
	for _, added := range difference(v.target, v.p.Replicas) {
		if b := v.settings.image.Broker(added); b != nil && !b.HonoursProtection() {
			return refuseProtected(v.topic, fmt.Sprintf("which broker %d would ignore, because it runs Apache Kafka or an older release", added))
		}
		replaces := func(id int32) bool {
			isDead := v.p.Leader != metadata.NoLeader && !slices.Contains(v.sources(), id)
			return isDead && v.keepsLess(added, v.p.Leader) == nil || v.settings.image.Broker(id) != nil && v.keepsLess(added, id) == nil
		}
		if err := v.keepsLess(added, v.sources()...); err != nil && !slices.ContainsFunc(difference(v.p.Replicas, v.target), replaces) {
			return err
		}
	}
	return nil
}

// checkLeaving demands that for each replica that leaves, another one keeps as much.
func (v protectedMove) checkLeaving() *apiError {
	for _, leaving := range difference(v.sources(), v.target) {
		if !slices.ContainsFunc(v.target, func(id int32) bool { return v.keepsLess(id, leaving) == nil }) {
			return v.keepsLess(v.target[0], leaving)
		}
	}
	return nil
}

// checkLeaders looks at the replicas that the move makes leaders, because a leader raises the log start for all: a new preferred one, and
// the first one in sync if the leader leaves.
func (v protectedMove) checkLeaders() *apiError {
	present := []int32{v.p.Leader}
	if v.p.Leader == metadata.NoLeader {
		present = v.sources()
	}
	if err := v.keepsLess(v.target[0], present...); err != nil && v.target[0] != v.p.Replicas[0] {
		return err
	}
	if len(difference(present, v.target)) == 0 {
		return nil
	}
	for _, id := range v.target {
		err := v.keepsLess(id, present...)
		if err != nil || v.p.InISR(id) || !v.p.IsReplica(id) {
			return err
		}
	}
	return nil
}
