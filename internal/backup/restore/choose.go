package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/tiered/backup"
)

// choose returns the generation to restore. Several clusters may have written to the archive. It
// never guesses among them, because their topics may have the same names.
func (p *Plan) choose(ctx context.Context, target *targetCluster, matches func(string) bool) (*archive.Generation, error) {
	all, err := p.o.Archive.Entries(ctx)
	if err != nil {
		return nil, err
	}
	entries, err := p.candidates(all, target, matches)
	if err != nil {
		return nil, err
	}
	var found, needless []*archive.Generation
	byCluster := map[string][]archive.Entry{}
	for _, e := range entries {
		byCluster[e.Cluster] = append(byCluster[e.Cluster], e)
	}
	for _, e := range entries {
		g, isNeeded, err := p.chooseOfCluster(ctx, byCluster[e.Cluster], target, matches)
		delete(byCluster, e.Cluster)
		switch {
		case err != nil:
			return nil, err
		case isNeeded:
			found = append(found, g)
		case g != nil:
			needless = append(needless, g)
		}
	}
	found = withoutPredecessors(found, all, matches)
	switch {
	case len(found) > 1:
		var choices []string
		for _, g := range found {
			choices = append(choices, fmt.Sprintf("%s (%s, %s)", g.Entry.Cluster, backup.TimeText(g.At),
				words.Count(len(g.Topics), "topic")))
		}
		return nil, fmt.Errorf("several clusters have such a backup here; choose one with --cluster: %s", words.Some(choices, shownNames))
	case len(found) == 1:
		at := slices.IndexFunc(all, func(e archive.Entry) bool { return e.Cluster == found[0].Entry.Cluster })
		if newest := all[at]; p.o.At.IsZero() && newest.Selection != archive.AllTopics && newest != found[0].Entry {
			p.note("The newest generation, of %s, has only some topics. To restore it, give its time with --at.",
				backup.TimeText(newest.At))
		}
		return found[0], p.noteOlderTopics(ctx, found[0], entries, target, matches)
	case len(needless) > 0:
		return needless[0], nil
	}
	return nil, fmt.Errorf("no generation has a topic that matches %q; the expression must match a whole name", p.o.Topics)
}

// candidates returns the generations to look at, in order.
func (p *Plan) candidates(entries []archive.Entry, target *targetCluster, matches func(string) bool) ([]archive.Entry, error) {
	if len(entries) == 0 {
		return nil, p.o.Archive.NoGenerations()
	}
	entries = lists.Filter(entries, func(e archive.Entry) bool {
		return p.o.Cluster == "" || e.Cluster == archive.ClusterWord(p.o.Cluster)
	})
	if len(entries) == 0 {
		return nil, fmt.Errorf("no generation is from cluster %q; gregor backup list shows the clusters", p.o.Cluster)
	}
	isNamed := func(e archive.Entry) bool {
		return e.At.Equal(p.o.At) || p.o.At.IsZero() && p.isBegun(e, target, matches)
	}
	if at := slices.IndexFunc(entries, isNamed); at >= 0 {
		return entries[at : at+1], nil
	}
	oldest := entries[len(entries)-1].At
	entries = lists.Filter(entries, func(e archive.Entry) bool { return p.o.At.IsZero() || e.At.Before(p.o.At) })
	if len(entries) == 0 {
		return nil, fmt.Errorf("no generation is from %s or earlier; the first is from %s", backup.TimeText(p.o.At),
			backup.TimeText(oldest))
	}
	// A backup of a few topics is not what the restore of a whole cluster means.
	whole := lists.Filter(entries, func(e archive.Entry) bool { return e.Selection == archive.AllTopics })
	if p.o.Topics == "" {
		return slices.Concat(whole, lists.Filter(entries, func(e archive.Entry) bool { return e.Selection != archive.AllTopics })), nil
	}
	return entries, nil
}

