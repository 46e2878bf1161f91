package controller

import (
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// restoreFromTrash handles a CreateTopics request that restores the deleted topic with the given
// id.
func (m *machine) restoreFromTrash(e env, req *kmsg.CreateTopicsRequest, id metadata.UUID) decision {
	t := &req.Topics[0]
	b := topicBatch{machine: m, env: e}
	// If the topic is already restored under this name, succeed: the request may be a retry after a
	// failover.
	if done := m.hard.image.TopicByID(id); done == nil || done.Comeback == nil || done.Name != t.Topic {
		if err := b.restoreTrashed(t, id); err != nil {
			return decision{reply: failAll(req, err)}
		}
	} else if trash.EndsWait(t) {
		for index, p := range done.Partitions {
			if p.IsComingBack() {
				change := metadata.TrashChange{
					TopicID:       id,
					PartitionID:   int32(index),
					ComebackEpoch: p.Comeback.LeaderEpoch,
					GivesUpTxns:   true,
				}
				b.records = append(b.records, trashChange(change))
			}
		}
	}
	result := kmsg.NewCreateTopicsResponseTopic()
	result.Topic, result.TopicID = t.Topic, id
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	resp.Topics = append(resp.Topics, result)
	if req.ValidateOnly {
		return decision{reply: resp}
	}
	return decision{records: b.records, reply: resp}
}

func (b *topicBatch) restoreTrashed(t *kmsg.CreateTopicsRequestTopic, id metadata.UUID) *apiError {
	old := b.hard.image.Trashed(id)
	if old == nil {
		return refuse(kerr.UnknownTopicID,
			"The trash has no topic with the id %s. It has expired, or somebody has restored or removed it.", id)
	}
	if err := b.checkComeback(t, old); err != nil {
		return err
	}
	settings, err := b.settingsAfterTrash(t, old)
	if err != nil {
		return err
	}
	if metadata.MirroredOf(settings).IsClosed() {
		if err := b.checkMirrorsAreHonoured(); err != nil {
			return err
		}
	}
	if err := b.beginProtection(b.newPendingSettings(), t.Topic, settings, old.Partitions, nil); err != nil {
		return err
	}
	if err := b.checkNewSchemasTopic(t.Topic, len(old.Partitions), settings); err != nil {
		return err
	}
	comeback := &metadata.Comeback{FormerName: old.Name, RestoredMs: b.wallMs(), EarlierNames: old.EarlierNames}
	comeback.PauseMs = max(b.wallMs()-old.DeletedMs, 0) + old.PauseLeftMs
	topic := metadata.Topic{Name: t.Topic, ID: id, Restored: old.Restored, Comeback: comeback}
	b.records = append(b.records, b.addPlaceholder(b.env, t.Topic, settings)...)
	b.records = append(b.records, topic.Record())
	b.records = append(b.records, topicConfigRecords(t.Topic, settings)...)
	b.records = append(b.records, b.removePlaceholder(t.Topic, settings)...)
	spare := b.spareBrokers(old, settings)
	for index, p := range old.Partitions {
		p = b.withRegisteredBrokers(p, spare, index)
		if len(p.Replicas) == 0 {
			return refuse(kerr.InvalidReplicationFactor, "The brokers of partition %d were unregistered, and no other one can take it. "+
				"That needs a broker which keeps records as long, and with tiered storage one that has the store.", index)
		}
		record := p.RecordWithHistory(id, int32(index))
		record.LossAccepted = trash.AcceptsLoss(t)
		b.records = append(b.records, record)
	}
	return nil
}

func (b *topicBatch) checkComeback(t *kmsg.CreateTopicsRequestTopic, old *metadata.TrashedTopic) *apiError {
	if metadata.SkipsTrash(t.Topic) {
		return refuse(kerr.InvalidTopicException, "%s is the name of an internal topic. Choose another one.", t.Topic)
	}
	if err := b.checkName(t.Topic); err != nil {
		return err
	}
	if broker := b.brokerWithoutTrash(); broker != nil {
		return refuse(kerr.PolicyViolation,
			"Broker %d runs Apache Kafka, which cannot restore a topic. Migrate or stop it.", broker.ID)
	}
	switch state := trash.Describe(b.hard.image, old); {
	case trash.AcceptsLoss(t):
	case len(state.Incomplete) > 0:
		return refuse(kerr.PolicyViolation,
			"No broker has all records of %s any more: the logs were given up for space, or set aside without their topic id, "+
				"or their disks or brokers are gone. Bring those back, or restore what is left with --accept-loss.",
			words.SomeNamed("partition", state.Incomplete, namedPartitions))
	case len(state.Undecided) > 0:
		return refuse(kerr.PolicyViolation, "Transactions were open in %s at the deletion, and their results are unknown. "+
			"With --accept-loss they are aborted, which may hide committed records.",
			words.SomeNamed("partition", state.Undecided, namedPartitions))
	}
	return nil
}

// settingsAfterTrash returns the settings of a topic that is restored from the trash. It validates
// them only if the request changes a setting. A plain restore must succeed even if changes to the
// cluster have made the old settings invalid.
func (b *topicBatch) settingsAfterTrash(t *kmsg.CreateTopicsRequestTopic, old *metadata.TrashedTopic) (map[string]string, *apiError) {
	settings := old.SettingsAs(t.Topic)
	if len(t.Configs) == 0 {
		return settings, nil
	}
	all := kmsg.CreateTopicsRequestTopic{Topic: t.Topic}
	for name, value := range settings {
		all.Configs = append(all.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	for _, c := range t.Configs {
		if c.Name == config.TieredKey || c.Name == metadata.RemoteNameKey || c.Name == metadata.RestoreKey || c.Name == config.MirrorKey {
			return nil, refuse(kerr.InvalidConfig, "A restore from the trash cannot change %s.", c.Name)
		}
		all.Configs = append(all.Configs, c)
	}
	return b.checkConfigs(&all)
}

// spareBrokers returns the brokers that may get a new replica when a deleted topic is restored from
// the trash. A broker qualifies if its settings keep the topic's records at least as long as those
// of the original brokers. For a tiered topic, the broker also needs the remote store.
func (m *machine) spareBrokers(t *metadata.TrashedTopic, settings map[string]string) []*metadata.Broker {
	defaults := m.newPendingSettings()
	cleanups := map[config.Cleanup]bool{}
	for _, id := range brokersOf(t.Partitions) {
		if m.hard.image.Broker(id) != nil {
			cleanups[defaults.inherited(id).With(settings)] = true
		}
	}
	return slices.DeleteFunc(m.placeable(), func(b *metadata.Broker) bool {
		if config.IsTiered(settings) && b.LacksStore() {
			return true
		}
		for cleanup := range cleanups {
			if config.RemovesSooner(cleanup, defaults.inherited(b.ID).With(settings)) != nil {
				return true
			}
		}
		return false
	})
}

// withRegisteredBrokers returns p with its replicas on unregistered brokers reassigned to brokers
// from the spare list. If the list is too short, the partition ends up with fewer replicas. The
// turn argument selects which spare broker is used first, to spread the new replicas.
//
// A deleted topic in the trash can have replicas on unregistered brokers, because decommissioning a
// broker does not move the replicas of deleted topics.
func (m *machine) withRegisteredBrokers(p *metadata.Partition, spare []*metadata.Broker, turn int) *metadata.Partition {
	gone := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !isUnregistered(m.hard.image, p, id) })
	if len(gone) == 0 {
		return p
	}
	next := *p
	next.Replicas, next.Dirs, next.Departures, next.Adding, next.Removing = nil, nil, nil, nil, nil
	add := func(d metadata.Departure, dir metadata.UUID) {
		next.Replicas = append(next.Replicas, d.BrokerID)
		next.Dirs = append(next.Dirs, dir)
		next.Departures = append(next.Departures, d)
	}
	for _, id := range difference(p.Replicas, gone) {
		d, _ := p.Departure(id)
		add(d, p.Dir(id))
	}
	for i := range spare {
		id := spare[(turn+i)%len(spare)].ID
		if len(next.Replicas) < len(p.Replicas)-len(p.Removing) && !next.IsReplica(id) {
			add(neverInSync(id), m.defaultDir(id))
		}
	}
	return &next
}

// keepRemoteName refuses a change to the topic setting remote.log.topic.name, which is needed to
// find the topic's remote segments. If the new settings omit it, the old value is kept, because
// some tools replace all settings at once.
func keepRemoteName(old, next map[string]string) *apiError {
	was := old[metadata.RemoteNameKey]
	if name, has := next[metadata.RemoteNameKey]; has && name != was {
		return refuse(kerr.InvalidConfig, "%s cannot be changed: the remote segments of the topic would no longer be found.",
			metadata.RemoteNameKey)
	}
	if was != "" {
		next[metadata.RemoteNameKey] = was
	}
	return nil
}

// checkRemoteName validates the name that a new topic has in the remote tier, because that name
// becomes part of its object keys.
func checkRemoteName(settings map[string]string) *apiError {
	if name, has := settings[metadata.RemoteNameKey]; has && metadata.ValidateTopicName(name) != nil {
		return refuse(kerr.InvalidConfig, "%s must be the name of a topic.", metadata.RemoteNameKey)
	}
	return nil
}
