package controller

import (
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createPartitions handles CreatePartitions (KIP-195).
func (m *machine) createPartitions(e env, quota *mutationQuota, req *kmsg.CreatePartitionsRequest) decision {
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	times := map[string]int{}
	for _, t := range req.Topics {
		times[t.Topic]++
	}
	var records []metadata.Record
	for i := range req.Topics {
		t := &req.Topics[i]
		if times[t.Topic] == 0 {
			continue
		}
		var made []metadata.Record
		var err *apiError
		if times[t.Topic] > 1 {
			err = refuse(kerr.InvalidRequest, "Duplicate topic name.")
			delete(times, t.Topic)
		} else {
			made, err = m.addPartitions(e, quota, t, metadata.MirrorIn(&req.UnknownTags))
		}
		if err == nil && len(records)+len(made) > maxRecordsPerRequest {
			return decision{reply: failAll(req, errTooManyRecords)}
		}
		records = append(records, made...)
		result := kmsg.NewCreatePartitionsResponseTopic()
		result.Topic = t.Topic
		err.put(&result.ErrorCode, &result.ErrorMessage)
		resp.Topics = append(resp.Topics, result)
	}
	if req.ValidateOnly {
		records = nil
	}
	return decision{records: records, reply: resp}
}

// addPartitions grows one topic. mirror is the mirror that has sent the request, or "".
func (m *machine) addPartitions(
	e env, quota *mutationQuota, t *kmsg.CreatePartitionsRequestTopic, mirror string,
) ([]metadata.Record, *apiError) {
	topic := m.hard.image.Topic(t.Topic)
	if topic == nil {
		return nil, &apiError{code: kerr.UnknownTopicOrPartition} // no error message, as in Kafka
	}
	mirrored := m.hard.image.Mirrored(t.Topic)
	if err := checkMirroredGrowth(t.Topic, mirrored, mirror); err != nil {
		return nil, err
	}
	if err := checkRemoteLogGrowth(t.Topic); err != nil {
		return nil, err
	}
	if err := m.guardSchemas(t.Topic, kerr.InvalidPartitions, "cannot get more partitions"); err != nil {
		return nil, err
	}
	have := len(topic.Partitions)
	more := int(t.Count) - have
	switch {
	case more == 0:
		return nil, refuse(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case more < 0:
		return nil, refuse(kerr.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.",
			t.Topic, have, t.Count)
	case more > maxRecordsPerRequest:
		return nil, errTooManyRecords
	case t.Assignment != nil && len(t.Assignment) != more:
		return nil, refuse(kerr.InvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", more, len(t.Assignment))
	}
	if err := quota.take(more); err != nil {
		return nil, err
	}
	replicas := len(topic.Partitions[0].Replicas)
	overrides := m.hard.image.Config(metadata.TopicConfig, t.Topic)
	placer := m.startPlacing(e).forTopic(overrides)
	if t.Assignment == nil {
		if err := placer.check(replicas); err != nil {
			return nil, err
		}
	}
	var records []metadata.Record
	var added []*metadata.Partition
	for i := range more {
		id := int32(have + i)
		var brokers []int32
		if t.Assignment != nil {
			brokers = t.Assignment[i].Replicas
			if err := m.checkNewPartition(brokers, replicas); err != nil {
				return nil, err
			}
		} else {
			brokers = placer.place(replicas)
		}
		p, ok := m.newPartition(brokers)
		if !ok && t.Assignment != nil {
			return nil, allFenced(id)
		} else if !ok {
			return nil, refuse(kerr.InvalidReplicationFactor,
				"Unable to replicate the partition %d time(s): All brokers are currently fenced or in controlled shutdown.", replicas)
		}
		if err := m.checkStores(kerr.InvalidReplicaAssignment, overrides, p); err != nil {
			return nil, err
		}
		p.LeaderEpoch = mirrored.Epoch()
		records = append(records, p.Record(topic.ID, id))
		added = append(added, p)
	}
	pins, err := m.pinsForReplicas(t.Topic, brokersOf(added))
	if err != nil {
		return nil, err
	}
	return append(pins, records...), nil
}
