package restore

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/producer"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/resume"
)

// The described type holds the result of reading a remote segment's manifest. It can be cached,
// because manifests never change.
type described struct {
	segment  tiered.Segment
	unusable error
}

// isUnusable reports whether err means that the segment is missing or damaged, as opposed to a
// failed request.
func isUnusable(err error) bool {
	return errors.Is(err, layout.ErrCorrupt) || errors.Is(err, objstore.ErrNotFound)
}

// describe reads the manifest of a remote segment, and checks that the log and index objects have
// the sizes that the manifest requires.
func describe(ctx context.Context, bucket *layout.Bucket, stored *inventory.Stored) (described, error) {
	m, err := inventory.ReadManifest(ctx, bucket, stored.Segment())
	keys := bucket.Keys(stored.Segment())
	switch {
	case isUnusable(err):
		return described{unusable: err}, nil
	case err != nil:
		return described{}, fmt.Errorf("cannot read %s: %w", keys.Manifest, err)
	case !m.Described:
		return described{unusable: fmt.Errorf("%s is of an early version of Aiven's plugin, and lacks the offsets", keys.Manifest)}, nil
	case stored.Log != m.LogBytes():
		return described{unusable: fmt.Errorf("%s has %d bytes instead of %d", keys.Log, stored.Log, m.LogBytes())}, nil
	case stored.Indexes < m.IndexBytes():
		return described{unusable: fmt.Errorf("%s has %d bytes instead of %d", keys.Indexes, stored.Indexes, m.IndexBytes())}, nil
	}
	_, err = catalog.EncodeAdd(m.Segment)
	if err != nil {
		return described{unusable: fmt.Errorf("%s: %w", keys.Manifest, err)}, nil
	}
	return described{segment: m.Segment}, nil
}

// ending contains the leader epochs and the producer state at the end of a partition's last
// segment.
type ending struct {
	last      tiered.Segment
	epochs    []logfile.EpochStart
	producers []producer.State
	committed []int64
}

func readEnding(ctx context.Context, bucket *layout.Bucket, last tiered.Segment) (ending, error) {
	e := ending{last: last}
	name := bucket.Keys(last).Indexes
	err := inventory.Retry(ctx, func() error {
		opened, indexes, err := bucket.Open(ctx, last, layout.Producers, layout.Epochs)
		if err != nil {
			return err
		}
		e.committed = opened.Committed()
		e.epochs, err = logfile.DecodeEpochCheckpoint(name, indexes.Epochs)
		if err == nil {
			e.producers, err = producer.ParseStates(name, indexes.Producers)
		}
		if err == nil && (catalog.Lineage{Epochs: e.epochs}).EpochAt(last.Last) != resume.LastEpoch(last) {
			err = fmt.Errorf("the leader epochs in %s are not those of the segment", name)
		}
		if err != nil {
			return fmt.Errorf("%w: %v", layout.ErrCorrupt, err)
		}
		return nil
	})
	return e, err
}
