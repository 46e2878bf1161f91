package controller

import (
	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// checkRestore parses and validates the remote.log.restore setting of a new topic. That setting
// makes the topic adopt the remote segments of an earlier topic. checkRestore returns nil if the
// setting is absent.
func (b *topicBatch) checkRestore(configs map[string]string) (*metadata.Restore, *apiError) {
	text, restores := configs[metadata.RestoreKey]
	if !restores {
		return nil, nil
	}
	r, err := metadata.ParseRestore(text)
	if err != nil {
		return nil, refuse(kerr.InvalidConfig, "Invalid value for configuration %s: %v. Only gregor tiered restore sets it.",
			metadata.RestoreKey, err)
	}
	if !config.IsTiered(configs) {
		return nil, refuse(kerr.InvalidConfig, "%s needs %s=true.", metadata.RestoreKey, config.TieredKey)
	}
	if t := b.hard.image.Trashed(r.TopicID); t != nil {
		return nil, refuse(kerr.InvalidConfig, "Topic %s with the id %s is in the trash, which also has its latest records. "+
			"Use gregor trash restore, or remove it first with gregor trash empty.", t.Name, t.ID)
	}
	other := b.restored[r.TopicID]
	if topic := b.hard.image.TopicByID(r.TopicID); topic != nil {
		other = topic.Name
	}
	if other != "" {
		return nil, refuse(kerr.InvalidConfig, "%s has the id %s, which belongs to topic %s.", metadata.RestoreKey, r.TopicID, other)
	}
	return &r, nil
}

// prepareRestore prepares a topic that is restored from tiered storage. It sets the first leader
// epoch of the partitions, and reserves the producer ids and schema ids that the old records use.
// If a new producer got an old producer's id, its batches could be dropped as duplicates.
func (b *topicBatch) prepareRestore(name string, r *metadata.Restore, partitions []*metadata.Partition, schemas []metadata.SchemaID) {
	if b.restored == nil {
		b.restored = map[metadata.UUID]string{}
	}
	b.restored[r.TopicID] = name
	for _, p := range partitions {
		p.LeaderEpoch = r.LeaderEpoch
	}
	var skipped []metadata.SchemaID
	for _, id := range schemas {
		id = id.AsSkipped()
		if id.Highest > b.hard.image.SchemaID(id.Context) {
			skipped = append(skipped, id)
		}
	}
	next := max(b.nextProducerID, b.hard.image.NextProducerID())
	if r.ProducerID > next || len(skipped) > 0 {
		// gregor also uses ProducerIdsRecord to store the highest schema ids. Every such record
		// must raise the next producer id. So skip one producer id even if only schema ids have
		// changed.
		b.nextProducerID = max(r.ProducerID, next+1)
		b.records = append(b.records, &metadata.ProducerIdsRecord{
			BrokerID: -1, BrokerEpoch: -1, NextProducerID: b.nextProducerID, HighestSchemas: skipped,
		})
	}
}

// applyRestoreChange validates a change of the topic setting remote.log.restore, which marks a
// topic that is being restored from tiered storage. The arguments are the topic's settings before
// and after the change.
//
// Only gregor tiered restore may end a restore, because it also restores the offsets of the
// consumer groups. It writes a special value, and applyRestoreChange then removes the setting from
// the new settings.
//
// Deleting the setting directly is refused, because a client that replaces all settings would
// delete it by accident. A partition that is not restored yet would then start at offset 0. Its new
// remote segments would hide the old ones, and deleting the topic would delete both.
func applyRestoreChange(old, next map[string]string) *apiError {
	text, has := next[metadata.RestoreKey]
	was, had := old[metadata.RestoreKey]
	switch {
	case had && (!has || !config.IsTiered(next)):
		return refuse(kerr.InvalidConfig, "The topic is being restored, so it must keep %s and %s=true. "+
			"End the restore with gregor tiered restore --execute, or take it back by deleting the topic, which leaves its remote segments.",
			metadata.RestoreKey, config.TieredKey)
	case text == metadata.RestoreFinished:
		// This value ends the restore. Accept it even if it has already ended, so that the request
		// can be retried.
		delete(next, metadata.RestoreKey)
	case has && (!had || text != was):
		return refuse(kerr.InvalidConfig, "%s can only be set when a topic is created. Use gregor tiered restore.", metadata.RestoreKey)
	}
	return nil
}
