package upkeep

import (
	"context"
	"errors"
	"fmt"
	"math"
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
	// KeptForDamage has the old generations that stay because no newer one has all its pieces.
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
		archive: a, o: o, isRestored: map[string]bool{}, lastWhole: map[string]time.Time{}, lacksIntact: map[series]bool{},
		isKnown: map[archive.Entry]bool{}, needed: needs{}, newest: map[archive.Log]archive.Partition{},
	}
	kept, doomed := p.divide(entries)
	for _, e := range kept {
		p.lacksIntact[seriesOf(e)] = true
	}
	if len(doomed) > 0 {
		if err := p.listHoles(ctx); err != nil {
			return nil, err
		}
	}
	if err := p.learn(ctx, kept); err != nil {
		return nil, err
	}
	doomed, err = p.spare(ctx, doomed, p.replacesDamaged, &p.KeptForDamage)
	if err != nil {
		return nil, err
	}
	doomed, err = p.spare(ctx, doomed, p.isBeingRestored, &p.KeptForRestore)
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
		if err := errors.Join(p.deleteGenerations(ctx, doomed), a.DropAnnouncements(ctx, abandoned)); err != nil {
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
	// isRestored has the checksums of the generations that unfinished restores need.
	isRestored map[string]bool
	// lastWhole has for each cluster the time of the last generation of all topics that stays.
	lastWhole map[string]time.Time
	// holes has the offsets of each listed chain that no piece has.
	holes map[archive.Chain][]archive.Range
	// lacksIntact has the series of which generations stay, but so far none with all its pieces.
	lacksIntact map[series]bool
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

func (p *pruner) listHoles(ctx context.Context) error {
	p.holes = map[archive.Chain][]archive.Range{}
	for listed, err := range p.archive.Chains(ctx, "") {
		if err != nil {
			return err
		}
		_, p.holes[listed.Chain] = listed.Pieces.Cover(archive.Range{To: math.MaxInt64})
	}
	return nil
}

func (p *pruner) isIntact(g *archive.Generation) bool {
	for chain, wanted := range g.Ranges() {
		holes, isListed := p.holes[chain]
		if !isListed || slices.ContainsFunc(holes, wanted.Overlaps) {
			return false
		}
	}
	return true
}

// replacesDamaged reports whether a generation must stay because all newer ones of its series lack
// pieces. Those cannot be restored.
func (p *pruner) replacesDamaged(e archive.Entry) bool { return p.lacksIntact[seriesOf(e)] }

// isBeingRestored reports whether an unfinished restore needs a generation. Later generations lack
// the topics of such a restore, so its generation may be the only copy of them.
func (p *pruner) isBeingRestored(e archive.Entry) bool { return p.isRestored[e.Checksum] }

// spare lets the doomed generations stay that are needed, adds their times to spared, and returns
// the others. It reads each one before it asks for the next, because that may change the answer.
func (p *pruner) spare(
	ctx context.Context, doomed []archive.Entry, isNeeded func(archive.Entry) bool, spared *[]time.Time,
) (rest []archive.Entry, _ error) {
	for _, e := range doomed {
		if !isNeeded(e) {
			rest = append(rest, e)
			continue
		}
		*spared = append(*spared, e.At)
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
		if p.isIntact(g) {
			delete(p.lacksIntact, seriesOf(g.Entry))
		}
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
