package node

import (
	"fmt"
	"os"

	"gregor/internal/backup/auto"
	"gregor/internal/broker"
	"gregor/internal/config"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/setup"
)

// backups is a broker's part in the automatic backup. It is empty without backup.url.
type backups struct {
	store   *auto.Store
	service *auto.Service // nil until newBackups
	hangUps []func()
}

// configureBackups reads the settings of the store. It sends no request.
func (n *Node) configureBackups(v *config.Values) error {
	if !v.HasBackup() || !v.Roles().Broker {
		return nil
	}
	storage, err := setup.FromValues(v, setup.Options{FS: n.disk, Getenv: os.Getenv, URL: v.String(config.BackupURLKey)})
	if err == nil {
		n.backups.store, err = auto.NewStore(storage)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", config.BackupURLKey, err)
	}
	return nil
}

// features returns what the broker announces about its backups.
func (b *backups) features() []string {
	if b.store == nil {
		return nil
	}
	return []string{b.store.Feature()}
}

// newBackups creates the service. It returns nil without backup.url.
func (n *Node) newBackups() broker.Backups {
	b := &n.backups
	if b.store == nil {
		return nil
	}
	connect := func(purpose string) admin.Client {
		client, hangUp := n.Connect(purpose)
		b.hangUps = append(b.hangUps, hangUp)
		return client
	}
	v := n.live.Load()
	b.service = auto.New(auto.Options{
		NodeID: n.NodeID(), ClusterID: n.ClusterID(), Store: b.store, Interval: v.Millis(config.BackupIntervalKey), Image: n.Image,
		Client: connect("backup"), Reader: connect("backup-records"),
		OwnTopics: []string{v.String("schema.registry.topic"), v.String("audit.log.topic")},
		Logger:    n.logs.Part("node"),
	})
	return b.service
}

// startBackups needs a broker that serves clients.
func (n *Node) startBackups() {
	if service := n.backups.service; service != nil {
		n.problems.Watch(service.ReportProblems)
		service.Start()
	}
}

func (b *backups) close() {
	if b.service != nil {
		b.service.Close()
	}
	for _, hangUp := range b.hangUps {
		hangUp()
	}
	if b.store != nil {
		_ = b.store.Close() // It only closes connections.
	}
}
