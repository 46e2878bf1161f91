// Package topology finds out how many tasks the topology of a streams group has, and which internal topics it needs (KIP-1071).
package topology

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// Status is what a heartbeat response tells a member about its group. The texts are Kafka's.
type Status struct {
	Code   int8
	Detail string
}

// The codes of a status.
const (
	StaleTopology int8 = iota
	MissingSourceTopics
	IncorrectlyPartitioned
	MissingInternalTopics
	Shutdown
	AssignmentDelayed
	MissingClientTags
)

// Invalid is the error of a topology that cannot run, whatever topics there are.
type Invalid string

func (e Invalid) Error() string { return string(e) }

// Limits for the memory and the time that one small request can claim.
const (
	maxTasks         = 100_000
	maxSubtopologies = 2_000
)

// Plan is a topology with the sizes of its topics.
type Plan struct {
	Problem    *Status                 // nil: tasks can be assigned
	Tasks      assign.Sizes            // nil if the source topics do not allow to say it
	Partitions map[string]int32        // of each topic
	Missing    []records.InternalTopic // to be created
}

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

// Resolve makes the plan. existing returns the number of partitions of a topic, or 0 if it does not exist.
func Resolve(subs []records.Subtopology, existing func(topic string) int32) (*Plan, error) {
	if len(subs) > maxSubtopologies {
		return nil, Invalid(fmt.Sprintf("The topology has more than %d subtopologies. Split the application.", maxSubtopologies))
	}
	p := &Plan{Partitions: map[string]int32{}}
	var missing []string
	for _, s := range subs {
		for _, name := range s.Sources {
			if p.Partitions[name] = existing(name); p.Partitions[name] == 0 {
				missing = append(missing, name)
			}
		}
	}
	if missing != nil {
		p.Problem = &Status{MissingSourceTopics, "Source topics " + summary(missing) + " are missing."}
		return p, nil
	}
	if err := p.sizeRepartitions(subs); err != nil {
		return nil, err
	}
	for _, s := range subs {
		for _, group := range s.Copartitions {
			if err := p.copartition(&s, group); err != nil || p.Problem != nil {
				return p, err
			}
		}
	}
	if err := p.sizeTasks(subs); err != nil {
		return nil, err
	}
	p.findMissing(subs, existing)
	return p, nil
}

// widest returns the most partitions that an input of the subtopology has.
func (p *Plan) widest(s *records.Subtopology) (n int32) {
	for _, name := range Inputs(s) {
		n = max(n, p.Partitions[name])
	}
	return n
}

// sizeRepartitions gives a repartition topic without a size of its own as many partitions as its writer has tasks.
func (p *Plan) sizeRepartitions(subs []records.Subtopology) error {
	for _, s := range subs {
		for _, t := range s.RepartitionSources {
			p.Partitions[t.Name] = max(p.Partitions[t.Name], t.Partitions)
		}
	}
	for open := true; open; {
		progress := false
		open = false
		for _, s := range subs {
			for _, sink := range s.RepartitionSinks {
				if p.Partitions[sink] == 0 {
					n := p.widest(&s)
					p.Partitions[sink], progress, open = n, progress || n > 0, open || n == 0
				}
			}
		}
		if open && !progress {
			return Invalid("Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.")
		}
	}
	for _, n := range p.Partitions {
		if n == 0 {
			return Invalid("Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.")
		}
	}
	return nil
}

// copartition gives topics that are joined the same size. Source topics decide it, or else repartition topics with a size of their own.
func (p *Plan) copartition(s *records.Subtopology, group records.Copartition) error {
	sources, ok := pick(s.Sources, group.Sources)
	internal, okInternal := pick(s.RepartitionSources, group.RepartitionSources)
	if !ok || !okInternal {
		return Invalid("A copartition group of subtopology " + s.ID + " has an index without a topic.")
	}
	deciding, size := sources, int32(0)
	for _, t := range internal {
		if size = max(size, p.Partitions[t.Name]); t.Partitions > 0 && len(sources) == 0 {
			deciding = append(deciding, t.Name)
		}
	}
	if len(deciding) > 0 {
		size = p.Partitions[deciding[0]]
	}
	if slices.ContainsFunc(deciding, func(name string) bool { return p.Partitions[name] != size }) {
		slices.Sort(deciding)
		for i, name := range deciding {
			deciding[i] = fmt.Sprintf("%s=%d", name, p.Partitions[name])
		}
		p.wrongSize("Following topics do not have the same number of partitions: [{%s}]", strings.Join(deciding[:min(len(deciding), 100)], ", "))
		return nil
	}
	for _, t := range internal {
		if p.Partitions[t.Name] = size; t.Partitions > 0 && t.Partitions != size {
			p.wrongSize("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.", t.Partitions, t.Name, size)
		}
	}
	return nil
}

func pick[T any](from []T, indexes []int16) (picked []T, ok bool) {
	for _, i := range indexes {
		if i < 0 || int(i) >= len(from) {
			return nil, false
		}
		picked = append(picked, from[i])
	}
	return picked, true
}

func (p *Plan) wrongSize(format string, args ...any) {
	p.Problem, p.Tasks, p.Missing = &Status{IncorrectlyPartitioned, fmt.Sprintf(format, args...)}, nil, nil
}

// sizeTasks gives each subtopology a task, and each of its changelogs a partition, for each partition of its widest input.
func (p *Plan) sizeTasks(subs []records.Subtopology) error {
	p.Tasks = assign.Sizes{}
	total := int64(0)
	for _, s := range subs {
		n := p.widest(&s)
		switch total += int64(n); {
		case n == 0:
			return Invalid("No source topics found for subtopology " + s.ID)
		case p.Tasks[s.ID] != 0:
			return Invalid("The topology has subtopology " + s.ID + " twice.")
		case total > maxTasks:
			return Invalid(fmt.Sprintf("The topology has more than %d tasks. Split the application.", maxTasks))
		}
		p.Tasks[s.ID] = n
		for _, t := range s.Changelogs {
			p.Partitions[t.Name] = max(p.Partitions[t.Name], n)
		}
	}
	return nil
}

func (p *Plan) findMissing(subs []records.Subtopology, existing func(string) int32) {
	missing := map[string]bool{}
	for _, s := range subs {
		for _, t := range slices.Concat(s.RepartitionSources, s.Changelogs) {
			t.Partitions = p.Partitions[t.Name]
			switch n := existing(t.Name); {
			case n == t.Partitions || missing[t.Name]:
			case n == 0:
				p.Missing, missing[t.Name] = append(p.Missing, t), true
			default:
				p.wrongSize("Existing topic %s has different number of partitions: expected %d, found %d", t.Name, t.Partitions, n)
				return
			}
		}
	}
	if len(missing) > 0 {
		p.Problem = &Status{MissingInternalTopics, "Internal topics are missing: " + summary(slices.Collect(maps.Keys(missing)))}
	}
}

// summary names the first three topics.
func summary(names []string) string {
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > 3 {
		return fmt.Sprintf("%s and %d additional topics", strings.Join(names[:3], ", "), len(names)-3)
	}
	return strings.Join(names, ", ")
}
