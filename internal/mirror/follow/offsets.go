package follow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/base/words"
	"gregor/internal/coordinator"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	groupsSideBySide = 16
	// commitAgainAfter is how long offsets that have not changed are not committed again. The
	// commit keeps them from expiring, and brings them back if somebody has deleted them here.
	commitAgainAfter = time.Minute
)

// copiedGroup is the last commit for a group.
type copiedGroup struct {
	offsets []admin.GroupOffset
	at      time.Time
}

func (r *round) followingNames() map[string]bool {
	follows := map[string]bool{}
	for _, t := range r.following {
		follows[t.Name] = true
	}
	return follows
}

// copyOffsets commits the offsets of the groups here, and reports whether it has copied all that it
// may.
func (r *round) copyOffsets(ctx context.Context, groups []source.Group) (isDone bool) {
	image := r.target.Image()
	follows := r.followingNames()
	for i := range groups {
		groups[i].Offsets = slices.DeleteFunc(groups[i].Offsets, func(c source.Commit) bool {
			return !follows[c.Topic] || image.Partition(c.Topic, c.Partition) == nil
		})
	}
	ends := r.ownEnds(ctx, image, groups)
	copies := make([]copiedGroup, len(groups))
	errs := make([]error, len(groups))
	limit := make(turn.Limit, groupsSideBySide)
	var committing sync.WaitGroup
	for i, g := range groups {
		committing.Go(func() {
			errs[i] = limit.Do(ctx, func() (err error) {
				copies[i], err = r.copyGroup(ctx, image, g, ends)
				return err
			})
		})
	}
	committing.Wait()
	clear(r.committed)
	var used []string
	isDone = true
	for i, g := range groups {
		name := words.Printable(g.Name, 250)
		r.committed[g.Name] = copies[i]
		if g.HasMembers && len(g.Offsets) > 0 && len(r.ActiveGroups) < mostMessages {
			r.ActiveGroups = append(r.ActiveGroups, name)
		}
		if errors.Is(errs[i], admin.ErrGroupActive) {
			used = append(used, name)
		} else if errs[i] != nil {
			isDone = false
			r.fail("the offsets of group %s are not copied: %v", name, errs[i])
		}
	}
	if len(used) > 0 {
		r.leaveOut("The offsets of %s are not copied, because clients use that name here. To copy them again, stop those clients, "+
			"and delete the group here", words.SomeNamed("group", used, namesShown))
	}
	return isDone
}

// ownEnds returns the high watermarks of the partitions for which the groups have offsets.
func (r *round) ownEnds(ctx context.Context, image *metadata.Image, groups []source.Group) map[ident.TopicPartition]source.Offset {
	isAsked := map[ident.TopicPartition]bool{}
	for _, g := range groups {
		for _, c := range g.Offsets {
			isAsked[c.TopicPartition] = true
		}
	}
	leaderOf := func(p ident.TopicPartition) int32 { return image.Partition(p.Topic, p.Partition).Leader }
	return offsetsOf(ctx, r.target.to, ident.SortedPartitions(isAsked), leaderOf, request.Latest)
}

// offsetsOf asks the leaders of either cluster for an offset of each partition.
func offsetsOf(
	ctx context.Context, client mirror.Client, partitions []ident.TopicPartition, leaderOf func(ident.TopicPartition) int32, at int64,
) map[ident.TopicPartition]source.Offset {
	byLeader := map[int32][]ident.TopicPartition{}
	for _, p := range partitions {
		byLeader[leaderOf(p)] = append(byLeader[leaderOf(p)], p)
	}
	leaderless := byLeader[metadata.NoLeader]
	delete(byLeader, metadata.NoLeader)
	offsets := source.ListOffsets(ctx, client, byLeader, at, source.Uncommitted)
	for _, p := range leaderless {
		offsets[p] = source.Offset{Offset: -1, Err: kerr.LeaderNotAvailable}
	}
	return offsets
}

// copyGroup commits the offsets of one group. An offset beyond the copied records would make a
// consumer reset its position, or later skip the records that are written here. So the end of the
// copy is committed instead.
func (r *round) copyGroup(
	ctx context.Context, image *metadata.Image, g source.Group, ends map[ident.TopicPartition]source.Offset,
) (copiedGroup, error) {
	var offsets []admin.GroupOffset
	missing := g.Err
	for _, c := range g.Offsets {
		end := ends[c.TopicPartition]
		if end.Err != nil {
			missing = cmp.Or(missing, errors.New(c.TopicPartition.String()+" has no leader here that answers"))
			continue
		}
		partition := tiered.Partition{Topic: c.Topic, TopicID: image.Topic(c.Topic).ID, Index: c.Partition}
		offsets = append(offsets, admin.GroupOffset{Partition: partition, Offset: min(c.Offset, end.Offset), Metadata: c.Metadata})
	}
	slices.SortFunc(offsets, func(a, b admin.GroupOffset) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Index, b.Partition.Index))
	})
	last := r.committed[g.Name]
	if len(offsets) == 0 || !r.isComplete && slices.Equal(offsets, last.offsets) && time.Since(last.at) < commitAgainAfter {
		return last, missing
	}
	// Each such group would take a whole timeout, while other offsets and the ACLs wait.
	if lacksCoordinator(image, g.Name) {
		return copiedGroup{}, errors.New("its partition of " + ident.OffsetsTopic + " has no leader here")
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client := admin.Client(r.target.Client)
	var err error
	if g.IsShare {
		err = r.advanceShareGroup(ctx, client, &g, offsets)
	} else {
		err = client.MirrorOffsets(ctx, r.mirror.Name, g.Name, offsets)
	}
	if err != nil {
		return copiedGroup{}, err
	}
	return copiedGroup{offsets, time.Now()}, missing
}

// lacksCoordinator reports whether the partition that stores a group has no leader.
func lacksCoordinator(image *metadata.Image, group string) bool {
	t := image.Topic(ident.OffsetsTopic)
	return t != nil && t.Partitions[coordinator.PartitionOf(group, int32(len(t.Partitions)))].Leader == metadata.NoLeader
}

// advanceShareGroup raises the start offsets of a share group that no client uses here. It never
// lowers one, because the coordinator cannot tell the mirror's request from an operator's, and so
// would not refuse one that arrives late.
func (r *round) advanceShareGroup(ctx context.Context, client admin.Client, g *source.Group, offsets []admin.GroupOffset) error {
	name := g.Name
	broker, err := client.Coordinator(ctx, name)
	if err != nil {
		return err
	}
	own := []source.Group{{Name: name}}
	source.FetchShareOffsets(ctx, r.target.to(broker), own)
	if own[0].Err != nil {
		return own[0].Err
	}
	// This is the rule by which a coordinator refuses the mirror's commits for a consumer group.
	used := mirrorsUsedBy(r.target.Image(), &own[0], slices.Concat(g.Offsets, own[0].Offsets))
	if slices.Contains(used, r.mirror.Name) {
		return admin.ErrGroupActive
	}
	reached := map[ident.TopicPartition]int64{}
	for _, c := range own[0].Offsets {
		reached[c.TopicPartition] = c.Offset
	}
	offsets = slices.DeleteFunc(slices.Clone(offsets), func(o admin.GroupOffset) bool {
		at, found := reached[ident.TopicPartition{Topic: o.Partition.Topic, Partition: o.Partition.Index}]
		return found && at >= o.Offset
	})
	if len(offsets) == 0 {
		return nil
	}
	return client.SetOffsets(ctx, name, true, offsets)
}
