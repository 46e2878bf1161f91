package source

import (
	"context"
	"fmt"
	"maps"
	"time"

	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
)

// Broker provides access to the components of a broker that the backup reads.
type Broker struct {
	ID         int32
	Image      func() *metadata.Image
	Settings   func() *config.Values
	Replicas   *replica.Manager
	Groups     *group.Service
	ShareState func(ctx context.Context, e sharestate.Event) sharestate.Result
	// GroupsImage returns the metadata that the group coordinators use. It reflects each change
	// earlier than Image does.
	GroupsImage func() *metadata.Image
}

// Observe returns the current state of the broker. It reads the metadata first, so the group
// offsets are at least as new as the settings. In particular, a topic whose restore is marked as
// finished is saved with its restored offsets.
func (b Broker) Observe(ctx context.Context) *backup.Observation {
	image := b.Image()
	s := &backup.Observation{
		File: backup.File{
			ClusterID:      image.ClusterID(),
			Broker:         b.ID,
			At:             time.Now().UTC(),
			MetadataOffset: image.Offset(),
			NextProducerID: image.NextProducerID(),
			SchemasTopic:   b.Settings().String("schema.registry.topic"),
		},
		LogLedElsewhere: func(topic backup.ID, partition int32) bool {
			return b.isLedElsewhere(image.TopicByID(metadata.UUID(topic)), partition)
		},
		ShardLedElsewhere: func(partition int32) bool {
			return b.isLedElsewhere(image.Topic(ident.OffsetsTopic), partition)
		},
	}
	s.TopicDefaults = b.topicDefaults()
	s.GroupSettings = maps.Collect(image.ConfigsOf(metadata.GroupConfig))
	s.SchemaIDs = usedSchemaIDs(image)
	s.NoRegistry = len(s.SchemaIDs) == 0 && image.Topic(s.SchemasTopic) == nil && !schemausage.IsServed(image, s.SchemasTopic)
	tieredTopics := map[string]backup.ID{}
	for topic := range image.Topics() {
		if ident.IsOfBrokers(topic.Name) || len(topic.Partitions) == 0 {
			continue
		}
		saved := savedTopic(image, topic, s.TopicDefaults)
		s.Topics = append(s.Topics, saved)
		if saved.Tiered {
			tieredTopics[topic.Name] = saved.ID
			s.Logs = b.appendLogs(s.Logs, topic, s.At)
		}
	}
	if len(tieredTopics) > 0 {
		s.Shards, s.ReadErr = b.shards(ctx, image, tieredTopics, s.At)
	}
	if topic := image.Topic(ident.ShareStateTopic); topic != nil && len(tieredTopics) > 0 {
		s.ShareStateTopic = backup.ID(topic.ID)
		s.Logs = b.appendLogs(s.Logs, topic, s.At)
	}
	err := b.observeSchemas(image, s)
	if err != nil {
		s.ReadErr = fmt.Errorf("the schemas of topic %s cannot be read: %w", s.SchemasTopic, err)
	}
	return s
}

func (b Broker) isLedElsewhere(topic *metadata.Topic, partition int32) bool {
	if topic == nil || partition < 0 || int(partition) >= len(topic.Partitions) {
		return true
	}
	leader := topic.Partitions[partition].Leader
	return leader != b.ID && leader != metadata.NoLeader
}

func savedTopic(image *metadata.Image, topic *metadata.Topic, defaults map[string]string) backup.Topic {
	// A restored topic belongs to no mirror.
	own := maps.Clone(image.Config(metadata.TopicConfig, topic.Name))
	delete(own, config.MirrorKey)
	first := topic.Partitions[0]
	saved := backup.Topic{
		Name:       topic.Name,
		ID:         backup.ID(topic.ID),
		Partitions: int32(len(topic.Partitions)),
		Replicas:   int16(len(first.Replicas) - len(first.Adding)),
		Settings:   own,
		Inherited:  map[string]string{},
		Tiered:     config.IsTiered(own),
	}
	for _, key := range backup.InheritedKeys() {
		if _, isOwn := own[key]; !isOwn && defaults[key] != "" {
			saved.Inherited[key] = defaults[key]
		}
	}
	return saved
}

// topicDefaults returns this broker's default values for all topic settings.
func (b Broker) topicDefaults() map[string]string {
	effective, err := config.Topic(b.Settings(), nil)
	if err != nil {
		return nil
	}
	defaults := map[string]string{}
	for _, entry := range effective.Describe() {
		if entry.Value != nil {
			defaults[entry.Name] = *entry.Value
		}
	}
	return defaults
}

func (b Broker) appendLogs(logs []backup.Log, topic *metadata.Topic, now time.Time) []backup.Log {
	for i, p := range topic.Partitions {
		if p.Leader != b.ID {
			continue
		}
		if l, leads := b.ledLog(topic.ID, int32(i)); leads {
			l.At = now
			logs = append(logs, l)
		}
	}
	return logs
}

// ledLog returns the backup entry of a partition, if this broker leads it. It returns false while a
// new leader has yet to compare its log with the remote segments. Until then the log may be too
// short, and the backup would wrongly record a data loss.
func (b Broker) ledLog(topic metadata.UUID, index int32) (l backup.Log, leads bool) {
	partition, err := b.Replicas.PartitionByID(topic, index)
	if err != nil {
		return l, false
	}
	leadership := partition.Leadership()
	log := partition.Log()
	if !leadership.Leads || log == nil || log.StartInDoubt() {
		return l, false
	}
	l = backup.Log{
		Topic:       backup.ID(topic),
		Partition:   index,
		LeaderEpoch: leadership.Epoch,
		Start:       log.StartOffset(),
		End:         log.HighWatermark(),
		Copied:      max(log.Copied(), log.LocalStartOffset()),
		Lineage:     catalog.LineageOf(log),
	}
	lastCopied := l.Lineage.EpochAt(l.Copied - 1)
	for _, e := range l.Lineage.Epochs {
		if e.Epoch >= lastCopied {
			l.Epochs = append(l.Epochs, e.Epoch)
			l.EpochStarts = append(l.EpochStarts, e.Start)
		}
	}
	// Check the leadership again, to make sure that all offsets were read in the same leader epoch.
	after := partition.Leadership()
	return l, after.Leads && after.Epoch == leadership.Epoch
}
