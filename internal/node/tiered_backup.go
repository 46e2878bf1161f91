package node

import (
	"context"

	"gregor/internal/metadata"
	"gregor/internal/node/settings"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/backup/source"
)

// This file has the parts of a broker for the backup in the remote tier, and for a restore from it.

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
		Look:     parts.Look,
		Log:      n.logs.Part("tiered"),
		Board:    &n.problems,
	}
}

// startBackup starts the backup, and the leaders' part of a restore.
func (p *tieredParts) startBackup(ctx context.Context) {
	p.background.Go(func() { p.backup.Run(ctx) })
	p.background.Go(func() { p.resumer.Run(ctx) })
}

// saveSoon asks for a backup, so that neither a recovery nor a restore brings deleted records back.
func (t *tiering) saveSoon() {
	if p := t.running(); p != nil {
		p.backup.Wake()
	}
}

// publishForBackup passes on the changes of topics.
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

// givesUpSegments reports whether the deletion of a topic deletes its remote segments. That of a topic whose restore has not ended
// only takes the restore back: they are the backup, and it can be restored again.
func givesUpSegments(before *metadata.Image, topic *metadata.Topic) bool {
	_, isRestoring := before.Restoring(topic.Name)
	return !isRestoring
}
