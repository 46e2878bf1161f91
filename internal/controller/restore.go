package controller

import (
	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// checkRestore returns how a new topic continues an old one whose records are in the remote tier, or nil if it does not.
func (b *topicBatch) checkRestore(configs map[string]string) (*metadata.Restore, *apiError) {
	text, restores := configs[metadata.RestoreKey]
	if !restores {
		return nil, nil
	}
	r, err := metadata.ParseRestore(text)
	if err != nil {
		return nil, refuse(kerr.InvalidConfig, "Invalid value for configuration %s: %v. Only gregor tiered restore sets it.", metadata.RestoreKey, err)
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

// continueOld gives the partitions of a restored topic their first leader epoch, and keeps the ids of its old producers from new ones.
// A new producer with such an id could have a batch dropped as a duplicate of an old one. It does the same for the ids of schemas.
func (b *topicBatch) continueOld(name string, r *metadata.Restore, partitions []*metadata.Partition, schemas []metadata.SchemaID) {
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
		b.nextProducerID = max(r.ProducerID, next+1) // each such record must raise it
		b.records = append(b.records, &metadata.ProducerIdsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: b.nextProducerID, HighestSchemas: skipped})
	}
}

// applyRestoreChange checks the next settings of a topic against its restore, and takes the setting out of them if they end that.
//
// A plain removal is refused, because a tool that replaces all settings of a topic makes one by accident. A partition that has not continued
// after its remote records would then open at offset 0, its new segments would win against the old ones, and its deletion would delete both.
// An end by hand is refused too, because the groups would then go on without their offsets.
func applyRestoreChange(old, next map[string]string) *apiError {
	text, has := next[metadata.RestoreKey]
	was, had := old[metadata.RestoreKey]
	restore, _ := metadata.ParseRestore(was)
	switch {
	case had && (!has || !config.IsTiered(next)), text == metadata.RestoreDone && restore.RefusesDone:
		return refuse(kerr.InvalidConfig, "The topic is being restored, so it must keep %s and %s=true. "+
			"End the restore with gregor tiered restore --execute, or take it back by deleting the topic, which leaves its remote segments.",
			metadata.RestoreKey, config.TieredKey)
	case text == metadata.RestoreFinished || text == metadata.RestoreDone:
		delete(next, metadata.RestoreKey) // also if the request is repeated
	case has && (!had || text != was):
		return refuse(kerr.InvalidConfig, "%s can only be set when a topic is created. Use gregor tiered restore.", metadata.RestoreKey)
	}
	return nil
}
