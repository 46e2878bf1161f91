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

// goal is what a run is asked for.
type goal struct {
	plan.Goal
	left error // why a part of the work is left out; nil if none is
}

// prepare returns the goal for a decision, and notes in the cluster which brokers are being filled.
func (w *worker) prepare(d policy.Decision) (goal, error) {
	var image *metadata.Image
	w.consult(func(_ *policy.Policy, current *metadata.Image) { image = current })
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
		return goal{}, errors.New("no topic can move: each has fewer replicas than its min.insync.replicas, and would refuse acks=all during the copy")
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

// replacing returns the goal that empties a dead broker as far as that is possible.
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

// topicsThatStayWritable leaves out the topics with fewer replicas than their min.insync.replicas. A leader asks for no more in-sync
// replicas than the partition has replicas, and during a copy that includes the new one, which is behind.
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

// checkNothingMoves finds the moves between the disks of a broker, which the metadata does not show.
func (w *worker) checkNothingMoves() error {
	moves, err := run.Running(w.ctx, w.client)
	if err == nil && len(moves) > 0 {
		err = objection("partitions are being moved")
	}
	return err
}

// replaceableTopics returns the topics whose replicas on a dead broker can all be copied to another one. left says why others cannot.
// A plan for all topics would be refused for one of those, and the rest would stay at risk.
func replaceableTopics(image *metadata.Image, dead int32) (movable []string, left error) {
	running := 0
	for b := range image.Brokers() {
		if isUp(b) {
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
				obstacle = fmt.Errorf("partition %s-%d has no leader to copy from; start broker %d, or see gregor recover", topic.Name, index, dead)
			case factor > running:
				obstacle = fmt.Errorf("topic %s has the replication factor %d, which is more than the number of running brokers; add a broker", topic.Name, factor)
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
