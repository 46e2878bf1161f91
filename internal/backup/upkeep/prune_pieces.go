package upkeep

import (
	"context"
	"slices"
	"time"

	"gregor/internal/backup/archive"
)

// isGarbage reports whether a piece may go. That no generation needs it is not enough, because a
// backup that is running or was interrupted may. Such a backup continues the newest chain of a log,
// at or behind the start that the last generation has seen. A log that no generation has is either
// deleted or new. A later generation of all topics shows that it is deleted. Otherwise only its age
// tells, and a short period to keep must not make a running backup look old.
func (p *pruner) isGarbage(chain archive.Chain, piece archive.Piece, lastWrittenMs int64) bool {
	if p.needed.has(chain, piece.Range) {
		return false
	}
	if newest, isKnown := p.newest[chain.Log]; isKnown {
		return chain.Number < newest.Chain || chain.Number == newest.Chain && piece.To <= newest.Start
	}
	lastWritten := time.UnixMilli(lastWrittenMs)
	isGivenUp := lastWritten.Before(p.lastWhole[chain.Cluster]) || time.Since(lastWritten) > uploadAge
	return isGivenUp && lastWritten.Before(p.o.Before)
}

// garbage is a piece that may go.
type garbage struct {
	chain archive.Chain
	piece archive.Piece
}

func (p *pruner) deletePieces(ctx context.Context) error {
	var found []garbage
	for listed, err := range p.archive.Chains(ctx, "") {
		if err != nil {
			return err
		}
		var lastWrittenMs int64
		for _, piece := range listed.Pieces {
			lastWrittenMs = max(lastWrittenMs, piece.WrittenMs)
		}
		for _, piece := range listed.Pieces {
			if p.isGarbage(listed.Chain, piece, lastWrittenMs) {
				found = append(found, garbage{listed.Chain, piece})
			}
		}
		if len(found) >= deletionsAtOnce {
			if err := p.delete(ctx, found); err != nil {
				return err
			}
			found = nil
		}
	}
	return p.delete(ctx, found)
}

// delete announces the deletions, so that a running backup does not rely on these pieces.
func (p *pruner) delete(ctx context.Context, found []garbage) error {
	if !p.o.Execute || len(found) == 0 {
		return p.deleteUnneeded(ctx, found)
	}
	var deletions []archive.Deletion
	for _, g := range found {
		deletions = append(deletions, archive.Deletion{Chain: g.chain, Offsets: g.piece.Range})
	}
	announcement, err := p.archive.Announce(ctx, deletions)
	if err != nil {
		return err
	}
	// After an error the announcement stays, because a deletion may still be on its way.
	if err := p.deleteUnneeded(ctx, found); err != nil {
		return err
	}
	return p.archive.Delete(ctx, []string{announcement})
}

// deleteUnneeded looks for new generations first. A backup may have taken up a log that had seemed
// forgotten.
func (p *pruner) deleteUnneeded(ctx context.Context, found []garbage) error {
	entries, err := p.archive.Entries(ctx)
	if err != nil {
		return err
	}
	added := slices.DeleteFunc(entries, func(e archive.Entry) bool { return p.isKnown[e] })
	if err := p.learn(ctx, added); err != nil {
		return err
	}
	var keys []string
	for _, g := range found {
		if !p.needed.has(g.chain, g.piece.Range) {
			p.Pieces++
			p.SizeBytes += g.piece.SizeBytes
			keys = append(keys, p.archive.KeysOf(g.chain, g.piece)...)
		}
	}
	if !p.o.Execute {
		return nil
	}
	return p.archive.Delete(ctx, keys)
}
