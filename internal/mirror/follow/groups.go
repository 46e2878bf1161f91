package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// groupsOf asks the brokers of either cluster side by side for their groups. The result is sorted.
// It is an error if the brokers' answers show that groups may be missing.
func groupsOf(ctx context.Context, client mirror.Client, brokers []int32, q source.GroupQuery) (groups []source.Group, errs []error) {
	var mu sync.Mutex // mu guards the results, and the matcher.
	matches := q.Matches
	q.Matches = func(group string) bool {
		mu.Lock()
		defer mu.Unlock()
		return matches(group)
	}
	var coverage source.Coverage
	var asking sync.WaitGroup
	for _, broker := range brokers {
		asking.Go(func() {
			found, err := source.Groups(ctx, client, broker, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
				return
			}
			groups = append(groups, found.Groups...)
			coverage.Add(found)
		})
	}
	asking.Wait()
	if gap := coverage.Gap(); gap != nil && len(errs) == 0 {
		errs = append(errs, gap)
	}
	slices.SortFunc(groups, func(a, b source.Group) int { return cmp.Compare(a.Name, b.Name) })
	return groups, errs
}

// expectedGroups has the groups that the source has listed before, without their offsets.
//
// Apache Kafka's brokers leave a group out of their listings while its coordinator changes, and do
// not tell. A promotion would then keep the group's older offsets. So a group that was listed once
// counts as missing, until its coordinator says that it is gone.
type expectedGroups map[string]source.Group

// read is like groupsOf, but also returns an error if an expected group is missing.
func (e expectedGroups) read(ctx context.Context, client mirror.Client, brokers []int32, q source.GroupQuery) ([]source.Group, []error) {
	groups, errs := groupsOf(ctx, client, brokers, q)
	missing := maps.Clone(e)
	for _, g := range groups {
		delete(missing, g.Name)
		e[g.Name] = source.Group{Name: g.Name, IsShare: g.IsShare}
	}
	if len(errs) > 0 {
		return groups, errs
	}
	// Only the coordinator gives a final answer. Asking all brokers takes fewer requests than
	// finding the coordinator of each group.
	for _, broker := range brokers {
		for _, g := range source.WithOffsets(ctx, client(broker), slices.Collect(maps.Values(missing)), q) {
			if isGone(g) {
				delete(missing, g.Name)
				delete(e, g.Name)
			}
		}
	}
	if len(missing) == 0 {
		return groups, nil
	}
	names := words.Printable(words.SomeNamed("group", slices.Sorted(maps.Keys(missing)), namesShown), 1000)
	return groups, []error{fmt.Errorf("no broker of the source has listed %s; a coordinator is missing or changing there", names)}
}

// isGone reports whether the answer shows that a group has no offsets for the mirror's user.
func isGone(g source.Group) bool {
	if g.Err == nil {
		return len(g.Offsets) == 0
	}
	isTurnedOff := g.IsShare && errors.Is(g.Err, kerr.UnsupportedVersion)
	return isTurnedOff || request.IsDenial(g.Err) || errors.Is(g.Err, kerr.GroupIDNotFound)
}
