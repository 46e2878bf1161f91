package metadata

import (
	"fmt"
	"maps"
	"slices"
)

// Apply applies one record to the delta. It returns ErrInconsistent if the record contradicts
// earlier records.
func (d *Delta) Apply(record Record) error {
	switch r := withTextNames(record).(type) {
	case *TopicRecord:
		return d.addTopic(r)
	case *PartitionRecord:
		return d.setPartition(r)
	case *PartitionChangeRecord:
		return d.changePartition(r)
	case *RemoveTopicRecord:
		return d.deleteTopic(r)
	case *ClearElrRecord:
		return d.clearELR(r)
	case *RegisterBrokerRecord:
		b := brokerOf(r)
		d.setBroker(b.ID, b)
		d.markUnregistered(b.ID, false)
	case *UnregisterBrokerRecord:
		return d.removeBroker(r)
	case *FenceBrokerRecord:
		return d.editBroker(r.ID, r.Epoch, func(b *Broker) { b.Fenced = true })
	case *UnfenceBrokerRecord:
		return d.editBroker(r.ID, r.Epoch, func(b *Broker) { b.Fenced = false })
	case *BrokerRegistrationChangeRecord:
		return d.editBroker(r.BrokerID, r.BrokerEpoch, func(b *Broker) { changeBroker(b, r) })
	case *RegisterControllerRecord:
		c := &Controller{
			ID:          r.ControllerID,
			Incarnation: r.IncarnationID,
			Endpoints:   endpointsOf(r.EndPoints),
			Features:    featuresOf(r.Features),
		}
		setValue(&d.next.controllers, d.owner, intKey(c.ID), c)
		d.noteKafkaNode(c.Features)
	case *UnregisterControllerRecord:
		deleteKey(&d.next.controllers, d.owner, intKey(r.ControllerID))
	case *ConfigRecord:
		d.setConfig(r)
	case *FeatureLevelRecord:
		d.setFeature(r)
	case *ClientQuotaRecord:
		d.setQuota(r)
	case *ProducerIdsRecord:
		d.next.nextProducerID = r.NextProducerID
		d.next.schemaIDs = raiseSchemaIDs(d.next.schemaIDs, r.HighestSchemas)
	case *AccessControlEntryRecord:
		d.acls[r.ID] = struct{}{}
		setValue(&d.next.acls, d.owner, string(r.ID[:]), r)
	case *RemoveAccessControlEntryRecord:
		d.acls[r.ID] = struct{}{}
		deleteKey(&d.next.acls, d.owner, string(r.ID[:]))
	case *UserScramCredentialRecord:
		d.scram = true
		setValue(&d.next.scram, d.owner, scramKey(r.Mechanism, r.Name), r)
	case *RemoveUserScramCredentialRecord:
		d.scram = true
		deleteKey(&d.next.scram, d.owner, scramKey(r.Mechanism, r.Name))
	case *DelegationTokenRecord:
		d.tokens = true
		setValue(&d.next.tokens, d.owner, r.TokenID, r)
	case *RemoveDelegationTokenRecord:
		d.tokens = true
		deleteKey(&d.next.tokens, d.owner, r.TokenID)
	case *NoOpRecord:
		d.loadDeleted(r.DeletedTopics)
		d.loadFormerOwners(r)
		return d.applyTrash(r)
	case *ZkMigrationStateRecord:
	case *BeginTransactionRecord, *EndTransactionRecord, *AbortTransactionRecord:
		// There is nothing to apply. controller.loader handles metadata transactions when it reads
		// the log.
	default:
		return fmt.Errorf("%w: unknown record %s", ErrInconsistent, record.TypeName())
	}
	return nil
}

func (d *Delta) addTopic(r *TopicRecord) error {
	if d.next.Topic(r.Name) != nil || d.next.TopicByID(r.TopicID) != nil {
		return fmt.Errorf("%w: topic %s (%s) already exists", ErrInconsistent, r.Name, r.TopicID)
	}
	d.forgetDeleted(r.TopicID)
	d.takeFromTrash(r.TopicID)
	d.noteNewOwner(r.Name, r.FormerName != nil)
	t := topicOf(r)
	d.topics[t.ID] = &TopicDelta{New: t}
	d.storeTopic(t)
	return nil
}

func (d *Delta) storeTopic(t *Topic) {
	setValue(&d.next.topics, d.owner, t.Name, t)
	setValue(&d.next.topicsByID, d.owner, string(t.ID[:]), t)
}

// ownTopic returns the TopicDelta of a topic. The caller may modify its field New, which is a copy
// of the topic that no finished image shares. The first call for a topic makes that copy.
func (d *Delta) ownTopic(id UUID) (*TopicDelta, error) {
	if t := d.topics[id]; t != nil && t.New != nil {
		return t, nil
	}
	old := d.next.TopicByID(id)
	if old == nil {
		return nil, fmt.Errorf("%w: no topic has id %s", ErrInconsistent, id)
	}
	t := &TopicDelta{
		Old: old,
		New: &Topic{Name: old.Name, ID: old.ID, Partitions: slices.Clone(old.Partitions), Restored: old.Restored, Comeback: old.Comeback},
	}
	d.topics[id] = t
	d.storeTopic(t.New)
	return t, nil
}

