package layout

import (
	"context"
	"errors"

	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
)

// probeAttempts is the number of reads that must return corrupt data before a remote segment counts
// as damaged.
const probeAttempts = 3

// Probe checks cheaply that a segment can be read now. With three requests it reads the manifest,
// the end of the indexes and the last block of records, so it detects missing, truncated and
// archived objects. Only Verify detects damage elsewhere.
func (b *Bucket) Probe(ctx context.Context, s tiered.Segment) (err error) {
	for range probeAttempts {
		err = b.readEnds(ctx, s)
		if !errors.Is(err, ErrCorrupt) {
			break
		}
	}
	return err
}

func (b *Bucket) readEnds(ctx context.Context, s tiered.Segment) error {
	o, _, err := b.Open(ctx, s)
	if err != nil || o.Segment.Size == 0 {
		return err
	}
	size := o.Segment.Size
	from := (size - 1) / BlockSize * BlockSize
	records, err := o.Records(ctx, from, size)
	if err != nil {
		return err
	}
	defer records.Close()
	_, err = records.Fill(make([]byte, size-from))
	return err
}

// IsLost reports whether err means that a segment is missing, archived or damaged, as opposed to a
// failed request.
func IsLost(err error) bool {
	return errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrArchived) || errors.Is(err, ErrCorrupt)
}
