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
	// KeptForDamage has the old generations that stay because no newer one is intact.
	KeptForDamage []time.Time `json:"keptForDamage"`
	Pieces        int         `json:"deletedObjects"`
	SizeBytes     int64       `json:"deletedBytes"`
	Executed      bool        `json:"executed"`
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
		Pruning: Pruning{Deleted: []time.Time{}, KeptAsLast: []time.Time{}, KeptForRestore: []time.Time{}, KeptForDamage: []time.Time{}},
		archive: a, o: o, isRestored: map[string]bool{}, lastWhole: map[string]time.Time{},
		isKnown: map[archive.Entry]bool{}, needed: needs{}, newest: map[archive.Log]archive.Partition{},
	}
	kept, doomed := p.divide(entries)
	if len(doomed) > 0 {
		if err := p.listHoles(ctx); err != nil {
			return nil, err
		}
	}
	if err := p.learn(ctx, kept); err != nil {
		return nil, err
	}
	doomed, err = p.spareIntact(ctx, kept, doomed)
	if err != nil {
		return nil, err
	}
	// This comes last, because a restore may begin during the downloads.
	doomed, err = p.spareRestored(ctx, doomed)
	if err != nil {
		return nil, err
	}
	if p.isOvertaken {
		return Prune(ctx, a, o)
	}
	p.Kept = len(entries) - len(doomed)
	for _, e := range slices.Backward(doomed) {
		p.Deleted = append(p.Deleted, e.At)
	}
	abandoned := time.Now().Add(-uploadAge)
	if o.Execute {
		// The announcements go first, or each prune that fails would add one for good.
		if err := errors.Join(p.deleteGenerations(ctx, doomed), a.DropAnnouncements(ctx, abandoned), a.DropOldRestores(ctx)); err != nil {
			return nil, err
		}
	}
	if err := p.deletePieces(ctx); err != nil {
		return nil, err
	}
	if o.Execute {
		_, err = a.AbortUploads(ctx, abandoned)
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
	// isRestored has the checksums of the generations that later ones name as being restored.
	isRestored map[string]bool
	// lastWhole has for each cluster the time of the last generation of all topics that stays.
	lastWhole map[string]time.Time
	// holes has the offsets of each listed chain that no intact piece has.
	holes map[archive.Chain][]archive.Range
	// isOvertaken is set if another prune has deleted a generation that was to stay. Then there are
	// newer ones, and only they know which restores are unfinished.
	isOvertaken bool
}

// series stands for the generations that replace each other.
type series struct{ cluster, selection string }

func seriesOf(e archive.Entry) series { return series{e.Cluster, e.Selection} }

// divide takes the entries with the newest first.
func (p *pruner) divide(entries []archive.Entry) (kept, doomed []archive.Entry) {
	hasKept := map[series]bool{}
	for i, e := range entries {
		isLast := i == 0 || !p.o.OnlyNewest && !hasKept[seriesOf(e)]
		hasKept[seriesOf(e)] = true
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
	noted, err := p.archive.BeingRestored(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range doomed {
		if !p.isRestored[e.Checksum] && !slices.Contains(noted, e.Checksum) {
			rest = append(rest, e)
			continue
		}
		p.KeptForRestore = append(p.KeptForRestore, e.At)
		// It may name the restore of an older generation.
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
	p.isOvertaken = p.isOvertaken || len(summaries) < len(kept)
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