// isBegun reports whether the cluster has an unfinished restore of a selected topic from a
// generation.
func (p *Plan) isBegun(e archive.Entry, target *targetCluster, matches func(string) bool) bool {
	for name, r := range target.restores {
		isSelected := name == p.o.As || p.o.As == "" && matches(name)
		// The schemas are opened before any other topic is created.
		isUnfinished := r.State != backupwire.Open || len(target.restores) == 1 && name == target.schemasTopic && p.o.Topics == ""
		if isSelected && isUnfinished && archive.GenerationOfLabel(r.Label) == e.Checksum {
			return true
		}
	}
	return false
}

// chooseOfCluster returns the first generation with a selected topic that the cluster does not have
// any more. The newest one would often be of no use: it lacks a topic that was deleted before it,
// and a new cluster with the old settings backs itself up to the same place. If none is needed, it
// returns the first with a selected topic, or nil.
//
// A damaged generation is never passed over, because the user would get older records unawares.
func (p *Plan) chooseOfCluster(
	ctx context.Context, entries []archive.Entry, target *targetCluster, matches func(string) bool,
) (first *archive.Generation, isNeeded bool, _ error) {
	for _, e := range entries {
		g, err := p.o.Archive.Read(ctx, e)
		if archive.IsLost(err) {
			return nil, false, fmt.Errorf("%w. Choose an earlier generation with --at; gregor backup list shows their times", err)
		}
		if err != nil {
			return nil, false, err
		}
		selected := selectedIn(g, matches)
		if p.o.Topics != "" && len(selected) == 0 && !matches(g.SchemasTopic) {
			continue
		}
		isGone := func(t *archive.Topic) bool { return !target.isOriginal(t) }
		if !p.o.At.IsZero() || p.o.As != "" || slices.ContainsFunc(selected, isGone) {
			return g, true, nil
		}
		if first == nil {
			first = g
		}
	}
	return first, false, nil
}

// withoutPredecessors leaves out a cluster that another one continues: the other one was restored
// from its very last generation, and has all its selected topics. A cluster that goes on after a
// rehearsal has newer generations.
func withoutPredecessors(found []*archive.Generation, all []archive.Entry, matches func(string) bool) []*archive.Generation {
	return lists.Filter(found, func(g *archive.Generation) bool {
		last := all[slices.IndexFunc(all, func(e archive.Entry) bool { return e.Cluster == g.Entry.Cluster })]
		return !slices.ContainsFunc(found, func(other *archive.Generation) bool {
			has := map[string]bool{}
			for _, t := range other.Topics {
				has[t.Name] = true
			}
			lacksOne := slices.ContainsFunc(selectedIn(g, matches), func(t *archive.Topic) bool { return !has[t.Name] })
			return other != g && slices.Contains(other.RestoredFrom, last.Checksum) && !lacksOne
		})
	})
}

// noteOlderTopics names the selected topics that were deleted before the chosen generation.
func (p *Plan) noteOlderTopics(
	ctx context.Context, chosen *archive.Generation, entries []archive.Entry, target *targetCluster, matches func(string) bool,
) error {
	if p.o.Topics == "" || p.o.As != "" || metadata.ValidateTopicName(p.o.Topics) == nil {
		return nil
	}
	older := map[string]bool{}
	for _, e := range entries[slices.Index(entries, chosen.Entry)+1:] {
		if e.Cluster != chosen.Entry.Cluster {
			continue
		}
		g, err := p.o.Archive.Read(ctx, e)
		if archive.IsLost(err) {
			continue
		}
		if err != nil {
			return err
		}
		for _, t := range selectedIn(g, matches) {
			if target.Topics[t.Name] == nil {
				older[t.Name] = true
			}
		}
	}
	for _, t := range chosen.Topics {
		delete(older, t.Name)
	}
	if len(older) > 0 {
		p.note("Only older generations have %s. To restore such a topic, name it alone with --topics.",
			words.SomeNamed("topic", slices.Sorted(maps.Keys(older)), shownNames))
	}
	return nil
}
