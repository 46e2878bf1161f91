package source

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/replica"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
)

// Broker has the parts of a broker.
type Broker struct {
	ID         int32
	Image      func() *metadata.Image
	Settings   func() *config.Values
	Replicas   *replica.Manager
	Groups     *group.Service
	ShareState func(ctx context.Context, e sharestate.Event) sharestate.Result
}

// Look returns what the broker sees now. It takes the metadata first, so the offsets are at least as new as the settings: a topic
// whose restore has ended has its offsets.
func (b Broker) Look(ctx context.Context) *backup.Sight {
	image := b.Image()
	s := &backup.Sight{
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
			return b.isLedElsewhere(image.Topic(offsetsTopic), partition)
		},
	}
	defaults := b.topicDefaults()
	tieredTopics := map[string]backup.ID{}
	for topic := range image.Topics() {
		if isInternal(topic.Name) || len(topic.Partitions) == 0 {
			continue
		}
		saved := savedTopic(image, topic, defaults)
		s.Topics = append(s.Topics, saved)
		if saved.Tiered {
			tieredTopics[topic.Name] = saved.ID
			s.Logs = b.appendLogs(s.Logs, topic, s.At)
		}
	}
	if len(tieredTopics) > 0 {
		s.Shards, s.Lacks = b.shards(ctx, image, tieredTopics)
	}
	err := b.lookAtSchemas(image, s)
	if err != nil {
		s.Lacks = fmt.Errorf("the schemas of topic %s cannot be read: %w", s.SchemasTopic, err)
	}
	return s
}

func isInternal(topic string) bool {
	switch topic {
	case offsetsTopic, "__transaction_state", "__share_group_state", tiered.MetadataTopic:
		return true
	}
	return false
}

func (b Broker) isLedElsewhere(topic *metadata.Topic, partition int32) bool {
	if topic == nil || partition < 0 || int(partition) >= len(topic.Partitions) {
		return true
	}
	leader := topic.Partitions[partition].Leader
	return leader != b.ID && leader != metadata.NoLeader
}

func savedTopic(image *metadata.Image, topic *metadata.Topic, defaults map[string]string) backup.Topic {
	own := image.Config(metadata.TopicConfig, topic.Name)
	first := topic.Partitions[0]
	saved := backup.Topic{
		Name:       topic.Name,
		ID:         backup.ID(topic.ID),
		Partitions: int32(len(topic.Partitions)),
		Replicas:   int16(len(first.Replicas) - len(first.Adding)),
		Settings:   own,
		Inherited:  maps.Clone(defaults),
		Tiered:     config.IsTiered(own),
	}
	for key := range own {
		delete(saved.Inherited, key)
	}
	return saved
}

// topicDefaults returns the values of [backup.InheritedKeys] for a topic without settings.
func (b Broker) topicDefaults() map[string]string {
	effective, err := config.Topic(b.Settings(), nil)
	if err != nil {
		return nil
	}
	defaults := map[string]string{}
	for _, entry := range effective.Describe() {
		if entry.Value != nil && slices.Contains(backup.InheritedKeys(), entry.Name) {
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
		replica, err := b.Replicas.PartitionByID(topic.ID, int32(i))
		if err != nil {
			continue
		}
		leadership := replica.Leadership()
		log := replica.Log()
		if !leadership.Leads || log == nil {
			continue
		}
		logs = append(logs, backup.Log{
			Topic:       backup.ID(topic.ID),
			Partition:   int32(i),
			LeaderEpoch: leadership.Epoch,
			At:          now,
			Start:       log.StartOffset(),
			End:         log.HighWatermark(),
			Copied:      max(log.Copied(), log.LocalStartOffset()),
		})
	}
	return logs
}
