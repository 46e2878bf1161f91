package node

import (
	"context"

	"gregor/internal/metadata"
	"gregor/internal/node/settings"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/backup/source"
)

// This file connects a broker to the backup in the remote store, and to a restore from that backup.

func (n *Node) backupOptions(p *tieredParts) backup.Options {
	parts := source.Broker{
		ID:         n.NodeID(),
		Image:      n.tiering.image.Load,
		Settings:   n.live.Load,
		Replicas:   n.broker.replicas,
		Groups:     n.broker.groups,
		ShareState: n.broker.shares.manager.State,

		GroupsImage: n.broker.groupSettings.Image,
	}
	return backup.Options{
		Bucket:   n.tiering.bucket,
		Broker:   n.NodeID(),
		Interval: settings.BackupInterval(n.live.Load()),
		Cluster:  n.owningCluster,
		Allow:    p.guard.Allow,
		Observe:  parts.Observe,
		Log:      n.logs.Part("tiered"),
		Board:    &n.problems,
	}
}

// startBackup starts two goroutines. The backup writer saves topic settings and committed offsets
// in the remote store. The resumer makes the logs of restored topics continue after their last
// remote record.
func (p *tieredParts) startBackup(ctx context.Context) {
	p.background.Go(func() { p.backup.Run(ctx) })
	p.background.Go(func() { p.resumer.Run(ctx) })
}

// saveSoon triggers an update of the backup in the remote store. It is called after records of a
// tiered topic were deleted. With an outdated backup, a recovery or a restore would bring those
// records back.
func (t *tiering) saveSoon() {
	if p := t.running(); p != nil {
		p.backup.Wake()
	}
}

// publishForBackup reacts to changes of topics and settings. It wakes p.backup, which saves them in
// the remote store. If a topic is being restored from that store, it also wakes p.resumer, which
// makes the topic's logs continue after their last remote record.
func (p *tieredParts) publishForBackup(delta *metadata.Delta, image *metadata.Image) {
	wakeResumer := func(topic string) {
		_, wasRestoring := delta.Base().Restoring(topic)
		_, isRestoring := image.Restoring(topic)
		if wasRestoring || isRestoring {
			p.resumer.Wake()
		}
	}
	for td := range delta.Topics() {
		wakeResumer(td.Name())
		if td.Created() || td.Deleted() || len(td.Old.Partitions) != len(td.New.Partitions) {
			p.backup.Wake()
		}
		if restore, isRestoring := image.Restoring(td.Name()); isRestoring {
			p.skipProducerIDs(restore.ProducerID)
		}
	}
	for resource := range delta.Configs() {
		if resource.Kind == metadata.TopicConfig {
			wakeResumer(resource.Name)
		}
		p.backup.Wake()
	}
}

// givesUpSegments reports whether deleting a topic also deletes its remote segments. Deleting a
// topic that is still being restored only cancels the restore: the segments are the backup, and
// must remain for another attempt.
func givesUpSegments(before *metadata.Image, topic *metadata.Topic) bool {
	_, isRestoring := before.Restoring(topic.Name)
	return !isRestoring
}
