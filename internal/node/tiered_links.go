package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/replica"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/tasks"
)

// The replicas and tiered storage do not import each other. The adapters in this file forward their
// calls in both directions.

var errTieringNotStarted = errors.New("tiered storage has not started yet")

// forReplicas returns t as a [replica.Tier], or a nil interface if tiered storage is off.
func (t *tiering) forReplicas() replica.Tier {
	if t == nil {
		return nil
	}
	return t
}

// Read implements [replica.Tier].
func (t *tiering) Read(l *log.Log, q log.RemoteRead) (log.RemoteRecords, error) {
	p := t.running()
	if p == nil {
		return log.RemoteRecords{}, errTieringNotStarted
	}
	return p.reader.Read(l, q)
}

// OffsetForTimestamp implements [replica.Tier].
func (t *tiering) OffsetForTimestamp(ctx context.Context, l *log.Log, timestamp int64) (offset, found int64, epoch int32, err error) {
	p := t.running()
	if p == nil {
		return -1, -1, -1, errTieringNotStarted
	}
	return p.reader.OffsetForTimestamp(ctx, l, timestamp)
}

// StateAt implements [replica.Tier].
func (t *tiering) StateAt(ctx context.Context, l *log.Log, offset int64, epoch int32) (log.RemoteState, error) {
	p := t.running()
	if p == nil {
		return log.RemoteState{}, errTieringNotStarted
	}
	state, err := p.reader.StateAt(ctx, l, offset, epoch)
	if layout.IsLost(err) {
		return state, fmt.Errorf("%w: %w", replica.ErrCopyLost, err)
	}
	return state, err
}

// RemoteBytes implements [replica.Tier].
func (t *tiering) RemoteBytes(l *log.Log) (int64, error) {
	p := t.running()
	if p == nil {
		return 0, errTieringNotStarted
	}
	view, err := p.feed.View(tiered.PartitionOf(l))
	return tasks.RemoteBytes(view, catalog.LineageOf(l), l.LocalStartOffset()), err
}

// LostEnd implements [replica.Tier].
func (t *tiering) LostEnd(ctx context.Context, l *log.Log, epochs []logfile.EpochStart, from, end int64) (int64, error) {
	p := t.running()
	if p == nil {
		return 0, errTieringNotStarted
	}
	return p.reader.LostEnd(ctx, tiered.PartitionOf(l), catalog.Lineage{Epochs: epochs, Start: from, End: end})
}

// CheckCopies implements [replica.Tier].
func (t *tiering) CheckCopies(ctx context.Context, topicID [16]byte, partition int32, from, end int64) error {
	image := t.image.Load()
	if image == nil {
		return errTieringNotStarted
	}
	topic := image.TopicByID(topicID)
	if topic == nil {
		return errors.New("the topic does not exist")
	}
	settings := image.Config(metadata.TopicConfig, topic.Name)
	if !config.IsTiered(settings) || image.Topic(ident.RemoteLogTopic) == nil {
		return nil
	}
	p := t.running()
	if p == nil {
		return errTieringNotStarted
	}
	id := tiered.Partition{Topic: metadata.RemoteName(topic.Name, settings), TopicID: topicID, Index: partition}
	return p.reader.CheckCopies(ctx, id, from, end)
}

// lateDeletions reports whether remote segments of the partition might be deleted without a prior
// announcement in __remote_log_metadata. It returns two risk factors:
//
//   - Tiered storage may have been turned off for the topic, which can delete its remote segments.
//   - A replica's broker runs a release that does not announce deletions. These releases are
//     recognized by their lack of support for deletion.protection.
func lateDeletions(image *metadata.Image, id tiered.Partition) (late tasks.LateDeletions) {
	// Look the topic up by id, because a deleted topic may be restored under another name.
	topic := image.TopicByID(id.TopicID)
	if topic == nil {
		return late
	}
	_, late.MayHaveBeenOff = image.Config(metadata.TopicConfig, topic.Name)["remote.log.delete.on.disable"]
	if p := image.Partition(topic.Name, id.Index); p != nil {
		late.KafkaReplica = slices.ContainsFunc(p.Replicas, func(replica int32) bool {
			b := image.Broker(replica)
			return b != nil && !b.HonoursProtection()
		})
	}
	return late
}

// wake notifies the background tasks of tiered storage that the state of a replica has changed.
func (t *tiering) wake() {
	if p := t.running(); p != nil {
		p.tasks.Wake()
		p.resumer.Wake()
	}
}

func (t *tiering) catalogChanged(partition tiered.Partition) {
	if p := t.running(); p != nil {
		p.tasks.Changed(partition)
	}
}

// Publish implements metadata.Publisher.
func (t *tiering) Publish(delta *metadata.Delta, image *metadata.Image) {
	if t == nil {
		return
	}
	before := t.image.Swap(image)
	p := t.running()
	if p == nil {
		return
	}
	p.tasks.TopicsDeleted(slices.DeleteFunc(deletedTopics(before, delta), func(id metadata.UUID) bool {
		return image.Trashed(id) != nil
	})...)
	for _, topic := range delta.Purged() {
		p.tasks.TopicPurged(topic.ID, topic.DeletedMs)
	}
	p.feed.MetadataChanged()
	p.publishForBackup(delta, image)
}

// deletedTopics returns the topics that a metadata change deletes, and whose remote segments must
// therefore be deleted.
//
// It returns nil if the change comes from loading a snapshot, which does not show when a topic was
// deleted. The deletion could date from before this cluster owned the remote store. The background
// tasks of tiered storage decide about those topics instead.
func deletedTopics(before *metadata.Image, delta *metadata.Delta) []metadata.UUID {
	if delta.FromSnapshot() {
		return nil
	}
	var deleted []metadata.UUID
	for td := range delta.Topics() {
		if td.Deleted() && givesUpSegments(before, td.Old) {
			deleted = append(deleted, td.Old.ID)
		}
	}
	return deleted
}

// taskReplica adapts a partition to [tasks.Replica].
type taskReplica struct{ *replica.Partition }

func taskReplicas(partitions []*replica.Partition) []tasks.Replica {
	list := make([]tasks.Replica, len(partitions))
	for i, p := range partitions {
		list[i] = taskReplica{p}
	}
	return list
}

// Topic implements [tasks.Replica].
func (r taskReplica) Topic() string { return cmp.Or(r.Config().Log.RemoteName, r.Partition.Topic()) }

// hasRemoteTopic reports whether any topic uses the given name, either in the cluster or in the
// remote store.
func hasRemoteTopic(image *metadata.Image, name string) bool {
	if image.Topic(name) != nil {
		return true
	}
	for _, settings := range image.ConfigsOf(metadata.TopicConfig) {
		if settings[metadata.RemoteNameKey] == name {
			return true
		}
	}
	return false
}

// Role implements [tasks.Replica].
func (r taskReplica) Role() tasks.Role {
	leadership := r.Leadership()
	l := r.Log()
	unsettled := r.Waits() != nil || l != nil && l.StartInDoubt()
	return tasks.Role{Leads: leadership.Leads, Epoch: leadership.Epoch, Restoring: r.Config().Restoring || unsettled}
}
