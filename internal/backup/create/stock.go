package create

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"gregor/internal/backup/archive"
)

const (
	// checkPeriod is the time in which backups download each old piece once, on average.
	checkPeriod = 30 * 24 * time.Hour
	// leastCheckedBytes is what each backup downloads besides, so a small archive is checked whole.
	leastCheckedBytes = 16 << 20
)

// stock is what the archive has of the cluster's logs. Its size does not depend on the number of
// pieces.
type stock struct {
	chains map[archive.Log]*chain // the newest chain of each log
	// lost names an object that the generation of the last round needs, and that the store lacks.
	lost string
}

// chain sums up the pieces of a chain.
type chain struct {
	number int32
	// holes has the offsets that no piece has, also those behind the last piece.
	holes []archive.Range
	last  archive.Piece
	// doubted has the pieces that overlap one with another last epoch. Two runs at the same time
	// may have written them before and after an unclean election.
	doubted   []archive.Piece
	sizeBytes int64
	sinceMs   int64 // when its oldest piece was written
	// hasOtherKey is set if a piece is not encrypted as new ones are.
	hasOtherKey bool
	// announced has the offsets of the pieces that a prune may be deleting.
	announced []archive.Range
}

// takeStock lists the archive, and checks that it has all pieces of g, which may be nil. Without g
// it also downloads a share of the pieces that earlier generations need. A damaged piece counts as
// missing, so the run copies its records again.
func (r *run) takeStock(ctx context.Context, g *archive.Generation) (*stock, error) {
	s := &stock{chains: map[archive.Log]*chain{}}
	needed := g.Ranges()
	// A prune deletes its announcement last, so in this order no deletion is missed.
	announced, err := r.Archive.Announced(ctx)
	if err != nil {
		return nil, err
	}
	var share checkedShare
	for listed, err := range r.Archive.Chains(ctx, r.cluster) {
		if err != nil {
			return nil, err
		}
		wanted, isNeeded := needed[listed.Chain]
		delete(needed, listed.Chain)
		checked, isDue := wanted, func(archive.Piece) bool { return false }
		if was := r.earlier[listed.Log]; g == nil && was != nil && was.Chain == listed.Number {
			checked = archive.Range{From: was.Start, To: was.End}
			isDue = func(p archive.Piece) bool { return share.takes(p, was.at) }
		}
		if err := r.Archive.FindDamage(ctx, listed, checked, isDue); err != nil {
			return nil, err
		}
		summed := sumUp(listed, r.Archive.Fingerprint())
		summed.announced = announced[listed.Chain]
		if holes := summed.lacking(wanted); len(holes) > 0 {
			s.lost = r.Archive.ExplainHole(listed, holes[0])
		} else if isNeeded && summed.isBeingPruned(wanted) {
			s.lost = fmt.Sprintf("a prune is deleting objects of %s", listed.Log)
		} else if isNeeded && summed.hasOtherKey {
			s.lost = fmt.Sprintf("objects of %s were written with another key, or without one", listed.Log)
		} else if isNeeded && !r.hasChecked(summed) {
			s.lost = fmt.Sprintf("another backup keeps writing objects of %s", listed.Log)
		}
		if known := s.chains[listed.Log]; known == nil || known.number < listed.Number {
			s.chains[listed.Log] = summed
		}
	}
	for c, offsets := range needed {
		s.lost = r.Archive.ExplainHole(archive.Listed{Chain: c}, offsets)
	}
	return s, nil
}

// checkedShare chooses the old pieces that a backup downloads.
type checkedShare struct{ takenBytes int64 }

// takes reports whether a piece is due. The share grows with the time since the last backup, so the
// cost does not depend on how often backups are made.
func (s *checkedShare) takes(p archive.Piece, lastBackup time.Time) bool {
	if s.takenBytes >= leastCheckedBytes {
		return rand.N(checkPeriod) < time.Since(lastBackup)
	}
	s.takenBytes += max(p.SizeBytes, archive.SmallPieceBytes)
	return true
}

// hasChecked reports whether the jobs of a round have compared all doubted pieces of a chain with
// the log.
func (r *run) hasChecked(c *chain) bool {
	return !slices.ContainsFunc(c.doubted, func(p archive.Piece) bool { return !r.checked[p] })
}

func sumUp(listed archive.Listed, key string) *chain {
	c := &chain{number: listed.Number, sizeBytes: listed.Pieces.SizeBytes(), sinceMs: math.MaxInt64}
	_, c.holes = listed.Pieces.Cover(archive.Range{To: math.MaxInt64})
	for _, p := range listed.Pieces {
		if p.Overlaps(c.last.Range) && p.LastEpoch != c.last.LastEpoch {
			c.doubted = append(c.doubted, c.last, p)
		}
		if p.To > c.last.To {
			c.last = p
		}
		c.sinceMs = min(c.sinceMs, p.WrittenMs)
		c.hasOtherKey = c.hasOtherKey || p.Key != key
	}
	return c
}

func (c *chain) isBeingPruned(wanted archive.Range) bool {
	return slices.ContainsFunc(c.announced, wanted.Overlaps)
}

// lacking returns the parts of a range that no piece has.
func (c *chain) lacking(wanted archive.Range) (holes []archive.Range) {
	for _, hole := range c.holes {
		if hole.Overlaps(wanted) {
			holes = append(holes, archive.Range{From: max(hole.From, wanted.From), To: min(hole.To, wanted.To)})
		}
	}
	return holes
}
