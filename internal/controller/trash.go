package controller

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// removal returns the record that deletes a topic. If the trash is enabled, the record moves the
// topic there.
func (d *topicDeletion) removal(topic *metadata.Topic) (*metadata.RemoveTopicRecord, *apiError) {
	r := &metadata.RemoveTopicRecord{TopicID: topic.ID}
	// A topic that is still being restored, from tiered storage or from a backup, does not go to
	// the trash. Deleting it just cancels the restore.
	_, isRestoring := d.hard.image.Restoring(topic.Name)
	isRestoring = isRestoring || d.hard.image.Mirrored(topic.Name).IsRestoring()
	if d.trash.retentionMs == 0 || isRestoring || metadata.SkipsTrash(topic.Name) {
		return r, nil
	}
	if b := d.brokerWithoutTrash(); b != nil {
		return nil, refuse(kerr.PolicyViolation, "%s", metadata.TrashRefusal("broker", b.ID))
	}
	if b, atRisk := d.fencedBrokerWithoutTrash(topic); b != nil {
		return nil, refuse(kerr.PolicyViolation,
			"The topic would not be safe in the trash: broker %d does not answer, and last ran Apache Kafka or an older "+
				"release, which could remove the last copy of the topic's %s. Upgrade that broker, or unregister it if it is gone for good.",
			b.ID, atRisk)
	}
	for c := range d.hard.image.Controllers() {
		// Standby controllers must support the trash too. Otherwise one could become active with a
		// metadata snapshot that lacks the topics in the trash.
		if !metadata.HasTrash(c.Features) && d.isStandby(c.ID) {
			return nil, refuse(kerr.PolicyViolation, "%s", metadata.TrashRefusal("controller", c.ID))
		}
	}
	r.DeletedMs = d.wallMs
	r.ExpiresMs = expiryOf(r.DeletedMs, d.trash.retentionMs)
	return r, nil
}

// brokerWithoutTrash returns a running broker that does not support restoring deleted topics, or
// nil. Brokers without replicas of the topic count too, because they would remove its remote
// segments and committed offsets.
func (m *machine) brokerWithoutTrash() *metadata.Broker {
	for b := range m.hard.image.Brokers() {
		if !b.Fenced && !metadata.HasTrash(b.Features) {
			return b
		}
	}
	return nil
}

// fencedBrokerWithoutTrash returns a fenced broker that could destroy the last copy of a topic's
// records or committed offsets, and says which of the two. It returns nil if there is none. A
// broker without trash support takes the deletion as final when it comes back.
//
// Brokers that cannot affect the last copy are ignored. Otherwise one dead broker would block the
// deletion of every topic.
func (m *machine) fencedBrokerWithoutTrash(topic *metadata.Topic) (broker *metadata.Broker, atRisk string) {
	isTiered := config.IsTiered(m.hard.image.Config(metadata.TopicConfig, topic.Name))
	offsets := m.hard.image.Topic(ident.OffsetsTopic)
	for b := range m.hard.image.Brokers() {
		if !b.Fenced || metadata.HasTrash(b.Features) {
			continue
		}
		mayHaveLastCopy := func(p *metadata.Partition) bool { return p.Leader == metadata.NoLeader && p.IsReplica(b.ID) }
		if isTiered || slices.ContainsFunc(topic.Partitions, mayHaveLastCopy) {
			return b, "records"
		}
		// These offsets may also lack the topic id, and no coordinator can add it now. So a new
		// topic of the same name would inherit them.
		if offsets != nil && slices.ContainsFunc(offsets.Partitions, mayHaveLastCopy) {
			return b, "committed offsets in " + ident.OffsetsTopic + ", where a partition has no leader"
		}
	}
	return nil, ""
}

func expiryOf(deletedMs, retentionMs int64) int64 {
	return deletedMs + min(retentionMs, math.MaxInt64-max(deletedMs, 0))
}

