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

// settingsPublishers returns the publishers that apply changed settings. They come first, so all parts see the settings of an image.
func (n *Node) settingsPublishers() []metadata.Publisher {
	n.dynamicConfig = settings.NewDynamic(n.NodeID(), n.live, n.logs.Part("config"))
	n.watchSettings()
	return []metadata.Publisher{n.dynamicConfig, settings.WithoutEffect{Logger: n.logs.Part("config")}}
}

// openReplicas subscribes the parts to the metadata. The order matters: a partition is opened with the configuration
// of the same metadata image, and the coordinators are told about partitions that exist. The group coordinator knows all topics
// of an image before it leads a partition in it, or it would take their offsets for those of deleted topics.
//
// Retention and compaction begin here, so the broker must have caught up with its own registration. An older image, such as the
// node's own copy of the metadata log, may lack a setting that keeps records.
func (n *Node) openReplicas(ctx context.Context) error {
	publishers := inOrder{
		n.broker.groupSettings,
		n.broker.transactions,
		settings.ReplicaPublisher{NodeID: n.NodeID(), Replicas: n.broker.replicas},
		&groupPublisher{groups: n.broker.groups},
		n.broker.transactions.MarkersPublisher(),
		broker.QuotaPublisher{Server: n.broker.server},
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

// inOrder are publishers that share their first delta, which takes time to make in a large cluster.
type inOrder []metadata.Publisher

func (list inOrder) Publish(delta *metadata.Delta, image *metadata.Image) {
	for _, p := range list {
		p.Publish(delta, image)
	}
}

// telemetryPublisher passes on the subscriptions to the metrics of clients.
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
			p.log.Error("ignoring an invalid subscription to client metrics; correct it with kafka-client-metrics", "name", name, "error", err.Error())
		} else {
			all = append(all, s)
		}
	}
	p.problems.Track(health.SettingNotApplied, "subscriptions to client metrics", invalid)
	p.receiver.Subscribe(all)
}

// groupPublisher tells the group coordinator the number of partitions of __consumer_offsets, and which topics were
// deleted.
type groupPublisher struct {
	groups interface { // a *group.Service
		SetPartitions(n int32)
		OnTopicsDeleted(names []string, trashed map[string]metadata.UUID)
	}
}

func (p *groupPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	var deleted []string
	trashed := map[string]metadata.UUID{}
	for td := range delta.Topics() {
		if td.Old != nil && td.Old.Name == ident.OffsetsTopic || td.New != nil && td.New.Name == ident.OffsetsTopic {
			n := 0
			if t := image.Topic(ident.OffsetsTopic); t != nil {
				n = len(t.Partitions)
			}
			p.groups.SetPartitions(int32(n))
		}
		// A topic with the same name may exist again. It is a different topic, without committed offsets.
		if td.Deleted() && td.Old.Name != ident.OffsetsTopic {
			deleted = append(deleted, td.Old.Name)
			if image.Trashed(td.Old.ID) != nil {
				trashed[td.Old.Name] = td.Old.ID
			}
		}
	}
	if len(deleted) > 0 || settings.ChangesTrash(delta) {
		p.groups.OnTopicsDeleted(deleted, trashed)
	}
}
