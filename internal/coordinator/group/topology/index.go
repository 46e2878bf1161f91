package topology

import (
	"iter"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/coordinator/records"
)

// Topics yields the names of all topics of a topology, some more than once.
func Topics(subs []records.Subtopology) iter.Seq[string] {
	var all []string
	for _, s := range subs {
		all = append(all, Inputs(&s)...)
		all = append(all, s.RepartitionSinks...)
		for _, t := range s.Changelogs {
			all = append(all, t.Name)
		}
	}
	return slices.Values(all)
}

// Inputs returns the topics that the tasks of a subtopology consume.
func Inputs(s *records.Subtopology) []string {
	names := slices.Clone(s.Sources)
	for _, t := range s.RepartitionSources {
		names = append(names, t.Name)
	}
	return names
}

// Index contains lookup tables for a topology. It is immutable.
type Index struct {
	Inputs     map[string][]string // the distinct input topics of each subtopology
	Changelogs map[string][]string // the distinct changelog topics of each stateful subtopology
	Reader     map[string]string   // the first subtopology that consumes each topic
}

// NewIndex returns the index of a topology.
func NewIndex(subs []records.Subtopology) *Index {
	x := &Index{Inputs: map[string][]string{}, Changelogs: map[string][]string{}, Reader: map[string]string{}}
	for _, s := range slices.Backward(subs) {
		x.Inputs[s.ID] = lists.Distinct(Inputs(&s))
		for _, name := range x.Inputs[s.ID] {
			x.Reader[name] = s.ID
		}
		var changelogs []string
		for _, t := range s.Changelogs {
			changelogs = append(changelogs, t.Name)
		}
		if changelogs != nil {
			x.Changelogs[s.ID] = lists.Distinct(changelogs)
		}
	}
	return x
}
