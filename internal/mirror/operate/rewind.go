package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A reversed topic still has the offsets that its groups have committed here. A group that stayed
// beyond the records of both clusters would skip those that are written in their place.

// offsetLimits has the limits of some partitions.
type offsetLimits map[ident.TopicPartition]offsetLimit

// offsetLimit is the highest offset that a group may keep.
type offsetLimit struct {
	admin.GroupOffset
	// resetsShares is set if share groups may still know of records that were set aside. A share
	// group also stores which records beyond its start offset are acknowledged, and would never
	// deliver those that take their offsets. Setting the start offset drops that state.
	resetsShares bool
}

func (l offsetLimits) set(t *mirror.Topic, index int32, offset int64) {
	partition := tiered.Partition{Topic: t.Name, TopicID: ident.UUID(t.ID), Index: index}
	highest := admin.GroupOffset{Partition: partition, Offset: offset}
	l[ident.TopicPartition{Topic: t.Name, Partition: index}] = offsetLimit{highest, mustAlign(t)}
}

// rewindToForks moves the offsets that lie beyond a fork back to it. theirs are the topics of the
// other cluster.
func (o *Operator) rewindToForks(ctx context.Context, v *view, reversed, theirs []mirror.Topic) error {
	ours := map[string]*mirror.Topic{}
	for i := range reversed {
		ours[reversed[i].Name] = &reversed[i]
	}
	limits := offsetLimits{}
	for t, p := range mirror.Partitions(theirs) {
		if ours[t.Name] == nil {
			continue
		}
		if p.Error != "" {
			return fmt.Errorf("the other cluster does not tell the cut of %s; repeat the command: %s", nameOf(t, p), p.Error)
		}
		limits.set(ours[t.Name], p.Partition, p.Detail.Fork)
	}
	// After an ordinary commit the group would count as used here, and its offsets would not be
	// copied any more.
	if err := o.rewindGroups(ctx, v.brokers, limits, v.Name); err != nil {
		return fmt.Errorf("the groups cannot be moved back; repeat the command: %w", err)
	}
	return nil
}

// rewindToCuts moves the offsets that lie beyond the end of a stopped topic back to it. Only a
// reversed topic can have such offsets: the reverse was not finished, or it has emptied a partition
// that has not caught up since. The records before the cut stay, so a lower offset skips nothing.
// A failover must not wait for a group, so an error is a warning.
func (o *Operator) rewindToCuts(ctx context.Context, v *view, stopped []mirror.Topic) {
	ctx, cancel := context.WithTimeout(ctx, failoverPatience)
	defer cancel()
	reversed := where(stopped, func(t *mirror.Topic) bool { return t.Detail.IsReversed })
	limits := offsetLimits{}
	var unknown error
	for t, p := range mirror.Partitions(reversed) {
		if p.Detail.Obeys {
			limits.set(t, p.Partition, p.Detail.Cut)
		} else {
			unknown = fmt.Errorf("the end of %s is unknown", nameOf(t, p))
		}
	}
	// A stopped topic refuses the mirror's commits.
	if err := cmp.Or(o.rewindGroups(ctx, v.brokers, limits, ""), unknown); err != nil {
		o.say("Warning: The offsets for %s were not checked after the reverse: %v. If kafka-consumer-groups --describe shows "+
			"a negative lag, reset that group before you start the producers.",
			words.SomeNamed("topic", mirror.NamesOf(reversed), namesShown), err)
	}
}

// rewindGroups lowers the offsets of all groups to the limits. It commits in the name of a mirror,
// or as a client if that name is "". A silent broker does not hold up the groups of the others.
func (o *Operator) rewindGroups(ctx context.Context, brokers []int32, limits offsetLimits, mirrorName string) error {
	if len(limits) == 0 {
		return nil
	}
	active := make([][]string, len(brokers))
	errs := make([]error, len(brokers)) // the result of each broker's last attempt
	var done source.Coverage
	var asking sync.WaitGroup
	for i, broker := range brokers {
		// A group may move to a broker that has already answered. So each broker is asked again
		// until the groups of all partitions are done.
		asking.Go(func() {
			hasAnswered := false
			// A broker skips only what it has done itself. Another one that has listed the same
			// partition may be a former coordinator, with older offsets.
			var doneHere source.Coverage
			isLeft := func(group string) bool { return !doneHere.Has(group) }
			_ = request.Retry(ctx, failoverPatience, func() error {
				if hasAnswered && done.Gap() == nil {
					return nil
				}
				listing, refusing, err := o.rewindAt(ctx, broker, isLeft, limits, mirrorName)
				active[i] = append(active[i], refusing...)
				errs[i] = err
				hasAnswered = err == nil
				if hasAnswered {
					doneHere.Add(listing)
					done.Add(listing)
				}
				return cmp.Or(err, done.Gap())
			})
		})
	}
	asking.Wait()
	for _, name := range lists.Distinct(slices.Concat(active...)) {
		o.say("Warning: Group %q is in use here, and may have read records that are set aside. "+
			"Stop its members, and reset its offsets.", name)
	}
	return cmp.Or(cmp.Or(errs...), done.Gap())
}

// rewindAt lowers the offsets of one broker's matching groups. It returns the broker's listing, the
// groups that refuse because they are in use, and the first error.
func (o *Operator) rewindAt(
	ctx context.Context, broker int32, matches func(group string) bool, limits offsetLimits, mirrorName string,
) (listing source.Listing, active []string, first error) {
	q := source.GroupQuery{Matches: matches, TopicNames: map[ident.UUID]string{}}
	for _, limit := range limits {
		q.TopicNames[limit.Partition.TopicID] = limit.Partition.Topic
	}
	listing, first = source.Groups(ctx, o.Client, broker, q)
	if len(listing.Groups) > 0 {
		first = o.maySee(ctx, broker, slices.Sorted(maps.Values(q.TopicNames)))
	}
	for _, g := range listing.Groups {
		err := cmp.Or(g.Err, o.rewind(ctx, g, limits, mirrorName))
		if errors.Is(err, admin.ErrGroupActive) {
			active = append(active, g.Name)
		} else if err != nil && first == nil {
			first = fmt.Errorf("group %q: %w", g.Name, err)
		}
	}
	return listing, active, first
}

// maySee returns an error unless the user may describe the topics. A broker leaves out the offsets
// of other topics, and reports no error.
func (o *Operator) maySee(ctx context.Context, broker int32, topics []string) error {
	resp, err := request.Metadata(ctx, o.Client(broker), topics...)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if t.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			return fmt.Errorf("you need Read on topic %s to check its offsets", *t.Topic)
		}
	}
	return nil
}

func (o *Operator) rewind(ctx context.Context, g source.Group, limits offsetLimits, mirrorName string) error {
	var offsets []admin.GroupOffset
	for _, c := range g.Offsets {
		limit, found := limits[c.TopicPartition]
		if found && (c.Offset > limit.Offset || g.IsShare && limit.resetsShares) {
			lowered := admin.GroupOffset{Partition: limit.Partition, Offset: min(c.Offset, limit.Offset), Metadata: c.Metadata}
			offsets = append(offsets, lowered)
		}
	}
	switch {
	case len(offsets) == 0:
		return nil
	case g.IsShare || mirrorName == "":
		return admin.Client(o.Client).SetOffsets(ctx, g.Name, g.IsShare, offsets)
	}
	return admin.Client(o.Client).MirrorOffsets(ctx, mirrorName, g.Name, offsets)
}
