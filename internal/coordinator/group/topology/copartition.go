package topology

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/coordinator/records"
)

// copartitionAll gives the repartition topics of each copartition group the partition count of that
// group.
func (p *planner) copartitionAll() error {
	p.fixedSizes = map[int32]bool{}
	for name := range p.isFixed {
		p.fixedSizes[p.size(name)] = true
	}
	for _, s := range p.subs {
		for _, group := range s.Copartitions {
			names, err := topicsOf(&s, group)
			if err != nil {
				return err
			}
			p.copartition(names)
			if p.Problem != nil {
				return nil
			}
		}
	}
	return nil
}

// topicsOf returns the sorted names of the topics of a copartition group.
func topicsOf(s *records.Subtopology, group records.Copartition) ([]string, error) {
	sources, validSources := pick(s.Sources, group.Sources)
	internal, validInternal := pick(s.RepartitionSources, group.RepartitionSources)
	if !validSources || !validInternal {
		return nil, Invalid("A copartition group of subtopology " + s.ID + " has an index without a topic.")
	}
	names := sources
	for _, t := range internal {
		names = append(names, t.Name)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// pick returns the elements at the given indexes, ignoring repeated indexes. valid is false if an
// index is out of range.
func pick[T any](from []T, indexes []int16) (picked []T, valid bool) {
	for _, i := range slices.Compact(slices.Sorted(slices.Values(indexes))) {
		if i < 0 || int(i) >= len(from) {
			return nil, false
		}
		picked = append(picked, from[i])
	}
	return picked, true
}

func (p *planner) copartition(names []string) {
	var sources, internal []string
	for _, name := range names {
		if p.isRepartition[name] {
			internal = append(internal, name)
		} else {
			sources = append(sources, name)
		}
	}
	size := p.commonSize(sources, internal)
	if p.Problem != nil {
		return
	}
	for _, name := range internal {
		if p.isFixed[name] && p.size(name) != size {
			p.wrongSize("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.",
				p.size(name), name, size)
			return
		}
		p.Partitions[name] = size
	}
}

// commonSize returns the partition count of a copartition group. It takes the count from the first
// of these that exists:
//  1. The group's source topics.
//  2. The group's repartition topics with a fixed partition count. Under Apache Kafka's rules, the
//     fixed counts of the whole topology are considered, not just the group's.
//  3. The group's largest topic.
func (p *planner) commonSize(sources, internal []string) int32 {
	if len(sources) > 0 {
		return p.sameSize(sources)
	}
	if len(internal) > 0 && len(p.fixedSizes) > 0 && p.rules == kafkaRules {
		if len(p.fixedSizes) > 1 {
			p.unequalSizes(internal)
			return 0
		}
		for size := range p.fixedSizes {
			return size
		}
	}
	var fixed []string
	widest := int32(0)
	for _, name := range internal {
		widest = max(widest, p.size(name))
		if p.isFixed[name] {
			fixed = append(fixed, name)
		}
	}
	if len(fixed) > 0 {
		return p.sameSize(fixed)
	}
	return widest
}

// sameSize returns the partition count of the named topics, and sets p.Problem if their counts
// differ.
func (p *planner) sameSize(names []string) int32 {
	size := p.size(names[0])
	if slices.ContainsFunc(names, func(name string) bool { return p.size(name) != size }) {
		p.unequalSizes(names)
	}
	return size
}

func (p *planner) unequalSizes(names []string) {
	const mostNames = 100
	var sizes []string
	for _, name := range names[:min(len(names), mostNames)] {
		sizes = append(sizes, fmt.Sprintf("%s=%d", name, p.size(name)))
	}
	p.wrongSize("Following topics do not have the same number of partitions: [{%s}]", strings.Join(sizes, ", "))
}
