package settings

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/share"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	iradix "github.com/hashicorp/go-immutable-radix/v2"
)

// Groups provides the topics, features and settings that consumer, share and streams groups depend
// on. It must receive each image before the coordinators do. The cost of an update is proportional
// to the number of topics and groups that have changed.
type Groups struct {
	live *config.Live
	log  *slog.Logger
	now  atomic.Pointer[groupView]
}

// groupView contains the settings of all groups for one image. It is immutable once it is
// published.
type groupView struct {
	group.Cluster
	image    *metadata.Image
	broker   *config.Values
	defaults ofGroup
	// own holds the settings of each group that overrides a default. The values have type ofGroup.
	own *iradix.Tree[any]
	// offsetsBatchBytes caches max.message.bytes of __consumer_offsets, because every offset commit
	// needs it. It is 0 if the topic does not set it.
	offsetsBatchBytes int
	// offsetsRetentionMs is the longest retention of offsets that any broker has.
	offsetsRetentionMs int64
}

// NewGroups returns a Groups that is initialized from image.
func NewGroups(live *config.Live, image *metadata.Image, log *slog.Logger) *Groups {
	c := &Groups{live: live, log: log}
	view := &groupView{image: image, offsetsRetentionMs: longestOffsetsRetentionMs(image)}
	view.TopicsVersion = max(image.Offset(), 1)
	c.readAll(view)
	c.store(view)
	return c
}

// Publish implements metadata.Publisher.
func (c *Groups) Publish(delta *metadata.Delta, image *metadata.Image) {
	view := *c.now.Load()
	// TopicsVersion must be based on the metadata offset. Consumer groups store the version with
	// their resolved regular expressions. If Apache Kafka later loads these groups, it compares the
	// stored version with offsets of the metadata log.
	version := max(image.Offset(), view.TopicsVersion+1)
	// Reload all settings if the delta is not based on view.image. That is the case for the first
	// delta. It is based on an empty image, so it cannot show what was deleted since NewGroups was
	// called.
	skips := delta.Base().Offset() != view.image.Offset()
	view.image = image
	if skips || view.broker != c.live.Load() || len(delta.Features()) > 0 {
		c.readAll(&view)
	} else {
		for resource := range delta.Configs() {
			if resource.Kind == metadata.GroupConfig {
				c.readGroup(&view, resource.Name)
			}
		}
	}
	if skips {
		view.TopicsVersion = version
		view.Changes = group.TopicChanges{}
		view.AccessVersion++
	} else if names := changedTopics(delta); names != nil {
		view.NoteTopicChanges(version, names)
	}
	if changesBrokers(delta) {
		view.offsetsRetentionMs = longestOffsetsRetentionMs(image)
	}
	if ChangesTrash(delta) {
		view.TrashVersion++
	}
	for range delta.ACLs() {
		view.AccessVersion++
	}
	c.store(&view)
}

func (c *Groups) store(view *groupView) {
	view.Topics = view.image
	view.WasDeleted = view.image.WasDeleted
	view.TopicOfKafkaCommit = view.image.TopicOfKafkaCommit
	view.Mirrored = view.image.MirroredByID
	view.Trashed = func(id metadata.UUID) *metadata.Topic {
		t := view.image.Trashed(id)
		if t == nil {
			return nil
		}
		return &metadata.Topic{Name: t.Name, ID: id, Partitions: t.Partitions}
	}
	view.offsetsBatchBytes = ownBatchBytes(view.image, ident.OffsetsTopic)
	view.ByGroup = func(id string) *group.Settings { return view.of(id).coordinator }
	c.now.Store(view)
}

// changedTopics returns the names of the topics that were created or deleted, or whose partition
// count has changed.
func changedTopics(delta *metadata.Delta) (names []string) {
	for t := range delta.Topics() {
		switch {
		case t.New != nil && (t.Old == nil || len(t.Old.Partitions) != len(t.New.Partitions)):
			names = append(names, t.New.Name)
		case t.Deleted():
			names = append(names, t.Old.Name)
		}
	}
	return names
}

