package node

import (
	"context"
	"fmt"
	"log/slog"

	"gregor/internal/base/health"
	"gregor/internal/broker"
	"gregor/internal/broker/telemetry"
	"gregor/internal/metadata"
	"gregor/internal/node/settings"
	"gregor/internal/protocol/ident"
)

// settingsPublishers returns the metadata publishers that apply dynamic settings. They run first,
// so that new settings are in effect before other publishers see the metadata image.
func (n *Node) settingsPublishers() []metadata.Publisher {
	n.dynamicConfig = settings.NewDynamic(n.NodeID(), n.live, n.logs.Part("config"))
	n.dynamicConfig.TemporaryData = n.temporaryData
	n.problems.Watch(n.dynamicConfig.ReportProblems)
	return []metadata.Publisher{n.dynamicConfig, settings.WithoutEffect{Logger: n.logs.Part("config")}}
}

// openReplicas subscribes the broker's components to metadata updates. The first update opens the
// replicas.
//
// Retention and compaction begin at that point. So the broker must already have applied the
// metadata log up to its own registration. With older metadata it could delete records wrongly, for
// example because it has not seen that retention.ms was raised.
func (n *Node) openReplicas(ctx context.Context) error {
	// The publishers receive each metadata image in this order, which matters:
	//   - The group settings and the transaction coordinator come before the replica manager,
	//     because the replica manager makes the coordinators load their partitions. A group
	//     coordinator that loaded with the previous image would not know a new topic, and would
	//     treat its offsets as those of a deleted topic.
	//   - The mirrors come before the replica manager too, which gives them their partitions.
	//   - Pending transaction markers are sent after the replica manager has made the replicas
	//     leaders or followers.
	publishers := inOrder{
		n.broker.groupSettings,
		n.broker.transactions,
		n.broker.mirrors,
		settings.ReplicaPublisher{NodeID: n.NodeID(), Replicas: n.broker.replicas},
		&groupPublisher{groups: n.broker.groups},
		n.broker.transactions.MarkersPublisher(),
		broker.ClientsPublisher{Server: n.broker.server},
		telemetryPublisher{n.broker.server.Telemetry(), n.log, &n.problems},
		n.broker.registration,
		n.broker.balancer,
		n.tiering,
	}
	if err := n.plane.Controller().AddPublisher(ctx, publishers); err != nil {
		return err
	}
	n.watchDirs()
	n.watchBalance()
	return nil
}

// inOrder combines several metadata publishers into one, and calls them in order. This lets them
// share the initial metadata.Delta, which is expensive to build in a large cluster.
type inOrder []metadata.Publisher

func (list inOrder) Publish(delta *metadata.Delta, image *metadata.Image) {
	for _, p := range list {
		p.Publish(delta, image)
	}
}

// telemetryPublisher passes the client metrics subscriptions (KIP-714) to the telemetry receiver.
type telemetryPublisher struct {
	receiver *telemetry.Receiver
	log      *slog.Logger
	problems *health.Board
}

func (p telemetryPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	if !settings.ChangesConfigs(delta, metadata.ClientMetricsConfig) {
		return
	}
	var all []telemetry.Subscription
	var invalid error
	for name, props := range image.ConfigsOf(metadata.ClientMetricsConfig) {
		if s, err := telemetry.ParseSubscription(props); err != nil {
			invalid = fmt.Errorf("%q is ignored: %w", name, err)
			p.log.Error("ignoring an invalid subscription to client metrics; correct it with kafka-client-metrics",
				"name", name, "error", err.Error())
		} else {
			all = append(all, s)
		}
	}
	p.problems.Track(health.SettingNotApplied, "subscriptions to client metrics", invalid)
	p.receiver.Subscribe(all)
}

// groupPublisher tells the group coordinator the number of partitions of __consumer_offsets, and
// which topics were deleted.
type groupPublisher struct {
	// groups is a *group.Service, except in tests.
	groups interface {
		SetPartitions(n int32)
		OnTopicsDeleted(names []string)
	}
}

func (p *groupPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	var deleted []string
	for td := range delta.Topics() {
		if td.Old != nil && td.Old.Name == ident.OffsetsTopic || td.New != nil && td.New.Name == ident.OffsetsTopic {
			n := 0
			if t := image.Topic(ident.OffsetsTopic); t != nil {
				n = len(t.Partitions)
			}
			p.groups.SetPartitions(int32(n))
		}
		// Notify the group coordinator even if the topic was already re-created. The new topic must
		// not inherit the old topic's committed offsets.
		if td.Deleted() && td.Old.Name != ident.OffsetsTopic {
			deleted = append(deleted, td.Old.Name)
		}
	}
	if len(deleted) > 0 || settings.ChangesTrash(delta) {
		p.groups.OnTopicsDeleted(deleted)
	}
}
