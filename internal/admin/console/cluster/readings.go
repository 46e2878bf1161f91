package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gregor/internal/protocol/lag"
)

// batchGroups is how many groups one request asks about.
const batchGroups = 200

// batch lists groups with the same coordinator and type, which one request can describe together.
type batch struct {
	coordinator int32
	groupType   string
	names       []string
}

func batchOf(g Listing) batch { return batch{g.Coordinator, g.Type, []string{g.Name}} }

// askGroups splits the groups into batches, and calls the given function for each batch. It returns
// the results that arrive within brokerTimeout, and the first error.
func askGroups[T any](
	ctx context.Context, s *State, groups []Listing, ask func(context.Context, *State, batch) (map[string]T, error),
) (map[string]T, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	alike := map[Listing][]string{}
	for _, g := range groups {
		kind := Listing{Coordinator: g.Coordinator, Type: g.Type}
		alike[kind] = append(alike[kind], g.Name)
	}
	all := map[string]T{}
	var failed error
	for kind, names := range alike {
		for some := range slices.Chunk(names, batchGroups) {
			answers, err := ask(ctx, s, batch{kind.Coordinator, kind.Type, some})
			maps.Copy(all, answers)
			failed = cmp.Or(failed, err)
		}
	}
	return all, failed
}

// Positions returns the offsets of the given groups, keyed by group name.
func (c *Client) Positions(ctx context.Context, s *State, groups []Listing) (map[string][]Position, error) {
	return askGroups(ctx, s, groups, c.positions)
}

// Reading summarizes a group's consumption for the list of groups.
type Reading struct {
	Listing
	Members int
	// Topics lists the topics for which the group has offsets or assignments. It is sorted.
	Topics []string
	Lag    lag.Lag
	Trend  []int64
}

// Readings records which groups read which topics. All lists are sorted by group name.
type Readings struct {
	Groups  []*Reading
	ByTopic map[string][]*Reading
}

// Readings returns the member count, topics and lag of every group. The result is cached in s. If a
// request fails, Readings returns the error and still lists every group, with some figures missing.
func (c *Client) Readings(ctx context.Context, s *State) (Readings, error) {
	return s.readings.get(func() (Readings, error) {
		positions, positionsErr := c.Positions(ctx, s, s.Groups)
		c.measure(ctx, s, positions)
		withMembers := slices.DeleteFunc(slices.Clone(s.Groups), func(g Listing) bool { return g.State == "Empty" })
		members, membersErr := askGroups(ctx, s, withMembers, c.members)
		all := Readings{ByTopic: map[string][]*Reading{}}
		for i, g := range s.Groups {
			r := &Reading{
				Listing: g,
				Members: len(members[g.Name]),
				Topics:  topicsOf(positions[g.Name], members[g.Name]),
				Lag:     lagOf(positions[g.Name]),
			}
			if i < maxTrends {
				r.Trend = c.remember(g.Name, s.at, r.Lag.Records)
			}
			all.Groups = append(all.Groups, r)
			for _, topic := range r.Topics {
				all.ByTopic[topic] = append(all.ByTopic[topic], r)
			}
		}
		return all, cmp.Or(positionsErr, membersErr)
	})
}

func topicsOf(positions []Position, members []Member) []string {
	topics := map[string]bool{}
	for _, at := range positions {
		topics[at.Partition.Topic.Name] = true
	}
	for _, m := range members {
		for _, p := range m.Partitions {
			topics[p.Topic.Name] = true
		}
	}
	return slices.Sorted(maps.Keys(topics))
}
