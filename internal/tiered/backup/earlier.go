package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
)

const readsAtOnce = 8

// ReadAt returns the backup as it was at the given time, using the stored older versions of each
// broker's backup file. If the version for that time is damaged, ReadAt fails instead of using
// another. The clusters argument must come from [Read].
func ReadAt(ctx context.Context, store objstore.Store, prefix string, clusters []*Cluster, at time.Time) (*Backup, error) {
	var earlier []*Cluster
	var absent []int32
	for _, c := range clusters {
		then := &Cluster{MetadataTopic: c.MetadataTopic, Restored: c.Restored}
		then.Losses = slices.DeleteFunc(slices.Clone(c.Losses), func(l *Loss) bool { return !l.Before.Before(at) })
		var lacking []int32
		for _, broker := range c.brokers() {
			f, err := c.fileAt(ctx, store, prefix, broker, at)
			if err != nil {
				return nil, err
			}
			if f == nil {
				lacking = append(lacking, broker)
			} else {
				then.Files = append(then.Files, f)
			}
		}
		if len(then.Files) > 0 {
			earlier = append(earlier, then)
			absent = append(absent, lacking...)
		}
	}
	b := Merge(earlier)
	b.AbsentBrokers = absent
	return b, nil
}

func (c *Cluster) brokers() []int32 {
	ids := slices.Collect(maps.Keys(c.series))
	for _, f := range c.Files {
		ids = append(ids, f.Broker)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// fileAt returns the version of a broker's backup file that was current at the given time. It
// returns nil if the remote store has no version that old.
func (c *Cluster) fileAt(ctx context.Context, store objstore.Store, prefix string, broker int32, at time.Time) (f *File, err error) {
	g, found := c.series[broker].at(at)
	latest := c.fileOf(broker)
	if latest != nil && latest.At.UnixMilli() <= at.UnixMilli() && (latest.Generation == 0 || latest.Generation == g.Number) {
		return latest, nil
	}
	if !found {
		return nil, nil
	}
	return g.Read(ctx, store, prefix)
}

// VisitGenerations reads all stored versions (generations) of the brokers' backup files, and calls
// visit with each decoded file or its decoding error. The calls are serialized, but unordered.
// Generations that are deleted concurrently are skipped.
func VisitGenerations(
	ctx context.Context, store objstore.Store, prefix string, clusters []*Cluster, visit func(Generation, *File, error),
) error {
	var all []Generation
	for _, c := range clusters {
		for _, s := range c.series {
			all = append(all, s.files...)
		}
	}
	var visiting sync.Mutex
	return inventory.InParallel(ctx, len(all), readsAtOnce, func(ctx context.Context, i int) error {
		f, err := all[i].Read(ctx, store, prefix)
		if errors.Is(err, objstore.ErrNotFound) {
			return nil
		}
		if err != nil && !isMissingOrDamaged(err) {
			return fmt.Errorf("cannot read the generations of the backup: %w", err)
		}
		visiting.Lock()
		defer visiting.Unlock()
		visit(all[i], f, err)
		return nil
	})
}