// trashRules says how long a deleted topic can still be restored. It is derived from the
// registrations and settings of all nodes.
type trashRules struct {
	retentionMs int64
	// absentMs is the longest trash retention that a currently unregistered node may be configured
	// with. Lowering retentionMs never shortens the stay of an already deleted topic to less than
	// this.
	absentMs int64
}

func (m *machine) trashRules(e env) trashRules {
	if m.hard.trashRules != nil {
		return *m.hard.trashRules
	}
	var r trashRules
	id, _ := e.config.NodeID()
	r.retentionMs = m.hard.image.TrashRetentionMs(id, e.config.Static())
	r.absentMs = m.retentionOfAbsentNodes()
	m.hard.trashRules = &r
	return r
}

// retentionOfAbsentNodes returns the longest trash retention that an unregistered node might have
// in its settings. After a recovery of the metadata, for example, some nodes may not have
// registered yet.
//
// The controller cannot see those nodes' properties files, so the result is normally unlimited. But
// a cluster-wide dynamic setting overrides the files. If that setting exists, the result is the
// largest of the cluster-wide and per-broker dynamic values.
func (m *machine) retentionOfAbsentNodes() (longestMs int64) {
	if m.hard.image.Config(metadata.BrokerConfig, "")[metadata.TrashRetentionKey] == "" {
		return math.MaxInt64
	}
	for _, settings := range m.hard.image.Configs() {
		if ms, err := strconv.ParseInt(strings.TrimSpace(settings[metadata.TrashRetentionKey]), 10, 64); err == nil {
			longestMs = max(longestMs, ms)
		}
	}
	return longestMs
}

func changesTrashRules(record metadata.Record) bool {
	switch r := record.(type) {
	case *metadata.RegisterBrokerRecord, *metadata.UnregisterBrokerRecord,
		*metadata.RegisterControllerRecord, *metadata.UnregisterControllerRecord:
		return true
	case *metadata.ConfigRecord:
		return r.Name == metadata.TrashRetentionKey
	}
	return false
}

// purge permanently removes a deleted topic from the trash. It writes the metadata record even for
// an unknown id, because brokers may still have the logs of a deleted topic that is missing from
// the controller's snapshot.
func (d *topicDeletion) purge(id metadata.UUID) {
	if topic := d.hard.image.TopicByID(id); topic != nil {
		d.answer(nil, id, refuse(kerr.TopicAlreadyExists, "Topic '%s' is not in the trash. Somebody may have restored it.", topic.Name))
		return
	}
	d.records = append(d.records, &metadata.NoOpRecord{PurgedTopics: []metadata.UUID{id}})
	d.answer(nil, id, nil)
}

// expireTrash purges the expired topics from the trash, and updates the expiry of the remaining
// topics if the retention has changed. It also returns the milliseconds until the next topic
// expires.
func (m *machine) expireTrash(e env) (records []metadata.Record, nextMs int64) {
	nextMs = math.MaxInt64
	topics := slices.Collect(m.hard.image.Trash())
	if len(topics) == 0 {
		return nil, nextMs
	}
	rules := m.trashRules(e)
	for _, t := range topics {
		earliestMs := t.ExpiresMs
		if !t.Held {
			earliestMs = min(earliestMs, expiryOf(t.DeletedMs, rules.absentMs))
		}
		expiresMs := max(earliestMs, expiryOf(t.DeletedMs, rules.retentionMs))
		switch {
		case len(records) == maxRecordsPerBatch:
			return records, 1
		case expiresMs <= e.wallMs():
			records = append(records, &metadata.NoOpRecord{PurgedTopics: []metadata.UUID{t.ID}})
			continue
		case expiresMs != t.ExpiresMs:
			records = append(records, &metadata.NoOpRecord{TrashExpiries: []metadata.TrashExpiry{{TopicID: t.ID, ExpiresMs: expiresMs}}})
		}
		nextMs = min(nextMs, expiresMs-e.wallMs())
	}
	return records, max(nextMs, int64(len(topics)/reportedPerMs))
}
