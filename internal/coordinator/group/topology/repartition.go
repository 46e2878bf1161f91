package topology

import (
	"slices"

	"gregor/internal/coordinator/records"
)

// sizeRepartitions computes the partition count of each repartition topic that has no fixed count.
// The topic gets as many partitions as the largest input topic of the subtopology that writes it.
//
// Kafka visits the subtopologies in repeated passes. It sizes a subtopology's output topics as soon
// as one input has a known count, even if another input later turns out to be larger. So the order
// of the visits affects the result. sizeRepartitions keeps Kafka's order, but skips the visits that
// have no effect.
func (p *planner) sizeRepartitions() error {
	p.isRepartition = map[string]bool{}
	p.isFixed = map[string]bool{}
	readers := map[string][]int{}
	for i, s := range p.subs {
		for _, t := range s.RepartitionSources {
			readers[t.Name] = append(readers[t.Name], i)
			p.isRepartition[t.Name] = true
			if t.Partitions > 0 {
				p.isFixed[t.Name] = true
				p.Partitions[t.Name] = t.Partitions
			}
		}
	}
	n := len(p.subs)
	// visits is the sorted queue of subtopologies to process. Like Kafka, this function makes
	// several passes over them. The entry for subtopology i in pass k is k*n + i.
	var visits []int
	hasVisit := make([]bool, n)
	for i := range p.subs {
		if p.widestKnownInput(&p.subs[i]) > 0 {
			visits = append(visits, i)
			hasVisit[i] = true
		}
	}
	for len(visits) > 0 {
		now := visits[0]
		visits = visits[1:]
		for _, sink := range p.sizeSinks(&p.subs[now%n]) {
			for _, reader := range readers[sink] {
				if hasVisit[reader] {
					continue
				}
				next := now + (reader-now%n+n)%n
				at, _ := slices.BinarySearch(visits, next)
				visits = slices.Insert(visits, at, next)
				hasVisit[reader] = true
			}
		}
	}
	return p.checkRepartitions()
}

func (p *planner) widestKnownInput(s *records.Subtopology) int32 {
	widest := int32(0)
	for _, name := range s.Sources {
		widest = max(widest, p.existing(name))
	}
	for _, t := range s.RepartitionSources {
		widest = max(widest, p.Partitions[t.Name])
	}
	return widest
}

// sizeSinks sets the partition count of the repartition topics that s writes to, unless they
// already have a count. It returns the names of the topics that it has set.
func (p *planner) sizeSinks(s *records.Subtopology) (sized []string) {
	widest := p.widestKnownInput(s)
	for _, sink := range s.RepartitionSinks {
		if p.Partitions[sink] == 0 {
			p.Partitions[sink] = widest
			sized = append(sized, sink)
		}
	}
	return sized
}

func (p *planner) checkRepartitions() error {
	for _, s := range p.subs {
		for _, sink := range s.RepartitionSinks {
			if p.Partitions[sink] == 0 {
				return Invalid(
					"Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.")
			}
		}
	}
	for name := range p.isRepartition {
		if p.Partitions[name] == 0 {
			return Invalid(
				"Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.")
		}
	}
	return nil
}
