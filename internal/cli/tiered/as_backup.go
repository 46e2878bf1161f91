package tiered

import (
	"context"
	"fmt"

	"gregor/internal/base/selection"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/restore"
	"gregor/internal/tiered/setup"
)

// Store is the store of tiered storage, as gregor backup reads it. Its generations have no copies
// of records, but rely on the tiered segments.
type Store struct{ session *session }

// OpenStore returns nil if no cluster with tiered storage has saved its state in a store.
func OpenStore(ctx context.Context, storage setup.Storage, streams tool.IO) (*Store, error) {
	_, clusters, err := backup.Read(ctx, storage.Store, storage.Layout.Prefix)
	if err != nil || len(clusters) == 0 {
		return nil, err
	}
	s := newSession(streams)
	s.bucket = layout.New(storage.Store, storage.Layout)
	return &Store{s}, nil
}

// List is gregor tiered generations.
func (s *Store) List(ctx context.Context) error { return s.session.generations(ctx) }

// Restore is gregor tiered restore, for the topics of a selection.
func (s *Store) Restore(ctx context.Context, cluster admin.Client, topics string, o restore.Options, execute bool) error {
	selected, err := selection.Parse(topics)
	if err != nil {
		return err
	}
	if err := checkStaysTiered(o); err != nil {
		return err
	}
	o.Topics = selected
	s.session.cluster = cluster
	return s.session.restore(ctx, o, execute)
}

// CheckSameStore refuses a cluster whose brokers would look for the segments elsewhere. A restore
// would take the store away from its owner, and then fail.
func CheckSameStore(ctx context.Context, cluster admin.Client, url string) error {
	settings, _, err := cluster.BrokerSettings(ctx)
	if err != nil {
		return err
	}
	settings[config.TieringKey] = "true"
	theirs := setup.IdentifyDescribed(settings).Place
	ours := setup.IdentifyDescribed(map[string]string{config.TieringKey: "true", config.StoreURLKey: url}).Place
	if theirs != ours {
		return fmt.Errorf("the records stay in this store, so the brokers must run with it in %s. Nothing was changed. "+
			"If they only reach it under another name, use gregor tiered restore with --url", config.StoreURLKey)
	}
	return nil
}
