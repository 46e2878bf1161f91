package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/lists"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/packed"
)

const (
	namePrefix = "broker-"
	nameSuffix = packed.Suffix
)

func fileName(broker int32) string { return fmt.Sprintf("%s%d%s", namePrefix, broker, nameSuffix) }

// Cluster contains the backup objects of one cluster.
type Cluster struct {
	MetadataTopic metadata.UUID
	// Restored is true if this cluster took over its key prefix in the remote store from another
	// cluster.
	Restored bool
	Files    []*File // one file for each broker
	Losses   []*Loss
	// Unreadable has an error for each object that is damaged.
	Unreadable []error

	// series lists, for each broker, the versions of its backup file and its recorded data losses.
	series map[int32]series
	// logs has, for each partition, the entry in Files that its most recent leader saved.
	logs map[ident.TopicIDPartition]Log
}

// Load reads the metadata backups under a key prefix of the remote store. It returns an entry for
// each cluster that has used the prefix.
func Load(ctx context.Context, store objstore.Store, prefix string) ([]*Cluster, error) {
	var clusters []*Cluster
	byID := map[metadata.UUID]*Cluster{}
	clusterOf := func(id metadata.UUID) *Cluster {
		if byID[id] == nil {
			byID[id] = &Cluster{MetadataTopic: id}
			clusters = append(clusters, byID[id])
		}
		return byID[id]
	}
	for object, err := range objstore.List(ctx, store, prefix+owner.ClustersFolder) {
		if err != nil {
			return nil, fmt.Errorf("listing %s: %w", store, err)
		}
		folder, name, _ := strings.Cut(strings.TrimPrefix(object.Key, prefix+owner.ClustersFolder), "/")
		id, err := ident.ParseUUID(folder)
		if err != nil {
			continue
		}
		err = clusterOf(id).add(ctx, store, object.Key, name)
		if err != nil {
			return nil, err
		}
	}
	// List the older backup files and the records of data losses only after reading the latest
	// backups. A broker records a loss before it writes a backup that lacks the lost data. So this
	// listing includes every loss that affects the backups read above.
	listed, err := listGenerations(ctx, store, prefix, "")
	if err != nil {
		return nil, err
	}
	for _, id := range slices.SortedFunc(maps.Keys(listed), func(a, b metadata.UUID) int { return slices.Compare(a[:], b[:]) }) {
		c := clusterOf(id)
		c.series = listed[id]
		for _, broker := range slices.Sorted(maps.Keys(c.series)) {
			err := c.addSeries(ctx, store, prefix, broker)
			if err != nil {
				return nil, err
			}
		}
	}
	for _, c := range clusters {
		c.logs = bestLogs(c.Files)
	}
	return clusters, nil
}

// addSeries reads the data losses that one broker has recorded in the remote store, and adds them
// to c. It also adds the broker's newest readable generation, unless c has a file that is as new.
func (c *Cluster) addSeries(ctx context.Context, store objstore.Store, prefix string, broker int32) error {
	for _, g := range c.series[broker].losses {
		loss, err := packed.ReadChecked(ctx, store, g.Key(prefix), g.checksum, decodeLoss)
		switch {
		case err == nil:
			c.Losses = append(c.Losses, loss)
		case errors.Is(err, ErrUnreadable):
			c.Losses = append(c.Losses, &Loss{Before: g.At, Unknown: true})
			c.Unreadable = append(c.Unreadable, err)
		case !errors.Is(err, objstore.ErrNotFound):
			return err
		}
	}
	latest := c.fileOf(broker)
	f, unreadable, err := c.series[broker].after(latest).readNewest(ctx, store, prefix)
	c.Unreadable = append(c.Unreadable, unreadable...)
	switch {
	case f == nil:
	case latest == nil:
		c.Files = append(c.Files, f)
	default:
		*latest = *f
	}
	return err
}

// after returns the generations that are newer than a broker's latest file, which may be nil. There
// is one if the broker has died between its two writes. A file without a number counts as the
// newest, because a release without generations may have written it after a downgrade.
func (s series) after(latest *File) (newer series) {
	newer.files = lists.Filter(s.files, func(g Generation) bool {
		return latest == nil || latest.Generation != 0 && g.Number > latest.Generation
	})
	return newer
}

// readNewest returns the newest readable version of a broker's backup file, or nil. unreadable has
// an error for each newer version, all of which are missing or damaged.
func (s series) readNewest(ctx context.Context, store objstore.Store, prefix string) (f *File, unreadable []error, err error) {
	for _, g := range slices.Backward(s.files) {
		f, err := g.Read(ctx, store, prefix)
		if !isMissingOrDamaged(err) {
			return f, unreadable, err
		}
		unreadable = append(unreadable, err)
	}
	return nil, unreadable, nil
}

func (c *Cluster) fileOf(broker int32) *File {
	for _, f := range c.Files {
		if f.Broker == broker {
			return f
		}
	}
	return nil
}

// isMissingOrDamaged reports whether err means that the object is missing or damaged, as opposed to
// a failed request.
func isMissingOrDamaged(err error) bool {
	return errors.Is(err, ErrUnreadable) || errors.Is(err, objstore.ErrNotFound)
}

func (c *Cluster) add(ctx context.Context, store objstore.Store, key, name string) error {
	if name == owner.RestoredName {
		c.Restored = true
	}
	if !strings.HasPrefix(name, namePrefix) || !strings.HasSuffix(name, nameSuffix) {
		return nil
	}
	f, err := packed.Read(ctx, store, key, Decode)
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

// Read loads the metadata backups under a prefix of the remote store, with retries. It returns them
// merged into one Backup, and also separately for each cluster that wrote them.
func Read(ctx context.Context, store objstore.Store, prefix string) (b *Backup, clusters []*Cluster, err error) {
	clusters, err = inventory.RetryValue(ctx, func() ([]*Cluster, error) { return Load(ctx, store, prefix) })
	if err != nil {
		return nil, nil, err
	}
	return Merge(clusters), clusters, nil
}

// ReadCluster is like [Read], but returns only the backup of one cluster. The cluster is identified
// by the topic id of its __remote_log_metadata. The result is empty if that cluster has saved
// nothing.
func ReadCluster(ctx context.Context, store objstore.Store, prefix string, metadataTopic metadata.UUID) (Cluster, error) {
	_, clusters, err := Read(ctx, store, prefix)
	if i := slices.IndexFunc(clusters, func(c *Cluster) bool { return c.MetadataTopic == metadataTopic }); i >= 0 {
		return *clusters[i], nil
	}
	return Cluster{}, err
}
