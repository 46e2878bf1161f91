package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/objstore"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
)

const (
	namePrefix = "broker-"
	nameSuffix = ".json.gz"
	// readTries is how often an object is read before it counts as damaged: the store may have returned wrong bytes.
	readTries = 3
)

func fileName(broker int32) string { return fmt.Sprintf("%s%d%s", namePrefix, broker, nameSuffix) }

// Cluster has the objects of one cluster.
type Cluster struct {
	MetadataTopic metadata.UUID
	Restored      bool // it has taken the prefix over from another one
	Files         []*File
	// Unreadable has an error for each object that is damaged.
	Unreadable []error
}

// Load reads the backups of all clusters that have owned a prefix.
func Load(ctx context.Context, store objstore.Store, prefix string) ([]*Cluster, error) {
	var clusters []*Cluster
	byID := map[metadata.UUID]*Cluster{}
	for object, err := range store.List(ctx, prefix+owner.ClustersFolder) {
		if err != nil {
			return nil, fmt.Errorf("listing %s: %w", store, err)
		}
		folder, name, _ := strings.Cut(strings.TrimPrefix(object.Key, prefix+owner.ClustersFolder), "/")
		id, err := metadata.ParseUUID(folder)
		if err != nil {
			continue
		}
		c := byID[id]
		if c == nil {
			c = &Cluster{MetadataTopic: id}
			byID[id] = c
			clusters = append(clusters, c)
		}
		err = c.add(ctx, store, object.Key, name)
		if err != nil {
			return nil, err
		}
	}
	return clusters, nil
}

func (c *Cluster) add(ctx context.Context, store objstore.Store, key, name string) error {
	if name == owner.RestoredName {
		c.Restored = true
	}
	if !strings.HasPrefix(name, namePrefix) || !strings.HasSuffix(name, nameSuffix) {
		return nil
	}
	f, err := read(ctx, store, key)
	switch {
	case err == nil:
		c.Files = append(c.Files, f)
	case errors.Is(err, ErrUnreadable):
		c.Unreadable = append(c.Unreadable, err)
	case !errors.Is(err, objstore.ErrNotFound):
		return err
	}
	return nil
}

func read(ctx context.Context, store objstore.Store, key string) (f *File, err error) {
	for range readTries {
		f, err = readOnce(ctx, store, key)
		if !errors.Is(err, ErrUnreadable) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s in %s: %w", key, store, err)
	}
	return f, nil
}

func readOnce(ctx context.Context, store objstore.Store, key string) (*File, error) {
	body, err := store.Get(ctx, key, 0, -1)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, maxFileBytes))
	if err != nil {
		return nil, err
	}
	return Decode(content)
}

// Read is Load and Merge for a tool. It repeats a request that fails.
func Read(ctx context.Context, store objstore.Store, prefix string) (b *Backup, clusters []*Cluster, err error) {
	err = inventory.Retry(ctx, func() error {
		clusters, err = Load(ctx, store, prefix)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	return Merge(clusters), clusters, nil
}
