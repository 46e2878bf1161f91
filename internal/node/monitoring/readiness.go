package monitoring

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/metadata"
)

// Ready returns an error if this node should receive no traffic.
//
// Three conditions need to hold only once, at startup, so that a rolling restart waits for them:
//   - The node's replicas have caught up. If one falls behind later, the node can still serve its
//     clients.
//   - The node has the keys of its OAuth identity providers. If this were checked later, a failed
//     or changed provider would make all nodes unready at once.
//   - No listener is blocked for being more open than another.
//
// If restart is set, Ready also checks that any one node of the cluster can safely be stopped now.
func (h *Listener) Ready(restart bool) error {
	if !h.running.Load() {
		return errors.New("the node is starting or stopping")
	}
	image := h.parts.Controller.Committed()
	switch b := image.Broker(h.parts.NodeID); {
	case h.o.Health() != nil:
		return h.o.Health()
	case h.isBroker() && (b == nil || b.Fenced):
		return errors.New("the controller has fenced this broker")
	case (restart || !h.isBroker()) && h.parts.Controller.Leader() < 0:
		return errors.New("there is no active controller")
	case (restart || !h.isBroker()) && h.parts.Controller.Status().Stall != nil:
		return errors.New("the disk of the metadata log is full, or does not answer")
	}
	// A stale image may not show that the broker is fenced, so also check the controller's
	// heartbeat responses.
	if h.isBroker() {
		if err := h.parts.InService(); err != nil {
			return err
		}
	}
	if blocked := h.o.Live.BlockedListeners(); len(blocked) > 0 {
		return fmt.Errorf("listener %s has a setting that cannot be resolved or applied; the log has the cause", blocked[0])
	}
	if !h.caughtUp.Load() {
		if err := h.o.Listeners.Ready(); err != nil {
			return err
		}
		if err := h.firstBehind(image, func(p *metadata.Partition, id int32) bool {
			return id == h.parts.NodeID && p.Leader != metadata.NoLeader
		}); err != nil {
			return err
		}
		h.caughtUp.Store(true)
	}
	if !restart {
		return nil
	}
	err := h.firstBehind(image, func(*metadata.Partition, int32) bool { return true })
	if err == nil && h.parts.Probes.SilentVoter != nil {
		return h.parts.Probes.SilentVoter()
	}
	return err
}

// firstBehind returns an error that names the first out-of-sync replica. It considers only replicas
// that the callback selects, and ignores those that a reassignment is adding.
func (h *Listener) firstBehind(image *metadata.Image, counts func(p *metadata.Partition, broker int32) bool) error {
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			for _, id := range p.Replicas {
				if p.InISR(id) && p.Leader != metadata.NoLeader || slices.Contains(p.Adding, id) || !counts(p, id) {
					continue
				}
				if h.parts.Authorizer != nil {
					// A health check has no login, so its answer must not name a topic.
					return fmt.Errorf("a replica on broker %d is not in sync", id)
				}
				return fmt.Errorf("the replica of %s-%d on broker %d is not in sync", t.Name, index, id)
			}
		}
	}
	return nil
}
