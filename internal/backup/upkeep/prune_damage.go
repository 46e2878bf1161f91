package upkeep

import (
	"context"
	"math"
	"slices"

	"gregor/internal/backup/archive"
)

// wholeChain has all offsets.
var wholeChain = archive.Range{To: math.MaxInt64}

func (p *pruner) listHoles(ctx context.Context) error {
	p.holes = map[archive.Chain][]archive.Range{}
	for listed, err := range p.archive.Chains(ctx, "") {
		if err != nil {
			return err
		}
		_, p.holes[listed.Chain] = listed.Pieces.Cover(wholeChain)
	}
	return nil
}

// spareIntact makes sure that an intact generation stays of each series that keeps any. If none of
// the kept ones is, it spares the doomed ones back to the first that is, and returns the others.
// Both lists have the newest first.
func (p *pruner) spareIntact(ctx context.Context, kept, doomed []archive.Entry) (rest []archive.Entry, err error) {
	oldest := map[series]archive.Entry{}
	for _, e := range doomed {
		oldest[seriesOf(e)] = e
	}
	lacksIntact := map[series]bool{}
	for _, e := range kept {
		_, lacksIntact[seriesOf(e)] = oldest[seriesOf(e)]
	}
	// The oldest one that stays differs least from the doomed ones, so it costs the fewest reads.
	candidates := slices.Concat(kept, doomed)
	slices.Reverse(candidates[:len(kept)])
	for i, e := range candidates {
		s := seriesOf(e)
		isDoomed := i >= len(kept)
		if !lacksIntact[s] {
			if isDoomed {
				rest = append(rest, e)
			}
			continue
		}
		if isDoomed {
			p.KeptForDamage = append(p.KeptForDamage, e.At)
			if err := p.learn(ctx, []archive.Entry{e}); err != nil {
				return nil, err
			}
		}
		isIntact, err := p.replaces(ctx, e, oldest[s])
		if err != nil {
			return nil, err
		}
		lacksIntact[s] = !isIntact
	}
	return rest, nil
}

// replaces reports whether a generation is intact, as far as that matters for deleting those from
// oldest up to it. It downloads only the suspect pieces, and those that oldest does not need. All
// generations in between need the others too, so damage in them makes none of these a better copy.
// So regular prunes read each piece once.
func (p *pruner) replaces(ctx context.Context, e, oldest archive.Entry) (bool, error) {
	wanted, isRead, err := p.rangesOf(ctx, e)
	if !isRead || p.lacksAny(wanted) {
		return false, err
	}
	shared, _, err := p.rangesOf(ctx, oldest)
	if err != nil {
		return false, err
	}
	for listed, err := range p.archive.Chains(ctx, e.Cluster) {
		if err != nil {
			return false, err
		}
		isNew := func(piece archive.Piece) bool { return !piece.Overlaps(shared[listed.Chain]) }
		if err := p.archive.FindDamage(ctx, listed, wanted[listed.Chain], isNew); err != nil {
			return false, err
		}
		if slices.ContainsFunc(listed.Pieces, func(piece archive.Piece) bool { return piece.IsDamaged }) {
			_, holes := listed.Pieces.Cover(wholeChain)
			p.holes[listed.Chain] = append(p.holes[listed.Chain], holes...)
		}
	}
	return !p.lacksAny(wanted), nil
}

// rangesOf returns what a generation needs. That it is damaged or gone is no error.
func (p *pruner) rangesOf(ctx context.Context, e archive.Entry) (_ map[archive.Chain]archive.Range, isRead bool, _ error) {
	g, err := p.archive.Read(ctx, e)
	switch {
	case archive.IsLost(err):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	return g.Ranges(), true, nil
}

func (p *pruner) lacksAny(ranges map[archive.Chain]archive.Range) bool {
	for chain, wanted := range ranges {
		holes, isListed := p.holes[chain]
		if !isListed || slices.ContainsFunc(holes, wanted.Overlaps) {
			return true
		}
	}
	return false
}
