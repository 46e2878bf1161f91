package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
)

// forkOffsets has the fork of each partition. Up to there both clusters have the same records.
type forkOffsets map[ident.TopicPartition]admin.GroupOffset

// rewindGroups moves the offsets that lie beyond a fork back to it. A group that the other cluster
// does not have would otherwise skip the records that take the place of those set aside. theirs are
// the topics of the other cluster.
func (o *Operator) rewindGroups(ctx context.Context, v *view, reversed, theirs []mirror.Topic) error {
	if len(reversed) == 0 {
		return nil
	}
	ids := map[string]ident.UUID{}
	q := source.GroupQuery{Matches: func(string) bool { return true }, TopicNames: map[ident.UUID]string{}}
	for _, t := range reversed {
		ids[t.Name] = ident.UUID(t.ID)
		q.TopicNames[ident.UUID(t.ID)] = t.Name
	}
	forks := forkOffsets{}
	for t, p := range mirror.Partitions(theirs) {
		if id, isReversed := ids[t.Name]; isReversed {
			if p.Error != "" {
				return fmt.Errorf("the other cluster does not tell the cut of %s; repeat the command: %s", nameOf(t, p), p.Error)
			}
			partition := tiered.Partition{Topic: t.Name, TopicID: id, Index: p.Partition}
			// The records between the fork and the cut come back, but a failover here could come
			// first.
			forks[nameOf(t, p)] = admin.GroupOffset{Partition: partition, Offset: p.Detail.Fork}
		}
	}
	for _, broker := range v.brokers {
		groups, err := source.Groups(ctx, o.Client, broker, q)
		if err != nil {
			return err
		}
		for _, g := range groups {
			err := cmp.Or(g.Err, o.rewind(ctx, v.Name, g, forks))
			if errors.Is(err, admin.ErrGroupActive) {
				o.say("Warning: Group %q is in use here, and has read records that are set aside. Stop its members, and reset its offsets.",
					g.Name)
			} else if err != nil {
				return fmt.Errorf("the offsets of group %q cannot be moved back; repeat the command: %w", g.Name, err)
			}
		}
	}
	return nil
}

// rewind commits in the name of the mirror. After an ordinary commit the group would count as used
// here, and its offsets would not be copied any more.
func (o *Operator) rewind(ctx context.Context, name string, g source.Group, forks forkOffsets) error {
	var offsets []admin.GroupOffset
	for _, c := range g.Offsets {
		if fork, found := forks[c.TopicPartition]; found && c.Offset > fork.Offset {
			fork.Metadata = c.Metadata
			offsets = append(offsets, fork)
		}
	}
	switch {
	case len(offsets) == 0:
		return nil
	case g.IsShare:
		return admin.Client(o.Client).SetOffsets(ctx, g.Name, true, offsets)
	}
	return admin.Client(o.Client).MirrorOffsets(ctx, name, g.Name, offsets)
}
