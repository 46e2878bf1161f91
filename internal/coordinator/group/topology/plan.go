package topology

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/javahash"
	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// These limit the size of a topology, so that a small request cannot consume much memory or time.
const (
	MaxTasks         = 100_000
	maxSubtopologies = 2_000
)

// Plan contains the task counts and the internal topics that a topology needs, given the topics
// that exist. It is immutable.
type Plan struct {
	Problem    *Status                 // why tasks cannot be assigned, or nil
	Tasks      assign.Sizes            // number of tasks of each subtopology; nil if it cannot be determined
	TaskCount  int32                   // total number of tasks
	Partitions map[string]int32        // partition count of each internal topic
	Missing    []records.InternalTopic // internal topics that must be created
}

// Resolve computes the plan of a topology. existing returns the number of partitions of a topic, or
// 0 if it does not exist.
//
// Partition counts follow Kafka's rules, so that an application can move between Kafka and gregor
// with its internal topics. Earlier releases of gregor chose other counts for some topics, and
// accepted some topologies that Kafka refuses. Those applications must keep running. So if Kafka's
// rules find a wrong count and the earlier rules find none, Resolve uses the earlier rules.
func Resolve(subs []records.Subtopology, existing func(topic string) int32) (*Plan, error) {
	if len(subs) > maxSubtopologies {
		return nil, Invalid(fmt.Sprintf("The topology has more than %d subtopologies. Split the application.", maxSubtopologies))
	}
	plan, err := resolve(subs, existing, kafkaRules)
	if err != nil || !plan.hasWrongSize() {
		return plan, err
	}
	earlier, err := resolve(subs, existing, earlierRules)
	if err != nil || earlier.hasWrongSize() {
		return plan, nil
	}
	return earlier, nil
}

func (p *Plan) hasWrongSize() bool {
	return p.Problem != nil && p.Problem.Code == IncorrectlyPartitioned
}

// rules selects the algorithm by which a planner computes partition counts.
type rules int8

const (
	// kafkaRules compute partition counts as Apache Kafka does. They visit the subtopologies in the
	// order of a Java HashMap of their ids. They first compute the counts of the repartition
	// topics. Later steps use a topic's actual count if the topic already exists.
	kafkaRules rules = iota
	// earlierRules are the rules of earlier gregor releases. They visit the subtopologies in the
	// order of the request, and ignore existing internal topics until all partition counts are
	// computed.
	earlierRules
)

// planner holds the working state while a Plan is computed.
type planner struct {
	Plan
	rules    rules
	subs     []records.Subtopology // in the order in which they are visited
	existing func(topic string) int32

	isRepartition map[string]bool
	isFixed       map[string]bool // repartition topics whose partition count the topology specifies
	fixedSizes    map[int32]bool  // the distinct partition counts of the topics in isFixed
}

func resolve(subs []records.Subtopology, existing func(topic string) int32, r rules) (*Plan, error) {
	p := &planner{Plan: Plan{Partitions: map[string]int32{}}, rules: r, subs: subs, existing: existing}
	if r == kafkaRules {
		p.subs = slices.Clone(subs)
		javahash.Sort(p.subs, func(s records.Subtopology) string { return s.ID })
	}
	for _, step := range []func() error{p.checkSources, p.sizeRepartitions, p.copartitionAll, p.sizeTasks, p.findMissing} {
		if err := step(); err != nil {
			return nil, err
		}
		if p.Problem != nil {
			break
		}
	}
	plan := p.Plan // a copy, so that the plan does not keep the planner and its metadata in memory
	return &plan, nil
}

func (p *planner) checkSources() error {
	var missing []string
	for _, s := range p.subs {
		for _, name := range s.Sources {
			if p.existing(name) == 0 {
				missing = append(missing, name)
			}
		}
	}
	if missing != nil {
		p.Problem = &Status{MissingSourceTopics, "Source topics " + summary(missing) + " are missing."}
	}
	return nil
}

// size returns the partition count to assume for an input topic. It must be called after
// sizeRepartitions.
func (p *planner) size(topic string) int32 {
	if p.rules == earlierRules && p.isRepartition[topic] {
		return p.Partitions[topic]
	}
	if n := p.existing(topic); n > 0 {
		return n
	}
	return p.Partitions[topic]
}

func (p *planner) wrongSize(format string, args ...any) {
	p.Problem = &Status{IncorrectlyPartitioned, fmt.Sprintf(format, args...)}
	p.Tasks = nil
	p.TaskCount = 0
	p.Missing = nil
}

// sizeTasks gives each subtopology as many tasks as its largest input topic has partitions. Its
// changelogs get the same number of partitions.
func (p *planner) sizeTasks() error {
	p.Tasks = assign.Sizes{}
	for _, s := range p.subs {
		widest := int32(0)
		for _, name := range Inputs(&s) {
			widest = max(widest, p.size(name))
		}
		switch {
		case widest == 0:
			return Invalid("No source topics found for subtopology " + s.ID)
		case p.Tasks[s.ID] != 0:
			return Invalid("The topology has subtopology " + s.ID + " twice.")
		case widest > MaxTasks-p.TaskCount:
			return Invalid(fmt.Sprintf("The topology has more than %d tasks. Split the application.", MaxTasks))
		}
		p.Tasks[s.ID] = widest
		p.TaskCount += widest
		for _, t := range s.Changelogs {
			// Several subtopologies may share a changelog topic. With kafkaRules, the last of them
			// determines its partition count, as in Apache Kafka. Otherwise the largest count is
			// used, so that the topics that earlier gregor releases have created still fit.
			if p.rules == kafkaRules || widest > p.Partitions[t.Name] {
				p.Partitions[t.Name] = widest
			}
		}
	}
	return nil
}

// findMissing lists the internal topics that must be created, and checks the partition counts of
// the existing internal topics.
func (p *planner) findMissing() error {
	missing := map[string]bool{}
	for _, s := range p.subs {
		for _, t := range slices.Concat(s.RepartitionSources, s.Changelogs) {
			if t.Partitions <= 0 {
				t.Partitions = p.Partitions[t.Name]
			}
			switch n := p.existing(t.Name); {
			case n == t.Partitions || missing[t.Name]:
			case n == 0:
				p.Missing = append(p.Missing, t)
				missing[t.Name] = true
			default:
				p.wrongSize("Existing topic %s has different number of partitions: expected %d, found %d", t.Name, t.Partitions, n)
				return nil
			}
		}
	}
	if len(missing) > 0 {
		p.Problem = &Status{MissingInternalTopics, "Internal topics are missing: " + summary(slices.Collect(maps.Keys(missing)))}
	}
	return nil
}
