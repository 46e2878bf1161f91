package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/inventory"
)

// A listing does not show changed bytes. So whoever downloads a damaged piece stores an empty
// object beside it, which makes the piece suspect in all later listings. That is no verdict,
// because the user may put the piece back, and a backup may copy it again under the same key. It
// only makes readers prefer another piece, and makes backups and prunes check this one.

const (
	suspectSuffix = ".suspect"
	checksAtOnce  = 4
)

// reportDamage makes a piece suspect, and returns the error that names it.
func (a *Archive) reportDamage(ctx context.Context, key string, damage error) error {
	if err := a.putEmpty(ctx, key+suspectSuffix); err != nil {
		return fmt.Errorf("%s: %w. The next backup does not learn that unless you delete the object, because the store takes no note: %v",
			key, damage, err)
	}
	return fmt.Errorf("%s: %w", key, damage)
}

func (a *Archive) putEmpty(ctx context.Context, key string) error {
	return inventory.Retry(ctx, func() error { return a.store.Put(ctx, key, strings.NewReader(""), 0) })
}

// Check is like [Archive.Get], but also compares the checksum of each batch.
func (a *Archive) Check(ctx context.Context, c Chain, p Piece, scratch *Buffer) error {
	batches, err := a.Get(ctx, c, p, scratch)
	for len(batches) > 0 {
		var b record.Batch
		b, batches, _ = record.Next(batches) // Get has checked their lengths.
		if err := b.CheckCRC(); err != nil {
			return a.reportDamage(ctx, a.PieceKey(c, p), fmt.Errorf("%w: at offset %d: %v", ErrDamaged, b.BaseOffset(), err))
		}
	}
	return err
}

// FindDamage downloads some of the pieces from which a range is read: the suspect ones, and those
// for which isDue returns true. It sets IsDamaged in l.Pieces for each that fails. It passes over
// pieces that the store has moved to an archive.
func (a *Archive) FindDamage(ctx context.Context, l Listed, wanted Range, isDue func(Piece) bool) error {
	isSeen := make([]bool, len(l.Pieces))
	buffers := NewBuffers(checksAtOnce)
	for {
		// Once a piece has failed, others that overlap it may take its place.
		cover, _ := l.Pieces.Cover(wanted)
		var due []*Piece
		for i, p := range l.Pieces { // The cover is in the same order.
			if len(cover) == 0 || p != cover[0] {
				continue
			}
			cover = cover[1:]
			if !isSeen[i] && (p.IsSuspect || isDue(p)) {
				due = append(due, &l.Pieces[i])
			}
			isSeen[i] = true
		}
		if len(due) == 0 {
			return nil
		}
		err := inventory.InParallel(ctx, len(due), checksAtOnce, func(ctx context.Context, i int) error {
			buffer := <-buffers
			defer func() { buffers <- buffer }()
			p := due[i]
			err := a.Check(ctx, l.Chain, *p, buffer)
			p.IsDamaged = IsLost(err)
			if p.IsDamaged || errors.Is(err, ErrNoKey) || errors.Is(err, objstore.ErrArchived) {
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
}

// KeysOf returns the keys that go when a piece is deleted.
func (a *Archive) KeysOf(c Chain, p Piece) []string {
	key := a.PieceKey(c, p)
	if p.IsSuspect {
		return []string{key, key + suspectSuffix}
	}
	return []string{key}
}
