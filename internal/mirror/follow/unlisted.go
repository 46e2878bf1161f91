package follow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"gregor/internal/base/lists"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Apache Kafka's brokers leave a group out of their listings while it has no coordinator, or while
// its coordinator changes, and do not tell. A promotion would then keep the group's older offsets.
//
// A group that the mirror has copied has offsets here, until they expire. So the mirror asks the
// source by name for those of this cluster's groups that no broker has listed. That needs no
// memory, and so also works after a pause, and on another broker.

// readUnlisted returns the groups that the source has, but has not listed. areAll is false if
// others may be missing.
func (r *round) readUnlisted(ctx context.Context, listed *census, q source.GroupQuery) (found []source.Group, areAll bool) {
	// This check also finds a group that was never copied.
	if err := r.view.GroupGap(); err != nil {
		r.fail("%v", err)
		return nil, false
	}
	if len(r.following) == 0 {
		return nil, true
	}
	// Between promotions, the question is not worth a listing here while all groups stay listed.
	if !r.isComplete && r.hadAllGroups && r.listsAllCopied(listed) {
		return nil, true
	}
	found, areAll = r.findExpected(ctx, listed, q)
	if areAll && r.isComplete && r.view.Topics[ident.OffsetsTopic] == nil {
		return found, r.checkCoordinators(ctx, listed)
	}
	return found, areAll
}

// listsAllCopied reports whether the source has listed all groups that the last round has found.
func (r *round) listsAllCopied(listed *census) bool {
	for name := range r.committed {
		if !listed.has(name) {
			return false
		}
	}
	return true
}

// findExpected asks the source for the unlisted groups that the mirror has copied before.
func (r *round) findExpected(ctx context.Context, listed *census, q source.GroupQuery) (found []source.Group, areAll bool) {
	expected, err := r.expectedGroups(ctx, listed)
	// Between promotions, a coordinator that is changing here is no fault of the mirror.
	if err != nil && r.isComplete {
		r.fail("the groups of this cluster cannot be compared with the source's: %v", err)
	}
	found, unanswered := r.askByName(ctx, expected, q)
	if len(unanswered) == 0 || r.sourceHasNoGroups(ctx) {
		return found, err == nil
	}
	advice := ""
	if r.view.Topics[ident.OffsetsTopic] == nil {
		advice = ". If no group has ever used the source, grant the mirror's user Describe on topic " + ident.OffsetsTopic
	}
	r.fail("no broker of the source answers for %s; a coordinator is missing or changing there%s", namedGroups(unanswered), advice)
	return found, false
}

// expectedGroups returns the unlisted groups whose offsets the mirror has copied. It
// returns them without those offsets. After an error, some may be missing.
func (r *round) expectedGroups(ctx context.Context, listed *census) (expected []source.Group, _ error) {
	own := r.ownGroups(ctx, func(name string) bool { return r.groups.Matches(name) && !listed.has(name) })
	image := r.target.Image()
	follows := r.followingNames()
	err := cmp.Or(own.errs...)
	for _, g := range own.groups {
		err = cmp.Or(err, g.Err)
		if !readsCopies(image, &g) && slices.ContainsFunc(g.Offsets, func(c source.Commit) bool { return follows[c.Topic] }) {
			expected = append(expected, source.Group{Name: g.Name, IsShare: g.IsShare})
		}
	}
	return expected, err
}

// askByName returns those of the groups that have offsets at the source, and the names of those for
// which no broker gives a final answer. Only the coordinator gives one. Asking all brokers takes
// fewer requests than finding the coordinator of each group, and never makes the source create
// __consumer_offsets.
func (r *round) askByName(ctx context.Context, groups []source.Group, q source.GroupQuery) (found []source.Group, unanswered []string) {
	answers := make([][]source.Group, len(r.view.Brokers))
	var asking sync.WaitGroup
	for i, broker := range r.view.Brokers {
		asking.Go(func() { answers[i] = source.WithOffsets(ctx, r.atSource(broker), groups, q) })
	}
	asking.Wait()
	final := map[string]source.Group{}
	for _, g := range lists.Filter(slices.Concat(answers...), isFinal) {
		if len(final[g.Name].Offsets) == 0 {
			final[g.Name] = g
		}
	}
	for _, asked := range groups {
		g, isAnswered := final[asked.Name]
		if !isAnswered {
			unanswered = append(unanswered, asked.Name)
		} else if g.Err == nil && len(g.Offsets) > 0 {
			found = append(found, g)
		}
	}
	return found, unanswered
}

// isFinal reports whether an answer has a group's offsets, or shows that the group has none for the
// mirror's user.
func isFinal(g source.Group) bool {
	lacksShareGroups := g.IsShare && (errors.Is(g.Err, kerr.UnsupportedVersion) || source.IsUnsupported(g.Err))
	return g.Err == nil || lacksShareGroups || request.IsDenial(g.Err) || errors.Is(g.Err, kerr.GroupIDNotFound)
}

// sourceHasNoGroups reports whether the source is known to lack __consumer_offsets. None of its
// brokers ever answers for a group then.
func (r *round) sourceHasNoGroups(ctx context.Context) bool {
	if r.view.Topics[ident.OffsetsTopic] != nil {
		return false
	}
	// Only a question by name tells a missing topic from a hidden one.
	resp, err := request.Metadata(ctx, r.atSource(mirror.AnyBroker), ident.OffsetsTopic)
	return err == nil && len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code
}
