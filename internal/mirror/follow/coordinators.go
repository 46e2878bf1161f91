package follow

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A group that was never copied leaves no trace here while it has no coordinator. If the source
// also hides __consumer_offsets, as managed services do, the mirror asks for the offsets of made-up
// groups instead, at least one in each partition of that topic. Only a coordinator answers, and the
// question stores nothing.

const (
	// madeUpGroups is the number of partitions that the questions cover. Kafka's default is 50.
	madeUpGroups = 256
	// madeUpPart is in the name of each made-up group.
	madeUpPart = "-gregor-mirror-check-"
	// prefixesTried is how many listed groups may lend their names to the made-up ones.
	prefixesTried = 10
)

// checkCoordinators reports whether the listings can be trusted to have all groups. If the mirror's
// user may not find that out, it only warns, because no repetition would change the answer.
func (r *round) checkCoordinators(ctx context.Context, listed *census) (ok bool) {
	const overlooked = "A group that has no coordinator at the source now, and was never copied, would be overlooked. " +
		"To have that checked, grant the mirror's user Describe on topic " + ident.OffsetsTopic
	prefix, err := r.describablePrefix(ctx, listed)
	if request.IsDenial(err) {
		if !r.sourceHasNoGroups(ctx) {
			r.leaveOut(overlooked + ", or on a prefix of the groups' names")
		}
		return true
	}
	if err != nil {
		r.fail("the coordinators of the source cannot be checked: %v", err)
		return false
	}
	_, unanswered := r.askByName(ctx, groupsOfAllPartitions(prefix), source.GroupQuery{})
	switch {
	case len(unanswered) == 0:
	case len(unanswered) < madeUpGroups || len(listed.groups) > 0:
		r.fail("groups of the source may be missing, because a partition of its %s has no coordinator", ident.OffsetsTopic)
		return false
	case !r.sourceHasNoGroups(ctx):
		// A source whose clients have never used a group has no coordinators at all.
		r.leaveOut(overlooked)
	}
	return true
}

// describablePrefix returns a text that may begin the name of any group which the mirror's user may
// describe. A wildcard allows every name, and a prefix the extended name of a listed group.
func (r *round) describablePrefix(ctx context.Context, listed *census) (prefix string, err error) {
	prefixes := []string{madeUpPart}
	for _, g := range listed.groups[:min(len(listed.groups), prefixesTried)] {
		prefixes = append(prefixes, g.Name+madeUpPart)
	}
	for _, prefix := range prefixes {
		if err = r.mayDescribe(ctx, prefix); !request.IsDenial(err) {
			return prefix, err
		}
	}
	return "", err
}

// mayDescribe returns a denial if the mirror's user may not describe a group, which need not exist.
// Any other error means that the source has not said.
func (r *round) mayDescribe(ctx context.Context, group string) error {
	asked := []source.Group{{Name: group}}
	source.FetchOffsets(ctx, r.atSource(mirror.AnyBroker), asked, source.GroupQuery{})
	// The source checks the permission before it looks for the group.
	allowed := []error{kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.GroupIDNotFound}
	if slices.ContainsFunc(allowed, func(answer error) bool { return errors.Is(asked[0].Err, answer) }) {
		return nil
	}
	return asked[0].Err
}

// groupsOfAllPartitions returns groups whose names have consecutive hash codes in Java, which
// multiplies by 31 for each character. Kafka takes a group's partition from that code.
func groupsOfAllPartitions(prefix string) []source.Group {
	groups := make([]source.Group, madeUpGroups)
	for i := range groups {
		groups[i].Name = prefix + string([]byte{byte('A' + i/31), byte('A' + i%31)})
	}
	return groups
}
