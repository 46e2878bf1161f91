package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteTopics handles DeleteTopics: by name up to version 5, by name or id from version 6 on
// (KIP-516).
func (m *machine) deleteTopics(e env, quota *mutationQuota, req *kmsg.DeleteTopicsRequest) decision {
	if !e.config.Bool("delete.topic.enable") {
		if req.Version < 3 {
			return decision{reply: failAll(req, refuse(kerr.InvalidRequest, "Topic deletion is disabled."))}
		}
		return decision{reply: failAll(req, standardError(kerr.TopicDeletionDisabled))}
	}
	d := topicDeletion{machine: m, quota: quota, resp: req.ResponseKind().(*kmsg.DeleteTopicsResponse), deleted: map[metadata.UUID]bool{}}
	d.wallMs, d.isStandby = e.wallMs(), e.isStandby
	d.trash = m.trashRules(e)
	wanted := deleteTargets(req)
	names, ids := map[string]int{}, map[metadata.UUID]int{}
	for _, t := range wanted {
		if t.Topic != nil && t.TopicID == metadata.ZeroUUID {
			names[*t.Topic]++
		} else if t.Topic == nil {
			ids[t.TopicID]++
		}
	}
	for _, t := range wanted {
		switch id := metadata.UUID(t.TopicID); {
		case trash.IsPurge(&t):
			d.purge(id)
		case t.Topic == nil && id.IsZero():
			d.answer(nil, id, refuse(kerr.InvalidRequest, "Neither topic name nor id were specified."))
		case t.Topic != nil && !id.IsZero():
			d.answer(t.Topic, id, refuse(kerr.InvalidRequest, "You may not specify both topic name and topic id."))
		case t.Topic == nil:
			d.byID(&t, ids)
		default:
			d.byName(*t.Topic, names)
		}
	}
	return decision{records: d.records, reply: d.resp}
}

func deleteTargets(req *kmsg.DeleteTopicsRequest) []kmsg.DeleteTopicsRequestTopic {
	if req.Version >= 6 {
		return req.Topics
	}
	topics := make([]kmsg.DeleteTopicsRequestTopic, len(req.TopicNames))
	for i := range topics {
		topics[i].Topic = &req.TopicNames[i]
	}
	return topics
}

type topicDeletion struct {
	*machine
	quota   *mutationQuota
	resp    *kmsg.DeleteTopicsResponse
	deleted map[metadata.UUID]bool
	records []metadata.Record

	wallMs    int64
	isStandby func(id int32) bool
	trash     trashRules
}

func (d *topicDeletion) byID(t *kmsg.DeleteTopicsRequestTopic, times map[metadata.UUID]int) {
	id := metadata.UUID(t.TopicID)
	switch topic := d.hard.image.TopicByID(id); {
	case times[id] == 0:
	case times[id] > 1:
		times[id] = 0 // a duplicated id gets only one result
		d.answer(nil, id, refuse(kerr.InvalidRequest, "Duplicate topic id."))
	case topic == nil || !trash.AllowsName(t, topic.Name):
		d.answer(nil, id, standardError(kerr.UnknownTopicID))
	default:
		d.answer(&topic.Name, topic.ID, d.remove(topic))
	}
}

func (d *topicDeletion) byName(name string, times map[string]int) {
	switch topic := d.hard.image.Topic(name); {
	case times[name] == 0:
	case times[name] > 1:
		times[name] = 0
		d.answer(&name, metadata.ZeroUUID, refuse(kerr.InvalidRequest, "Duplicate topic name."))
	case topic == nil:
		d.answer(&name, metadata.ZeroUUID, standardError(kerr.UnknownTopicOrPartition))
	default:
		d.answer(&topic.Name, topic.ID, d.remove(topic))
	}
}

// remove adds the record that deletes a topic, or returns why the topic must stay.
func (d *topicDeletion) remove(topic *metadata.Topic) *apiError {
	if d.deleted[topic.ID] {
		return refuse(kerr.InvalidRequest, "The provided topic name maps to an ID that was already supplied.")
	}
	d.deleted[topic.ID] = true
	if d.isProtected(topic.Name) {
		return refuseProtected(topic.Name, "so it cannot be deleted")
	}
	if err := d.checkRemoteLogDeletion(topic.Name); err != nil {
		return err
	}
	isRestoring := d.hard.image.Mirrored(topic.Name).IsRestoring() // Then its schemas are in the backup.
	if err := d.guardSchemas(topic.Name, kerr.PolicyViolation, "cannot be deleted"); err != nil && !isRestoring {
		return err
	}
	record, err := d.removal(topic)
	if err != nil {
		return err
	}
	if err := d.quota.take(len(topic.Partitions)); err != nil {
		return err
	}
	d.records = append(d.records, record)
	d.records = append(d.records, d.revokeCopiedPermissions(topic.Name)...)
	return nil
}

func (d *topicDeletion) answer(name *string, id metadata.UUID, err *apiError) {
	t := kmsg.NewDeleteTopicsResponseTopic()
	t.Topic, t.TopicID = name, id
	err.put(&t.ErrorCode, &t.ErrorMessage)
	d.resp.Topics = append(d.resp.Topics, t)
}
