package node

import (
	"context"
	"time"

	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/interbroker"
	"gregor/internal/node/settings"
	"gregor/internal/storage/replica"
)

// openGroups starts the group coordinator.
func (n *Node) openGroups() {
	n.broker.groupSettings = settings.NewGroups(n.live, n.Image(), n.logs.Part("group"))
	n.broker.groups = group.NewService(group.Options{
		Config: settings.GroupCoordinator(n.live, n.broker.groupSettings), WallClock: n.now, Logger: n.logs.Part("group"),
	})
}

// openTransactions starts the transaction coordinator.
func (n *Node) openTransactions() {
	n.broker.transactions = interbroker.NewTransactions(interbroker.TransactionsOptions{
		NodeID:    n.NodeID(),
		Live:      n.live,
		Image:     n.Image(),
		Links:     func(purpose string) *peer.Links { return n.brokerDialer().Links(purpose, n.logs.Part("broker")) },
		Broker:    func() interbroker.LocalBroker { return n.broker.server },
		TellTrash: n.tellTrash,
		WallClock: n.now,
		Logger:    n.logs.Part("coordinator.txn"),
	})
}

// shares are the parts of a broker that only share groups need.
type shares struct {
	coordinator *sharestate.Service
	manager     *share.Manager
	links       *peer.Links
	// settingsLinks are the connections on which this broker asks other brokers whether they have
	// applied a group's settings. They are separate from the links field, so that these requests do
	// not queue behind writes of the share state at a broker that answers in order.
	settingsLinks *peer.Links
}

func (n *Node) openShares() {
	image := n.broker.groupSettings.Image
	s := &shares{links: n.brokerDialer().Links("shares", n.logs.Part("broker"))}
	s.settingsLinks = n.brokerDialer().Links("settings", n.logs.Part("broker"))
	s.coordinator = sharestate.NewService(settings.ShareCoordinator(n.live, image), n.logs.Part("group"))
	s.manager = share.NewManager(share.Options{
		NodeID: n.NodeID(), MaxSessions: n.live.Load().Int("group.share.max.share.sessions"), Settings: n.broker.groupSettings.Share,
		Image: image, Replicas: n.broker.replicas, Coordinator: s.coordinator, Send: s.links.Send, Logger: n.logs.Part("group"),
		Create: func(ctx context.Context, topic string, configs map[string]string) error {
			return n.broker.server.CreateTopic(ctx, topic, configs)
		},
		TopicConfig: func(topic string) (*config.Values, error) {
			return config.Topic(n.live.Load(), image().Config(metadata.TopicConfig, topic))
		},
	})
	n.broker.shares = s
}

func (s *shares) elected(partition, epoch int32, p *replica.Partition) {
	s.coordinator.Elected(partition, epoch, broker.CoordinatorLog(p), func(offset int64) {
		// Ignore errors: the coordinator tries again the next time that it prunes its log.
		p.DeleteRecords(offset, time.Second, func(int64, error) {})
	})
}

func (s *shares) close() {
	s.coordinator.Close()
	s.manager.Close()
	s.links.Close()
	s.settingsLinks.Close()
}
