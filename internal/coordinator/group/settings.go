package group

import (
	"cmp"
	"iter"

	"gregor/internal/metadata"
)

// Kind is a type of group whose assignment the coordinator computes.
type Kind int8

// The kinds of groups, other than classic groups.
const (
	Consumer Kind = iota // KIP-848
	Share                // KIP-932
	Streams              // KIP-1071
)

func (k Kind) String() string { return [...]string{"consumer", "share", "streams"}[k] }

// Cluster is an immutable snapshot of the metadata and settings that groups depend on.
type Cluster struct {
	Topics Topics
	// TopicsVersion increases whenever a topic is created, is deleted or gains partitions. It is
	// never 0.
	TopicsVersion int64
	Changes       TopicChanges
	// Trashed returns the topic with the given id if it is in the trash, which holds deleted topics
	// that can still be restored. Otherwise it returns nil. The function is optional.
	Trashed func(id metadata.UUID) *metadata.Topic
	// WasDeleted reports whether a topic is known to be permanently deleted. It must be set if
	// Trashed is set.
	WasDeleted func(id metadata.UUID) bool
	// TopicOfKafkaCommit is [metadata.Image.TopicOfKafkaCommit]. It must be set if Trashed is
	// set.
	TopicOfKafkaCommit func(name string, partition, leaderEpoch int32) metadata.UUID
	// Mirrored is [metadata.Image.MirroredByID]. The function is optional.
	Mirrored func(id metadata.UUID) *metadata.Mirrored
	// TrashVersion rises when a topic enters or leaves the trash.
	TrashVersion int64
	// AccessVersion changes when ACLs change.
	AccessVersion int64

	Enabled              [3]bool  // for each Kind, whether both the cluster and this broker enable it
	Assignors            []string // group.consumer.assignors; the first is the default
	Upgrade, Downgrade   bool     // group.consumer.migration.policy
	RegexRefreshMs       int64    // group.consumer.regex.refresh.interval.ms
	RebalanceHeartbeatMs int32    // group.rebalance.heartbeat.interval.ms
	InitializeRetryMs    int64    // group.share.initialize.retry.interval.ms
	Descriptions         bool     // group.streams.topology.description.plugin.class is set

	// OffloadAll computes every assignment outside the event loop, however small it is. Only tests
	// set it.
	OffloadAll bool

	Defaults *Settings
	// ByGroup returns the settings of a group, or nil if the group uses Defaults. The function is
	// optional.
	ByGroup func(group string) *Settings
}

// Topics is the part of a [metadata.Image] that groups read.
type Topics interface {
	Topic(name string) *metadata.Topic
	TopicByID(id metadata.UUID) *metadata.Topic
	Topics() iter.Seq[*metadata.Topic]
	TopicsFrom(name string) iter.Seq[*metadata.Topic] // sorted by name
}

// Settings are the settings of one group.
type Settings struct {
	Of [3]Limits // indexed by Kind

	InitialDelayMs       int64    // streams.initial.rebalance.delay.ms
	Standbys             int      // streams.num.standby.replicas
	Warmups              int      // streams.num.warmup.replicas
	RecoveryLag          int64    // streams.acceptable.recovery.lag
	TaskOffsetIntervalMs int32    // streams.task.offset.interval.ms
	RackTags             []string // streams.rack.aware.assignment.tags
}

// Limits contains the settings that exist separately for each kind of group.
type Limits struct {
	SessionTimeoutMs, HeartbeatIntervalMs, AssignmentIntervalMs int32
	MaxSize                                                     int
}

func (c *Cluster) settings(group string) *Settings {
	if c.ByGroup == nil {
		return c.Defaults
	}
	return cmp.Or(c.ByGroup(group), c.Defaults)
}

// partitions returns the number of partitions of a topic, or 0 if it does not exist.
func (c *Cluster) partitions(topic string) int32 {
	if t := c.Topics.Topic(topic); t != nil {
		return int32(len(t.Partitions))
	}
	return 0
}

func (m *Machine) limits(g *epochGroup) Limits { return m.cluster.settings(g.id).Of[g.kind] }
