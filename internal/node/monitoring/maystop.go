package monitoring

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/node/settings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pingTimeout is how long the other brokers get to show that they run.
const pingTimeout = 3 * time.Second

// stopCost returns what the cluster would lose if this node stopped now, or "". It returns an error
// if the node cannot tell, for example without an active controller.
//
// Only a loss that waiting can avoid counts. So the only controller may stop, and so may the only
// replica of a partition, and a node that is itself the one that is behind.
func (h *Listener) stopCost(ctx context.Context) (cost string, err error) {
	if !h.running.Load() || h.o.Health() != nil {
		return "", nil
	}
	defer func() { h.logStopCost(cost) }()
	if h.parts.Probes.QuorumCost != nil {
		cost, err = h.parts.Probes.QuorumCost(h.isStopping)
	}
	if cost != "" || !h.isBroker() {
		return cost, err
	}
	if err := h.parts.InService(); err != nil {
		return "", err // The ISRs in the image may be stale.
	}
	working := h.workingBrokers(ctx)
	if cost := h.partitionCost(h.parts.Controller.Committed(), working); cost != "" {
		return cost, nil
	}
	return "", err
}

// isStopping reports whether a node's broker is in its controlled shutdown, or is fenced, as it is
// afterwards. Only an active broker waits for such a node, so that two never wait for each other.
func (h *Listener) isStopping(id int32) bool {
	image := h.parts.Controller.Committed()
	self, other := image.Broker(h.parts.NodeID), image.Broker(id)
	return self != nil && self.IsActive() && other != nil && !other.IsActive()
}

// logStopCost shows why a pod does not end. Kubernetes discards the output of the hook that waits.
func (h *Listener) logStopCost(cost string) {
	if h.lastStopCost.Swap(cost) != cost && cost != "" {
		h.o.Logger.Info("this node must not stop now", "reason", cost)
	}
}

// workingBrokers returns the other brokers that answer now and are not stopping. The ISR does not
// tell that, because a broker whose machine has failed stays there until its session ends.
func (h *Listener) workingBrokers(ctx context.Context) (working []int32) {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	var mu sync.Mutex
	var pings sync.WaitGroup
	for b := range h.parts.Controller.Committed().Brokers() {
		if b.ID == h.parts.NodeID || !b.IsActive() {
			continue
		}
		pings.Go(func() {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{}
			if _, err := h.links.To(b.ID).Request(ctx, req); err == nil {
				mu.Lock()
				defer mu.Unlock()
				working = append(working, b.ID)
			}
		})
	}
	pings.Wait()
	return working
}

// partitionCost names a partition that needs this broker for acks=all until a replica is back.
func (h *Listener) partitionCost(image *metadata.Image, working []int32) string {
	for t := range image.Topics() {
		for index, p := range t.Partitions {
			if !p.InISR(h.parts.NodeID) || p.Leader == metadata.NoLeader {
				continue
			}
			var missing []int32
			for _, id := range p.Replicas {
				if id != h.parts.NodeID && !(p.InISR(id) && slices.Contains(working, id)) {
					missing = append(missing, id)
				}
			}
			if len(missing) == 0 {
				continue
			}
			// A topic whose settings are invalid may need all its replicas.
			c, err := settings.Topic(h.o.Live.Load(), image.Config(metadata.TopicConfig, t.Name))
			if err != nil || len(p.Replicas)-len(missing)-1 < c.MinInSyncReplicas {
				return fmt.Sprintf("%s-%d would refuse acks=all, because its replica on broker %d is not in sync; "+
					"bring that broker back, or move its replicas with gregor decommission", t.Name, index, missing[0])
			}
		}
	}
	return ""
}