// ChangesTrash reports whether a delta changes the trash, which is the set of deleted topics that
// can still be restored.
func ChangesTrash(delta *metadata.Delta) bool {
	for td := range delta.Topics() {
		// A topic that was restored from the trash counts as a change. The loop below misses it if
		// this node loaded a snapshot, and so never saw the topic in the trash.
		if td.Created() && td.New.Comeback != nil {
			return true
		}
	}
	for before, after := range delta.Trash() {
		if before == nil || after == nil {
			return true
		}
	}
	return false
}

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
func (c *Groups) Share(group string) *share.Settings { return c.now.Load().of(group).share }

func (view *groupView) of(group string) ofGroup {
	if own, found := view.own.Get([]byte(ident.Text(group))); found {
		return own.(ofGroup)
	}
	return view.defaults
}

// readAll reads the features and the broker's settings. It then reads all groups again, because
// their defaults and bounds depend on the broker's settings.
func (c *Groups) readAll(view *groupView) {
	v := c.live.Load()
	features := view.image.Features()
	protocols := v.List("group.coordinator.rebalance.protocols")
	policy := strings.ToLower(v.String("group.consumer.migration.policy"))
	view.broker = v
	view.Enabled = [3]bool{
		group.Consumer: features[metadata.GroupVersionFeature] > 0 && slices.Contains(protocols, "consumer"),
		group.Share:    features[metadata.ShareVersionFeature] > 0,
		group.Streams:  features[metadata.StreamsVersionFeature] > 0 && slices.Contains(protocols, "streams"),
	}
	view.Assignors = v.Assignors("group.consumer.assignors")
	view.Upgrade = policy == "bidirectional" || policy == "upgrade"
	view.Downgrade = policy == "bidirectional" || policy == "downgrade"
	view.RegexRefreshMs = v.Int64("group.consumer.regex.refresh.interval.ms")
	view.RebalanceHeartbeatMs = v.Int32("group.rebalance.heartbeat.interval.ms")
	view.InitializeRetryMs = v.Int64("group.share.initialize.retry.interval.ms")
	view.Descriptions = v.String("group.streams.topology.description.plugin.class") != ""

	defaults, _ := config.Group(v, nil) // cannot fail without per-group overrides
	view.defaults = newOfGroup(v, defaults, view.image)
	view.Defaults = view.defaults.coordinator
	view.own = iradix.New[any]()
	for id := range view.image.ConfigsOf(metadata.GroupConfig) {
		c.readGroup(view, id)
	}
}

// readGroup reads the settings of one group.
func (c *Groups) readGroup(view *groupView, id string) {
	overrides := view.image.Config(metadata.GroupConfig, id)
	if len(overrides) == 0 {
		view.own, _, _ = view.own.Delete([]byte(id))
		return
	}
	own, warnings := config.EffectiveGroup(view.broker, overrides)
	read := newOfGroup(view.broker, own, view.image)
	for _, w := range warnings {
		read.notApplied = w.String()
		c.log.Warn("a setting of a group does not apply as it is stored; correct it with kafka-configs",
			"group", id, "setting", w.Key, "reason", w.Message)
	}
	view.own, _, _ = view.own.Insert([]byte(id), read)
}

// ReportProblems reports the groups with a setting that is ignored as invalid, or clamped to this
// broker's bounds. It is meant to be passed to [health.Board.Watch].
func (c *Groups) ReportProblems(report health.Report) {
	c.now.Load().own.Root().Walk(func(id []byte, own any) (stop bool) {
		if detail := own.(ofGroup).notApplied; detail != "" {
			report(health.Problem{Kind: health.SettingNotApplied, Subject: fmt.Sprintf("group %.200q", id), Detail: detail})
		}
		return false
	})
}
