package node

import (
	"context"
	"time"

	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/peer"
	"gregor/internal/replica"
	"gregor/internal/share"
)

// shares are the parts of a broker that only share groups need.
type shares struct {
	coordinator *sharestate.Service
	manager     *share.Manager
	links       *links
}

func (n *Node) openShares() {
	image := func() *metadata.Image { return n.groupConfig.now.Load().image }
	s := &shares{links: newLinks(func(ctx context.Context, id int32) (*peer.Conn, error) { return n.dialBroker(ctx, id, "shares") })}
	s.coordinator = sharestate.NewService(cachedConfig(n.live, func(v *config.Values) sharestate.Config {
		return sharestate.Config{
			UpdatesPerSnapshot: v.Int("share.coordinator.snapshot.update.records.per.snapshot"),
			WriteTimeoutMs:     v.Int64("share.coordinator.write.timeout.ms"),
			PruneInterval:      v.Millis("share.coordinator.state.topic.prune.interval.ms"),
			MaxBatchBytes:      v.Int("message.max.bytes"),
			Exists:             func(id [16]byte, partition int32) bool { return share.Exists(image(), id, partition) },
		}
	}), n.logs.Part("group"))
	s.manager = share.NewManager(share.Options{
		NodeID: n.id.nodeID, MaxSessions: n.live.Load().Int("group.share.max.share.sessions"), Settings: n.groupConfig.shareSettings,
		Image: image, Replicas: n.repl, Coordinator: s.coordinator, Send: s.links.send, Logger: n.logs.Part("group"),
		Create: func(ctx context.Context, topic string, configs map[string]string) error {
			return n.brk.CreateTopic(ctx, topic, configs)
		},
		TopicConfig: func(topic string) (*config.Values, error) {
			return config.Topic(n.live.Load(), image().Config(metadata.TopicConfig, topic))
		},
	})
	n.shares = s
}

func (s *shares) elected(partition, epoch int32, p *replica.Partition) {
	s.coordinator.Elected(partition, epoch, broker.CoordinatorLog(p), func(offset int64) {
		p.DeleteRecords(offset, time.Second, func(int64, error) {}) // the next round tries again
	})
}

func (s *shares) close() {
	s.coordinator.Close()
	s.manager.Close()
	s.links.close()
}
