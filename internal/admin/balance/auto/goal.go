package auto

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/metadata"
)

// goal is what the automatic balancer asks the reassignment planner to achieve. It may leave out
// work that cannot be done now, such as topics that cannot be moved off a dead broker.
type goal struct {
	plan.Goal
	left error // left explains why part of the work is omitted, or is nil.
}

// prepare translates a decision of the automatic balancer into a goal for the reassignment planner.
// If the decision is to move replicas to new brokers, prepare also sets balance.auto.state=filling
// on those brokers.
func (w *worker) prepare(d policy.Decision) (goal, error) {
	var image *metadata.Image
	w.withPolicy(func(_ *policy.Policy, current *metadata.Image) { image = current })
	if image == nil {
		return goal{}, turnedOff
	}
	if d.Action == policy.Replace {
		return replacing(image, d.Brokers[0])
	}
	err := w.checkNothingMoves()
	if err != nil || d.Action == policy.CleanUp {
		return goal{}, err
	}
	g := goal{Goal: plan.Goal{Relieve: d.Action == policy.Relieve, Fill: d.Brokers}}
	topics := topicsThatStayWritable(image, w.o.Live.Load().Int("min.insync.replicas"))
	if len(topics) == 0 && image.NumTopics() > 0 {
		return goal{}, errors.New(
			"no topic can move: each has fewer replicas than its min.insync.replicas, and would refuse acks=all during the copy")
	}
	if len(topics) < image.NumTopics() {
		g.Topics = topics
	}
	for _, id := range g.Fill {
		err := w.store(id, stateKey, string(policy.Filling))
		if err != nil {
			return goal{}, err
		}
	}
	return g, nil
}

// replacing returns the goal of moving as many replicas as possible off a dead broker.
func replacing(image *metadata.Image, dead int32) (goal, error) {
	g := goal{Goal: plan.Goal{Empty: []int32{dead}, Partial: true}}
	movable, left := replaceableTopics(image, dead)
	if left == nil {
		return g, nil
	}
	if len(movable) == 0 {
		return goal{}, left
	}
	g.Topics = movable
	g.left = left
	return g, nil
}

// topicsThatStayWritable returns the topics that still accept acks=all during a reassignment. It
// omits topics with fewer replicas than min.insync.replicas. Those are writable only because a
// leader caps that setting at the number of replicas. A new replica would raise the cap before it
// is in sync, and so block writes.
func topicsThatStayWritable(image *metadata.Image, defaultMinISR int) (names []string) {
	for topic := range image.Topics() {
		minISR, err := strconv.Atoi(image.Config(metadata.TopicConfig, topic.Name)["min.insync.replicas"])
		if err != nil {
			minISR = defaultMinISR
		}
		hasTooFew := func(p *metadata.Partition) bool { return len(p.Replicas) < minISR }
		if !slices.ContainsFunc(topic.Partitions, hasTooFew) {
			names = append(names, topic.Name)
		}
	}
	return names
}

// checkNothingMoves returns an error if any replica is being moved. It queries the brokers, because
// the metadata does not show moves between the disks of one broker.
func (w *worker) checkNothingMoves() error {
	moves, err := run.Running(w.ctx, w.client)
	if err == nil && len(moves) > 0 {
		err = objection("partitions are being moved")
	}
	return err
}

// replaceableTopics returns the topics whose replicas on a dead broker can all be recreated on
// other brokers. It leaves out the other topics, because any one of them would make the planner
// refuse the whole plan. The error explains why the first was left out.
func replaceableTopics(image *metadata.Image, dead int32) (movable []string, left error) {
	running := 0
	for b := range image.Brokers() {
		if b.IsActive() {
			running++
		}
	}
	for topic := range image.Topics() {
		affected := false
		var obstacle error
		for index, p := range topic.Partitions {
			if !staysOn(p, dead) {
				continue
			}
			affected = true
			factor := len(p.Replicas) - len(p.Removing)
			switch {
			case p.Leader == metadata.NoLeader:
				obstacle = fmt.Errorf("partition %s-%d has no leader to copy from; start broker %d, or see gregor recover",
					topic.Name, index, dead)
			case factor > running:
				obstacle = fmt.Errorf(
					"topic %s has the replication factor %d, which is more than the number of running brokers; add a broker",
					topic.Name, factor)
			}
		}
		if obstacle != nil && left == nil {
			left = obstacle
		}
		if obstacle == nil && affected {
			movable = append(movable, topic.Name)
		}
	}
	return movable, left
}
