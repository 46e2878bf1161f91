package restore

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"gregor/internal/backup/archive"
	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/inventory"
)

// groupsOf returns the groups with their positions in some topics. A topic under a new name is a
// copy to look at, which the groups do not read.
func (p *Plan) groupsOf(topics []*Topic) (groups []archive.Group) {
	if p.o.NoOffsets || p.o.As != "" {
		return nil
	}
	isRestored := map[string]bool{}
	for _, t := range topics {
		isRestored[t.Name] = true
	}
	for _, g := range p.generation.Groups {
		g.Positions = slices.DeleteFunc(slices.Clone(g.Positions), func(at archive.Position) bool { return !isRestored[at.Topic] })
		if len(g.Positions) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// planGroups checks that the groups can be given their positions.
func (p *Plan) planGroups(ctx context.Context, target *targetCluster) error {
	isRestored := map[string]bool{}
	for _, g := range p.groupsOf(p.unfinished()) {
		isRestored[g.Name] = true
	}
	p.Groups = len(isRestored)
	if p.o.As != "" {
		p.note("Topic %s gets no offsets of groups, and the ACLs for the old name do not apply to it.", p.o.As)
	}
	if p.Groups == 0 {
		return nil
	}
	var active []string
	for _, broker := range target.Brokers {
		// This only spares the user a long wait. The coordinator will refuse a group with members
		// anyway.
		listing, _ := source.Groups(ctx, mirror.Client(p.o.Client.To), broker, source.GroupQuery{
			Matches: func(group string) bool { return isRestored[group] },
		})
		for _, g := range listing.Groups {
			if g.HasMembers {
				active = append(active, fmt.Sprintf("%q", g.Name))
			}
		}
	}
	if len(active) > 0 {
		slices.Sort(active)
		p.obstacle("Offsets cannot be set for %s while there are members. Stop the consumers, or add --no-offsets.",
			words.SomeNamed("group", active, shownNames))
	}
	return nil
}

// setPositions gives the groups their positions. A topic whose group refuses gets a failure.
func (p *Plan) setPositions(ctx context.Context, topics []*Topic) error {
	byName := map[string]*Topic{}
	for _, t := range topics {
		byName[t.Name] = t
	}
	groups := p.groupsOf(topics)
	var mu sync.Mutex
	return inventory.InParallel(ctx, len(groups), changesAtOnce, func(ctx context.Context, i int) error {
		g := groups[i]
		var offsets []admin.GroupOffset
		for _, at := range g.Positions {
			partition := tiered.Partition{Topic: at.Topic, TopicID: byName[at.Topic].id, Index: at.Partition}
			offsets = append(offsets, admin.GroupOffset{Partition: partition, Offset: at.Offset, Metadata: string(at.Metadata)})
		}
		err := p.o.Client.SetOffsets(ctx, g.Name, g.IsShare, offsets)
		if err == nil {
			return nil
		}
		if request.IsTransient(err) || ctx.Err() != nil {
			return fmt.Errorf("cannot set the offsets of group %q: %w", g.Name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, at := range g.Positions {
			byName[at.Topic].failure = fmt.Errorf("the offsets of group %q cannot be set: %w. Stop its consumers, or add --no-offsets",
				g.Name, err)
		}
		return nil
	})
}
