package monitoring

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/metadata"
)

// Ready returns why this node should get no traffic. After a start that includes replicas that have not caught up, so a rolling
// restart waits for them. A replica that falls behind later does not take the node from its clients. Nor does an identity
// provider that fails later, or a change at run time to one without keys, which would reach all nodes at once.
//
// With restart it also returns why no node of the cluster should be stopped now.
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
	if h.isBroker() { // the metadata of this node may stand still
		if err := h.parts.InService(); err != nil {
			return err
		}
	}
	if blocked := h.o.Live.BlockedListeners(); len(blocked) > 0 {
		return fmt.Errorf("listener %s has a setting that cannot be resolved; the log has the cause", blocked[0])
	}
	if !h.caughtUp.Load() {
		if err := h.o.Listeners.Logins.Ready(); err != nil {
			return err
		}
		if err := firstBehind(image, func(p *metadata.Partition, id int32) bool {
			return id == h.parts.NodeID && p.Leader != metadata.NoLeader
		}); err != nil {
			return err
		}
		h.caughtUp.Store(true)
	}
	if !restart {
		return nil
	}
	err := firstBehind(image, func(*metadata.Partition, int32) bool { return true })
	if err == nil && h.parts.Probes.SilentVoter != nil {
		return h.parts.Probes.SilentVoter()
	}
	return err
}

// firstBehind names a replica that counts and is not in sync. Those that a reassignment adds never count.
func firstBehind(image *metadata.Image, counts func(p *metadata.Partition, broker int32) bool) error {
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			for _, id := range p.Replicas {
				if (!p.InISR(id) || p.Leader == metadata.NoLeader) && !slices.Contains(p.Adding, id) && counts(p, id) {
					return fmt.Errorf("the replica of %s-%d on broker %d is not in sync", t.Name, index, id)
				}
			}
		}
	}
	return nil
}
