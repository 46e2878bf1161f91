package group

import (
	"cmp"
	"iter"

	"gregor/internal/metadata"
)

// Kind is a type of group whose assignment the coordinator computes.
type Kind int8

// The kinds.
const (
	Consumer Kind = iota // KIP-848
	Share                // KIP-932
	Streams              // KIP-1071
)

func (k Kind) String() string { return [...]string{"consumer", "share", "streams"}[k] }

// Cluster is what consumer, share and streams groups depend on. It is immutable.
type Cluster struct {
	Topics Topics
	// TopicsVersion changes when a topic is created, deleted or gets partitions. It only rises, and it is not 0.
	TopicsVersion int64
	Changes       TopicChanges
	// Trashed returns a topic in the trash, or nil. It may be nil itself.
	Trashed func(id metadata.UUID) *metadata.Topic
	// WasDeleted reports whether a topic is known to be deleted for good. It is set together with Trashed.
	WasDeleted func(id metadata.UUID) bool
	// TrashVersion rises when a topic enters or leaves the trash.
	TrashVersion int64
	// AccessVersion changes when ACLs change.
	AccessVersion int64

	Enabled              [3]bool  // by Kind: the cluster has the feature, and the broker the protocol
	Assignors            []string // group.consumer.assignors; the first is the default
	Upgrade, Downgrade   bool     // group.consumer.migration.policy
	RegexRefreshMs       int64    // group.consumer.regex.refresh.interval.ms
	RebalanceHeartbeatMs int32    // group.rebalance.heartbeat.interval.ms
	InitializeRetryMs    int64    // group.share.initialize.retry.interval.ms
	Descriptions         bool     // group.streams.topology.description.plugin.class is set

	// OffloadAll makes a job of every assignment, however small. Only tests set it.
	OffloadAll bool

	Defaults *Settings
	// ByGroup returns nil for a group without settings of its own. It may be nil itself.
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
	Of [3]Limits // by Kind

	InitialDelayMs       int64    // streams.initial.rebalance.delay.ms
	Standbys             int      // streams.num.standby.replicas
	Warmups              int      // streams.num.warmup.replicas
	RecoveryLag          int64    // streams.acceptable.recovery.lag
	TaskOffsetIntervalMs int32    // streams.task.offset.interval.ms
	RackTags             []string // streams.rack.aware.assignment.tags
}

// Limits are the settings that each kind has.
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

// partitions returns 0 for a topic that does not exist.
func (c *Cluster) partitions(topic string) int32 {
	if t := c.Topics.Topic(topic); t != nil {
		return int32(len(t.Partitions))
	}
	return 0
}

func (m *Machine) limits(g *epochGroup) Limits { return m.cluster.settings(g.id).Of[g.kind] }
