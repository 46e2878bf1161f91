package follow

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
)

// census is what the brokers of either cluster have said about their groups.
type census struct {
	groups   []source.Group // sorted by name
	coverage source.Coverage
	// errs says why groups may be missing.
	errs []error
}

// takeCensus asks the brokers side by side for their groups. q must be safe for concurrent use.
func takeCensus(ctx context.Context, client mirror.Client, brokers []int32, q source.GroupQuery) *census {
	c := &census{}
	var mu sync.Mutex // mu guards c.
	var asking sync.WaitGroup
	for _, broker := range brokers {
		asking.Go(func() {
			found, err := source.Groups(ctx, client, broker, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				c.errs = append(c.errs, err)
				return
			}
			c.groups = append(c.groups, found.Groups...)
			c.coverage.Add(found)
		})
	}
	asking.Wait()
	if gap := c.coverage.Gap(); gap != nil && len(c.errs) == 0 {
		c.errs = append(c.errs, gap)
	}
	slices.SortFunc(c.groups, func(a, b source.Group) int { return cmp.Compare(a.Name, b.Name) })
	return c
}

// has reports whether a broker has listed the group.
func (c *census) has(group string) bool {
	_, found := slices.BinarySearchFunc(c.groups, group, func(g source.Group, name string) int { return cmp.Compare(g.Name, name) })
	return found
}

// mayLack returns why a group may exist although no broker has listed it, or nil.
func (c *census) mayLack(group string) error {
	if c.coverage.Has(group) {
		return nil
	}
	return cmp.Or(c.errs...)
}

// ownGroups returns the matching groups of this cluster.
func (r *round) ownGroups(ctx context.Context, matches func(group string) bool) *census {
	image := r.target.Image()
	var brokers []int32
	for b := range image.Brokers() {
		if !b.Fenced {
			brokers = append(brokers, b.ID)
		}
	}
	q := source.GroupQuery{Matches: matches, TopicNames: map[ident.UUID]string{}, AsksForOwnCommit: true}
	for t := range image.MirroredTopics() {
		q.TopicNames[t.ID] = t.Name
	}
	return takeCensus(ctx, r.target.to, brokers, q)
}

// sourceQuery asks for the source's groups that the mirror copies.
func (r *round) sourceQuery() source.GroupQuery {
	// An open transaction of a group that reads other topics must not hold up a promotion.
	isCopied := r.followingNames()
	for _, t := range r.added {
		isCopied[t.Name] = true
	}
	return source.GroupQuery{
		Matches: r.groups.Matches, TopicNames: r.view.NamesByID(), RequireStable: r.isComplete,
		HasTopic: func(topic string) bool { return isCopied[topic] },
	}
}

// readGroups returns the source's groups that the mirror copies, and whether none is missing.
func (r *round) readGroups(ctx context.Context) (groups []source.Group, areListed bool) {
	if r.groups == nil {
		return nil, true
	}
	q := r.sourceQuery()
	listed := takeCensus(ctx, r.atSource, r.view.Brokers, q)
	for _, err := range listed.errs {
		r.fail("%v", err)
	}
	if len(listed.errs) > 0 || !listed.coverage.IsUnknown() {
		return listed.groups, len(listed.errs) == 0
	}
	unlisted, areAll := r.readUnlisted(ctx, listed, q)
	return append(listed.groups, unlisted...), areAll
}

// usedHere tells for the named groups whether clients of this cluster use them: they have members,
// or a position that no mirror has given them. unknown has the groups for which no coordinator has
// answered, with the cause.
func (r *round) usedHere(ctx context.Context, names map[string]bool) (used []string, unknown map[string]error) {
	own := r.ownGroups(ctx, func(name string) bool { return names[name] })
	unknown = map[string]error{}
	for name := range names {
		if err := own.mayLack(name); err != nil {
			unknown[name] = err
		}
	}
	image := r.target.Image()
	isOwn := func(c source.Commit) bool { return !image.Mirrored(c.Topic).IsClosed() }
	for _, g := range own.groups {
		if readsCopies(image, &g) || slices.ContainsFunc(g.Offsets, isOwn) {
			used = append(used, g.Name)
		} else if g.Err != nil {
			unknown[g.Name] = g.Err
		}
	}
	return used, unknown
}

// readsCopies reports whether a group of this cluster has members, or has used a read-only copy.
func readsCopies(image *metadata.Image, g *source.Group) bool {
	return g.HasMembers || g.HasOwnCommit || len(mirrorsUsedBy(image, g, g.Offsets)) > 0
}

// mirrorsUsedBy returns the mirrors of those topics among the offsets that were already copies when
// a share group last had a member. An earlier use does not count, because a reversed cluster has
// the groups from before its failure.
func mirrorsUsedBy(image *metadata.Image, g *source.Group, offsets []source.Commit) (names []string) {
	if g.LastUseMs == 0 {
		return nil
	}
	topics := map[string]bool{} // The setting of each topic is parsed only once.
	for _, c := range offsets {
		topics[c.Topic] = true
	}
	for topic := range topics {
		if m := image.Mirrored(topic); m.IsClosed() && g.LastUseMs >= m.SinceMs {
			names = append(names, m.Mirror)
		}
	}
	return names
}

// namedGroups names some groups in a message.
func namedGroups(names []string) string {
	return words.Printable(words.SomeNamed("group", names, namesShown), 1000)
}
