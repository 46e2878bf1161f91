package node

import (
	"log/slog"

	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
	"gregor/internal/telemetry"
)

// quotaPublisher passes the quotas of clients to a server.
type quotaPublisher struct {
	server interface { // a [broker.Broker] or a [broker.ControllerListener]
		SetQuotas(image *metadata.Image)
	}
}

func (p quotaPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	if delta.QuotasChanged() {
		p.server.SetQuotas(image)
	}
}

// telemetryPublisher passes on the subscriptions to the metrics of clients.
type telemetryPublisher struct {
	receiver *telemetry.Receiver
	log      *slog.Logger
}

func (p telemetryPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	if !changesConfigs(delta, metadata.ClientMetricsConfig) {
		return
	}
	var all []telemetry.Subscription
	for resource, props := range image.Configs() {
		if resource.Kind != metadata.ClientMetricsConfig {
			continue
		}
		if s, err := telemetry.ParseSubscription(props); err != nil {
			p.log.Error("ignoring an invalid subscription to client metrics; correct it with kafka-client-metrics", "name", resource.Name, "error", err.Error())
		} else {
			all = append(all, s)
		}
	}
	p.receiver.Subscribe(all)
}

// groupPublisher tells the group coordinator the number of partitions of __consumer_offsets, and which topics were
// deleted.
type groupPublisher struct {
	groups interface { // a *group.Service
		SetPartitions(n int32)
		OnTopicsDeleted(names []string)
	}
}

func (p *groupPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	var deleted []string
	for td := range delta.Topics() {
		if td.Old != nil && td.Old.Name == group.Topic || td.New != nil && td.New.Name == group.Topic {
			n := 0
			if t := image.Topic(group.Topic); t != nil {
				n = len(t.Partitions)
			}
			p.groups.SetPartitions(int32(n))
		}
		// A topic with the same name may exist again. It is a different topic, without committed offsets.
		if td.Deleted() && td.Old.Name != group.Topic {
			deleted = append(deleted, td.Old.Name)
		}
	}
	if len(deleted) > 0 {
		p.groups.OnTopicsDeleted(deleted)
	}
}

// openGroups starts the group coordinator. Its settings are read again when the configuration changes, not for each
// request.
func (n *Node) openGroups() {
	current := cachedConfig(n.live, func(v *config.Values) group.Config {
		return group.Config{
			MinSessionTimeoutMs:      v.Int32("group.min.session.timeout.ms"),
			MaxSessionTimeoutMs:      v.Int32("group.max.session.timeout.ms"),
			InitialRebalanceDelayMs:  v.Int32("group.initial.rebalance.delay.ms"),
			MaxSize:                  v.Int("group.max.size"),
			OffsetMetadataMaxBytes:   v.Int("offset.metadata.max.bytes"),
			OffsetsRetentionMs:       v.Int64("offsets.retention.minutes") * 60_000,
			OffsetsRetentionCheckMs:  v.Int64("offsets.retention.check.interval.ms"),
			OffsetsTopicPartitions:   v.Int32("offsets.topic.num.partitions"),
			OffsetsTopicMaxBatchSize: v.Int("message.max.bytes"),
			CommitTimeoutMs:          v.Int64("offsets.commit.timeout.ms"),
		}
	})
	n.groupConfig = newGroupConfig(n.live, n.ctrl.Image(), n.logs.Part("group"))
	n.group = group.NewService(group.Options{
		Config: func() group.Config {
			c := current()
			c.Cluster = &n.groupConfig.now.Load().Cluster
			return c
		},
		Logger: n.logs.Part("group"),
	})
}
