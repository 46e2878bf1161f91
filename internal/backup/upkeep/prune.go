package upkeep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/backup/archive"
)

const (
	deletionsAtOnce = 1000
	// uploadAge is far more than the upload of one piece takes.
	uploadAge = 24 * time.Hour
)

// PruneOptions say what a prune keeps.
type PruneOptions struct {
	// Before is the time before which generations go.
	Before time.Time
	// OnlyNewest keeps of the older generations only the newest of all. Otherwise the newest of
	// each cluster and of each selection of topics stays, because it may be all that is left of
	// them.
	OnlyNewest bool
	Execute    bool
}

// Pruning is what a prune deletes.
type Pruning struct {
	Deleted []time.Time `json:"deletedGenerations"`
	Kept    int         `json:"keptGenerations"`
	// KeptAsLast has the generations that stay although they are too old.
	KeptAsLast []time.Time `json:"keptAsLast"`
	// KeptForRestore has the old generations that an unfinished restore needs.
	KeptForRestore []time.Time `json:"keptForRestore"`
	Pieces         int         `json:"deletedObjects"`
	SizeBytes      int64       `json:"deletedBytes"`
	Executed       bool        `json:"executed"`
}

// Prune deletes old generations, and then the pieces that no other generation needs. In this order,
// an interrupted prune leaves only whole generations, and the next one deletes the rest.
func Prune(ctx context.Context, a *archive.Archive, o PruneOptions) (*Pruning, error) {
	entries, err := a.Entries(ctx)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, a.NoGenerations()
	}
	p := &pruner{
		Pruning: Pruning{Deleted: []time.Time{}, KeptAsLast: []time.Time{}, KeptForRestore: []time.Time{}}, archive: a, o: o,
		isRestored: map[string]bool{}, lastWhole: map[string]time.Time{},
		isKnown: map[archive.Entry]bool{}, needed: needs{}, newest: map[archive.Log]archive.Partition{},
	}
	kept, doomed := p.divide(entries)
	if err := p.learn(ctx, kept); err != nil {
		return nil, err
	}
	doomed, err = p.spareRestored(ctx, doomed)
	if err != nil {
		return nil, err
	}
	p.Kept = len(entries) - len(doomed)
	for _, e := range slices.Backward(doomed) {
		p.Deleted = append(p.Deleted, e.At)
	}
	if o.Execute {
		if err := p.deleteGenerations(ctx, doomed); err != nil {
			return nil, err
		}
	}
	if err := p.deletePieces(ctx); err != nil {
		return nil, err
	}
	if o.Execute {
		abandoned := time.Now().Add(-uploadAge)
		_, err = a.AbortUploads(ctx, abandoned)
		err = errors.Join(err, a.DropAnnouncements(ctx, abandoned))
		p.Executed = true
	}
	return &p.Pruning, err
}

type pruner struct {
	Pruning
	archive *archive.Archive
	o       PruneOptions
	isKnown map[archive.Entry]bool
	needed  needs
	// newest has each log as it is in the newest generation that stays and has it.
	newest map[archive.Log]archive.Partition
	// isRestored has the checksums of the generations that unfinished restores need.
	isRestored map[string]bool
	// lastWhole has for each cluster the time of the last generation of all topics that stays.
	lastWhole map[string]time.Time
}

// divide takes the entries with the newest first.
func (p *pruner) divide(entries []archive.Entry) (kept, doomed []archive.Entry) {
	type series struct{ cluster, selection string }
	hasKept := map[series]bool{}
	for i, e := range entries {
		isLast := i == 0 || !p.o.OnlyNewest && !hasKept[series{e.Cluster, e.Selection}]
		hasKept[series{e.Cluster, e.Selection}] = true
		switch {
		case !e.At.Before(p.o.Before):
			kept = append(kept, e)
		case isLast:
			kept = append(kept, e)
			p.KeptAsLast = append(p.KeptAsLast, e.At)
		default:
			p.isKnown[e] = true
			doomed = append(doomed, e)
		}
	}
	return kept, doomed
}

// spareRestored returns the doomed generations that no unfinished restore needs. Later generations
// lack the topics of such a restore, so its generation may be the only copy of them.
func (p *pruner) spareRestored(ctx context.Context, doomed []archive.Entry) (rest []archive.Entry, _ error) {
	for _, e := range doomed {
		if !p.isRestored[e.Checksum] {
			rest = append(rest, e)
			continue
		}
		p.KeptForRestore = append(p.KeptForRestore, e.At)
		if err := p.learn(ctx, []archive.Entry{e}); err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// learn reads the generations that stay, the newest first.
func (p *pruner) learn(ctx context.Context, kept []archive.Entry) error {
	summaries, err := survey(ctx, p.archive, kept, func(g *archive.Generation) {
		p.isKnown[g.Entry] = true
		p.needed.add(g)
		for _, checksum := range g.Unfinished {
			p.isRestored[checksum] = true
		}
		if g.Entry.Selection == archive.AllTopics && g.At.After(p.lastWhole[g.Entry.Cluster]) {
			p.lastWhole[g.Entry.Cluster] = g.At
		}
		for _, t := range g.Topics {
			for i, partition := range t.Logs {
				log := g.ChainOf(t, i).Log
				if _, hasNewer := p.newest[log]; !hasNewer {
					p.newest[log] = partition
				}
			}
		}
	})
	for _, s := range summaries {
		if s.Damage != "" {
			return fmt.Errorf("%s. The prune has stopped, because the objects that this generation needs are unknown. "+
				"Put it back, or delete it from the store", s.Damage)
		}
	}
	return err
}

func (p *pruner) deleteGenerations(ctx context.Context, doomed []archive.Entry) error {
	var keys []string
	for _, e := range doomed {
		keys = append(keys, p.archive.Key(e))
	}
	return p.archive.Delete(ctx, keys)
}

// isGarbage reports whether a piece may go. That no generation needs it is not enough, because a
// backup that is running or was interrupted may. Such a backup continues the newest chain of a log,
// at or behind the start that the last generation has seen. A log that no generation has is either
// deleted or new. A later generation of all topics shows that it is deleted. Otherwise only its age
// tells, and a short period to keep must not make a running backup look old.
func (p *pruner) isGarbage(chain archive.Chain, piece archive.Piece, lastWrittenMs int64) bool {
	if p.needed.has(chain, piece) {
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
		if !p.needed.has(g.chain, g.piece) {
			p.Pieces++
			p.SizeBytes += g.piece.SizeBytes
			keys = append(keys, p.archive.PieceKey(g.chain, g.piece))
		}
	}
	if !p.o.Execute {
		return nil
	}
	return p.archive.Delete(ctx, keys)
}
