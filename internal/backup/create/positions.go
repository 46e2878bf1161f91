package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/backup/archive"
	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// readGroups returns all groups with their positions. A group keeps its error only if that is a
// denial.
func (r *run) readGroups(ctx context.Context, view *source.View) (groups []source.Group, _ error) {
	query := source.GroupQuery{Matches: func(string) bool { return true }, TopicNames: view.NamesByID()}
	listings, err := source.AskEach(view.Brokers, func(broker int32) (source.Listing, error) {
		return source.Groups(ctx, mirror.Client(r.Client.To), broker, query)
	})
	if err != nil {
		return nil, err
	}
	var coverage source.Coverage
	isListed := map[string]bool{}
	for _, listing := range listings {
		coverage.Add(listing)
		for _, g := range listing.Groups {
			switch {
			case errors.Is(g.Err, kerr.GroupIDNotFound):
			case g.Err != nil && !request.IsDenial(g.Err):
				return nil, fmt.Errorf("the offsets of group %q cannot be read: %w", g.Name, g.Err)
			case isListed[g.Name]:
				return nil, request.Transient(fmt.Errorf("two brokers coordinate group %q", g.Name))
			default:
				isListed[g.Name] = true
				groups = append(groups, g)
			}
		}
	}
	return groups, cmp.Or(coverage.Gap(), view.GroupGap())
}

// checkSameCoordinators fails if groups may have moved between two views. Apache Kafka does not say
// which groups its listings cover, and a group that moves can be in none.
func checkSameCoordinators(before, after *source.View) error {
	earlier, later := before.Topics[ident.OffsetsTopic], after.Topics[ident.OffsetsTopic]
	if earlier != nil && later != nil && !slices.Equal(earlier.Leaders, later.Leaders) {
		return request.Transient(errors.New("the coordinators of the groups keep changing"))
	}
	return nil
}

// wasProcessed reports whether Kafka Streams was done with the records in front of an offset at the
// time of the cut. Nobody misses these records after a restore. The name of such a topic begins
// with the group of its application; what other groups have read says nothing.
func (c *cut) wasProcessed(log archive.Log, offset int64) bool {
	isAtOrAfter := func(at source.Commit) bool {
		return at.Topic == log.Topic && at.Partition == log.Partition && at.Offset >= offset
	}
	hasRead := func(group source.Group) bool {
		return strings.HasPrefix(log.Topic, group.Name+"-") && slices.ContainsFunc(group.Offsets, isAtOrAfter)
	}
	return isRepartition(log.Topic) && slices.ContainsFunc(c.groups, hasRead)
}

// addPositions adds the positions in the generation's topics. A client may commit any number, so
// each position is moved into the saved range.
//
// It returns the groups whose next records were deleted between the cut and the copy. Kafka Streams
// deletes what it has processed, and the output of those records lies behind the cut.
func (c *cut) addPositions(g *archive.Generation) (overtaken []string) {
	logs := map[string][]archive.Partition{}
	for _, t := range g.Topics {
		logs[t.Name] = t.Logs
	}
	var denied []string
	for _, group := range c.groups {
		if group.Err != nil {
			denied = append(denied, fmt.Sprintf("%q", group.Name))
		}
		saved := archive.Group{Name: group.Name, IsShare: group.IsShare}
		slices.SortFunc(group.Offsets, func(a, b source.Commit) int { return a.Compare(b.TopicPartition) })
		for _, at := range group.Offsets {
			if at.Partition < 0 || int(at.Partition) >= len(logs[at.Topic]) {
				continue
			}
			log := logs[at.Topic][at.Partition]
			if at.Offset >= c.starts[at.TopicPartition] && at.Offset < log.Start {
				overtaken = append(overtaken, fmt.Sprintf("%q", group.Name))
			}
			saved.Positions = append(saved.Positions, archive.Position{
				Topic: at.Topic, Partition: at.Partition, Offset: min(max(at.Offset, log.Start), log.End), Metadata: []byte(at.Metadata),
			})
		}
		if len(saved.Positions) > 0 {
			g.Groups = append(g.Groups, saved)
		}
	}
	slices.SortFunc(g.Groups, func(a, b archive.Group) int { return cmp.Compare(a.Name, b.Name) })
	if len(denied) > 0 {
		g.IsIncomplete = true
		slices.Sort(denied)
		g.Missing = append(g.Missing, fmt.Sprintf("The offsets of %s are missing, because the user needs Describe on the group.",
			words.SomeNamed("group", denied, shownNames)))
	}
	return slices.Compact(overtaken)
}
