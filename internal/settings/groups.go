package settings

import (
	"cmp"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
	"gregor/internal/share"
	"gregor/internal/share/flight"
)

// Groups has the topics, features and settings that consumer, share and streams groups depend on. It follows the metadata, and gets
// each image before the coordinators do.
type Groups struct {
	live *config.Live
	log  *slog.Logger
	now  atomic.Pointer[groupView]
}

// groupView is immutable.
type groupView struct {
	group.Cluster
	image         *metadata.Image
	broker        *config.Values
	shareDefaults *share.Settings
	shareByGroup  map[string]*share.Settings
}

// NewGroups returns the settings of groups in an image.
func NewGroups(live *config.Live, image *metadata.Image, log *slog.Logger) *Groups {
	c := &Groups{live: live, log: log}
	c.now.Store(c.read(image))
	return c
}

// Publish implements metadata.Publisher.
func (c *Groups) Publish(delta *metadata.Delta, image *metadata.Image) {
	view := *c.now.Load()
	if view.broker != c.live.Load() || len(delta.Features()) > 0 || ChangesConfigs(delta, metadata.GroupConfig) {
		c.now.Store(c.read(image))
		return
	}
	view.image, view.Topics = image, image
	for t := range delta.Topics() {
		if t.Old == nil || t.New == nil || len(t.Old.Partitions) != len(t.New.Partitions) {
			view.TopicsVersion = topicsVersion(image)
		}
	}
	for range delta.ACLs() {
		view.TopicsVersion = topicsVersion(image)
	}
	c.now.Store(&view)
}

func topicsVersion(image *metadata.Image) int64 { return cmp.Or(image.Offset(), -1) }

// ChangesConfigs reports whether a delta changes the settings of a resource of this kind.
func ChangesConfigs(delta *metadata.Delta, kind metadata.ConfigKind) bool {
	for resource := range delta.Configs() {
		if resource.Kind == kind {
			return true
		}
	}
	return false
}

// Image returns the image that the settings come from.
func (c *Groups) Image() *metadata.Image { return c.now.Load().image }

// Share returns the settings of a share group.
func (c *Groups) Share(group string) *share.Settings {
	view := c.now.Load()
	return cmp.Or(view.shareByGroup[group], view.shareDefaults)
}

func (c *Groups) read(image *metadata.Image) *groupView {
	v, features := c.live.Load(), image.Features()
	protocols, policy := v.List("group.coordinator.rebalance.protocols"), strings.ToLower(v.String("group.consumer.migration.policy"))
	view := &groupView{image: image, broker: v, shareByGroup: map[string]*share.Settings{}, Cluster: group.Cluster{
		Topics: image, TopicsVersion: topicsVersion(image),
		Enabled: [3]bool{
			group.Consumer: features[metadata.GroupVersionFeature] > 0 && slices.Contains(protocols, "consumer"),
			group.Share:    features[metadata.ShareVersionFeature] > 0,
			group.Streams:  features[metadata.StreamsVersionFeature] > 0 && slices.Contains(protocols, "streams"),
		},
		Assignors:            v.Assignors("group.consumer.assignors"),
		Upgrade:              policy == "bidirectional" || policy == "upgrade",
		Downgrade:            policy == "bidirectional" || policy == "downgrade",
		RegexRefreshMs:       v.Int64("group.consumer.regex.refresh.interval.ms"),
		RebalanceHeartbeatMs: v.Int32("group.rebalance.heartbeat.interval.ms"),
		InitializeRetryMs:    v.Int64("group.share.initialize.retry.interval.ms"),
		Descriptions:         v.String("group.streams.topology.description.plugin.class") != "",
		ByGroup:              map[string]*group.Settings{},
	}}
	deadLetters := features[metadata.ShareVersionFeature] >= 2
	defaults, _ := config.Group(v, nil) // only overrides can be invalid
	view.Defaults, view.shareDefaults = groupSettings(v, defaults), shareSettings(v, defaults, deadLetters)
	for resource, overrides := range image.Configs() {
		if resource.Kind != metadata.GroupConfig {
			continue
		}
		own, err := config.Group(v, overrides)
		if err != nil {
			c.log.Error("the settings of a group are invalid, so it has the defaults; correct them with kafka-configs", "group", resource.Name, "error", err.Error())
			continue
		}
		view.ByGroup[resource.Name], view.shareByGroup[resource.Name] = groupSettings(v, own), shareSettings(v, own, deadLetters)
	}
	return view
}

func groupSettings(broker, v *config.Values) *group.Settings {
	return &group.Settings{
		Of: [3]group.Limits{
			group.Consumer: {
				SessionTimeoutMs: v.Int32("consumer.session.timeout.ms"), HeartbeatIntervalMs: v.Int32("consumer.heartbeat.interval.ms"),
				AssignmentIntervalMs: v.Int32("consumer.assignment.interval.ms"), MaxSize: broker.Int("group.consumer.max.size"),
			},
			group.Share: {
				SessionTimeoutMs: v.Int32("share.session.timeout.ms"), HeartbeatIntervalMs: v.Int32("share.heartbeat.interval.ms"),
				AssignmentIntervalMs: v.Int32("share.assignment.interval.ms"), MaxSize: broker.Int("group.share.max.size"),
			},
			group.Streams: {
				SessionTimeoutMs: v.Int32("streams.session.timeout.ms"), HeartbeatIntervalMs: v.Int32("streams.heartbeat.interval.ms"),
				AssignmentIntervalMs: v.Int32("streams.assignment.interval.ms"), MaxSize: broker.Int("group.streams.max.size"),
			},
		},
		InitialDelayMs:       v.Int64("streams.initial.rebalance.delay.ms"),
		Standbys:             v.Int("streams.num.standby.replicas"),
		Warmups:              v.Int("streams.num.warmup.replicas"),
		RecoveryLag:          v.Int64("streams.acceptable.recovery.lag"),
		TaskOffsetIntervalMs: v.Int32("streams.task.offset.interval.ms"),
		RackTags:             v.List("streams.rack.aware.assignment.tags"),
	}
}

func shareSettings(broker, v *config.Values, deadLetters bool) *share.Settings {
	queue := strings.TrimSpace(v.String("errors.deadletterqueue.topic.name"))
	return &share.Settings{
		Rules: flight.Rules{
			LockMs:        v.Int64("share.record.lock.duration.ms"),
			MaxLocks:      v.Int64("share.partition.max.record.locks"),
			MaxDeliveries: int16(min(v.Int("share.delivery.count.limit"), math.MaxInt16)),
			Renew:         v.Bool("share.renew.acknowledge.enable"),
			DeadLetters:   deadLetters && queue != "",
		},
		ReadCommitted:    v.String("share.isolation.level") == "read_committed",
		Earliest:         v.String("share.auto.offset.reset") == "earliest",
		Back:             v.ResetDuration(),
		DeadLetterTopic:  queue,
		DeadLetterCopy:   v.Bool("errors.deadletterqueue.copy.record.enable"),
		DeadLetterPrefix: broker.String("errors.deadletterqueue.topic.name.prefix"),
		DeadLetterCreate: broker.Bool("errors.deadletterqueue.auto.create.topics.enable"),
	}
}