func (d *Delta) setPartition(r *PartitionRecord) error {
	t, err := d.ownTopic(r.TopicID)
	if err != nil {
		return err
	}
	if n := len(t.New.Partitions); r.PartitionID < 0 || int(r.PartitionID) > n {
		return fmt.Errorf("%w: partition %s-%d follows after only %d partitions", ErrInconsistent, t.Name(), r.PartitionID, n)
	}
	d.storePartition(t, r.PartitionID, partitionOf(r))
	return nil
}

// storePartition replaces partition id of t, or appends it if id is the next number. t must come
// from ownTopic.
func (d *Delta) storePartition(t *TopicDelta, id int32, p *Partition) {
	d.next.partitions.add(p, 1)
	if int(id) == len(t.New.Partitions) {
		t.New.Partitions = append(t.New.Partitions, p)
		return
	}
	previous := t.New.Partitions[id]
	if previous == t.OldPartition(id) {
		t.replaced = append(t.replaced, id)
	}
	d.next.partitions.add(previous, -1)
	t.New.Partitions[id] = p
}

func (d *Delta) changePartition(r *PartitionChangeRecord) error {
	t, err := d.ownTopic(r.TopicID)
	if err != nil {
		return err
	}
	if r.PartitionID < 0 || int(r.PartitionID) >= len(t.New.Partitions) {
		return fmt.Errorf("%w: no partition %s-%d", ErrInconsistent, t.Name(), r.PartitionID)
	}
	d.storePartition(t, r.PartitionID, t.New.Partitions[r.PartitionID].Merge(r))
	return nil
}

// removeTopic removes a topic and its configuration, like Kafka's controller.
func (d *Delta) removeTopic(r *RemoveTopicRecord) error {
	topic := d.next.TopicByID(r.TopicID)
	if topic == nil {
		return fmt.Errorf("%w: no topic has id %s", ErrInconsistent, r.TopicID)
	}
	d.rememberOwner(topic.Name, topic.ID)
	deleteKey(&d.next.topics, d.owner, topic.Name)
	deleteKey(&d.next.topicsByID, d.owner, string(r.TopicID[:]))
	for _, p := range topic.Partitions {
		d.next.partitions.add(p, -1)
	}
	old := topic
	if t := d.topics[r.TopicID]; t != nil {
		old = t.Old
	}
	if old == nil {
		delete(d.topics, r.TopicID) // created and removed within this delta
	} else {
		d.topics[r.TopicID] = &TopicDelta{Old: old}
	}
	resource := ConfigResource{TopicConfig, topic.Name}
	if _, changed := d.configs[resource]; changed || d.base.Config(TopicConfig, topic.Name) != nil {
		d.configs[resource] = nil
	}
	return nil
}

// clearELR clears the eligible leader replicas of the topic that r names, or of all topics if the
// name is empty (KIP-966).
func (d *Delta) clearELR(r *ClearElrRecord) error {
	if r.TopicName != "" {
		topic := d.next.Topic(r.TopicName)
		if topic == nil {
			return fmt.Errorf("%w: no topic %s", ErrInconsistent, r.TopicName)
		}
		return d.clearTopicELR(topic)
	}
	for topic := range d.next.Topics() {
		if err := d.clearTopicELR(topic); err != nil {
			return err
		}
	}
	return nil
}

func (d *Delta) clearTopicELR(topic *Topic) error {
	for id, p := range topic.Partitions {
		if len(p.ELR)+len(p.LastKnownELR) == 0 {
			continue
		}
		t, err := d.ownTopic(topic.ID)
		if err != nil {
			return err
		}
		cleared := *p
		cleared.ELR, cleared.LastKnownELR = nil, nil
		d.storePartition(t, int32(id), &cleared)
	}
	return nil
}

func (d *Delta) setConfig(r *ConfigRecord) {
	resource := ConfigResource{ConfigKind(r.ResourceType), r.ResourceName}
	values, owned := d.configs[resource]
	if !owned {
		values = maps.Clone(d.base.Config(resource.Kind, resource.Name))
	}
	if r.Value == nil {
		delete(values, r.Name)
	} else {
		if values == nil {
			values = map[string]string{}
		}
		values[r.Name] = *r.Value
	}
	d.configs[resource] = values
	if resource.Kind == TopicConfig && r.Name == RestoreKey && r.Value != nil {
		d.markRestored(d.next.Topic(resource.Name))
	}
}

func (d *Delta) setFeature(r *FeatureLevelRecord) {
	features := maps.Clone(d.next.features)
	if features == nil {
		features = map[string]int16{}
	}
	if r.FeatureLevel == 0 {
		delete(features, r.Name)
	} else {
		features[r.Name] = r.FeatureLevel
	}
	d.next.features = features
	d.features[r.Name] = r.FeatureLevel
}

func (d *Delta) setQuota(r *ClientQuotaRecord) {
	d.quotas = true
	next := &Quota{Entity: sortedEntity(r.Entity), Values: map[string]float64{}}
	if old := d.next.Quota(r.Entity); old != nil {
		next.Values = maps.Clone(old.Values)
	}
	if r.Remove {
		delete(next.Values, r.Key)
	} else {
		next.Values[r.Key] = r.Value
	}
	key := quotaKey(r.Entity)
	if len(next.Values) == 0 {
		deleteKey(&d.next.quotas, d.owner, key)
	} else {
		setValue(&d.next.quotas, d.owner, key, next)
	}
}
