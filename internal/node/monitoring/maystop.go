package monitoring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"
	"gregor/internal/node/settings"
)

// stopCost returns what the cluster would lose if this node stopped now, or "". It returns an error
// if the node cannot tell, for example without an active controller.
//
// Only a loss that waiting can avoid counts. So the only controller may stop, and so may the only
// replica of a partition, and a node that is itself the one that is behind.
func (h *Listener) stopCost(ctx context.Context) (cost string, err error) {
	if h.isOutOfService() {
		return "", nil
	}
	defer func() { h.logStopCost(cost) }()
	committed := h.parts.Controller.Committed
	if !h.isBroker() {
		return h.quorumCost(committed(), peerAnswers{})
	}
	peers := h.askPeers(ctx)
	stale := awaitMetadata(ctx, committed, peers.metadataOffset)
	peers.staying = slices.DeleteFunc(peers.staying, h.isStopping)
	peers.silent = slices.DeleteFunc(peers.silent, h.isStopping)
	cost, err = h.quorumCost(committed(), peers)
	if cost != "" {
		return cost, nil
	}
	if err := h.parts.InService(); err != nil {
		return "", err
	}
	// Metadata that only lags is good enough to hold a stop back, but not to grant one.
	if cost := h.partitionCost(committed(), peers); cost != "" {
		return cost, nil
	}
	return "", errors.Join(stale, err)
}

// isOutOfService reports whether the node starts, stops or has failed. Such a node may always stop.
func (h *Listener) isOutOfService() bool { return !h.running.Load() || h.o.Health() != nil }

// isStopping reports whether a node's broker is in its controlled shutdown, or is fenced, as it is
// afterwards. Only an active broker waits for such a node, so that two never wait for each other.
func (h *Listener) isStopping(id int32) bool {
	image := h.parts.Controller.Committed()
	self, other := image.Broker(h.parts.NodeID), image.Broker(id)
	return self != nil && self.IsActive() && other != nil && !other.IsActive()
}

// quorumCost is the part of stopCost that concerns this node's vote.
//
// A needed voter that votes, but whose broker is silent, gives an error instead of a cost. The
// cause may be a wrong password of this node, and then the rollback must not wait for ever.
func (h *Listener) quorumCost(image *metadata.Image, peers peerAnswers) (string, error) {
	if h.parts.Probes.Voters == nil {
		return "", nil
	}
	voters, err := h.parts.Probes.Voters()
	if err != nil {
		return "", err
	}
	countingOn := func(brokers []int32) string {
		return voters.StopCost(h.parts.NodeID, func(id int32) bool {
			return h.isBroker() && image.Broker(id) != nil && !slices.Contains(brokers, id)
		})
	}
	if countingOn(peers.staying) == "" {
		return "", nil
	}
	if cost := countingOn(slices.Concat(peers.staying, peers.silent)); cost != "" {
		return cost, nil
	}
	return "", fmt.Errorf("broker %d does not say whether it stays; check the listener between brokers", peers.silent[0])
}

// awaitMetadata returns an error if this node's ISRs may be stale. A broker that has just restarted
// has no intent to stop any more, so this node must know that the broker has left the ISRs.
func awaitMetadata(ctx context.Context, committed func() *metadata.Image, offset int64) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for committed().Offset() < offset {
		if !clock.Sleep(ctx, 10*time.Millisecond) {
			return errors.New("the metadata of this node is behind that of other brokers")
		}
	}
	return nil
}

// logStopCost shows why a pod does not end. Kubernetes discards the output of the hook that waits.
func (h *Listener) logStopCost(cost string) {
	if h.lastStopCost.Swap(cost) != cost && cost != "" {
		h.o.Logger.Info("this node must not stop now", "reason", cost)
	}
}

// partitionCost names a partition that needs this broker for acks=all until a replica is back.
func (h *Listener) partitionCost(image *metadata.Image, peers peerAnswers) string {
	isLeaving := func(id int32) bool { return slices.Contains(peers.leaving, id) }
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			// A leaving broker may already have seen this replica join the ISR, and count on it.
			isCountedOn := p.InISR(h.parts.NodeID) || slices.Contains(p.Replicas, h.parts.NodeID) && slices.ContainsFunc(p.ISR, isLeaving)
			if !isCountedOn || p.Leader == metadata.NoLeader {
				continue
			}
			var missing []int32
			for _, id := range p.Replicas {
				if id != h.parts.NodeID && !(p.InISR(id) && slices.Contains(peers.staying, id)) {
					missing = append(missing, id)
				}
			}
			if len(missing) == 0 {
				continue
			}
			// A topic whose settings are invalid may need all its replicas.
			c, err := settings.Topic(h.o.Live.Load(), image.Config(metadata.TopicConfig, t.Name))
			if err != nil || len(p.Replicas)-len(missing)-1 < c.MinInSyncReplicas {
				return fmt.Sprintf("%s-%d would refuse acks=all, because its replica on broker %d is behind or stopping; "+
					"bring that broker back, or move its replicas with gregor decommission", t.Name, index, missing[0])
			}
		}
	}
	return ""
}
