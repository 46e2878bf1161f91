package plan

import (
	"cmp"
	"math"
	"slices"
)

// The rules of a balanced cluster, the most important first. The package's comment explains them.
const (
	ruleRacks = iota
	ruleSpace
	ruleCount
	ruleBytes
	ruleDiskCount
	ruleDiskBytes
	ruleTopics
	rules // rules is the number of rules.
)

const (
	// copyOverhead is added to the bytes of each copy, so that an empty partition is not moved
	// without a reason.
	copyOverhead = 4 << 10
	// maxPricePerByte limits the cost of balancing. At most this many bytes are copied to reduce
	// the imbalance of a broker or disk by one byte.
	maxPricePerByte = 10
)

// score measures how far a model is from being balanced, or how a replica move changes that
// distance. Lower is better.
type score struct {
	broken [rules]float64 // how badly each rule is broken
	price  float64        // price is the bytes to copy, plus a small penalty for uneven topics.
	copies int
	// extraBytes is the total number of bytes by which brokers and disks are outside their
	// acceptable size ranges.
	extraBytes float64
}

func (s *score) add(other *score) {
	for rule := range s.broken {
		s.broken[rule] += other.broken[rule]
	}
	s.price += other.price
	s.copies += other.copies
	s.extraBytes += other.extraBytes
}

// compare orders scores by the most important balancing rule in which they differ. The cost of
// copying breaks ties.
func (s *score) compare(other *score) int {
	return cmp.Or(slices.Compare(s.broken[:], other.broken[:]), cmp.Compare(s.price, other.price))
}

// decidingRule returns the most important balancing rule that a move affects. If the move affects
// no rule, it returns the number of rules.
func (s *score) decidingRule() int {
	for rule, change := range s.broken {
		if change != 0 {
			return rule
		}
	}
	return rules
}

// isGain reports whether a move with this score change makes the model more balanced.
func (s *score) isGain() bool {
	rule := s.decidingRule()
	return rule < rules && s.broken[rule] < 0
}

// gauge is a quantity to balance, such as a broker's replica count or size. The share field is its
// ideal value, and [low, high] is its acceptable range, also called the band.
type gauge struct {
	value     float64
	start     float64 // the value when this iteration of the search began
	share     float64
	low, high float64
}

// outside returns how far the value would be above its acceptable range (positive) or below it
// (negative) after adding change.
func (g *gauge) outside(change float64) float64 {
	value := g.value + change
	switch {
	case value > g.high:
		return value - g.high
	case value < g.low:
		return value - g.low
	}
	return 0
}

// penalty returns the squared distance from the acceptable range after adding change. Squaring
// makes two small distances better than one large distance, so the search evens out the load even
// if the ranges cannot be reached.
func (g *gauge) penalty(change float64) float64 {
	distance := g.outside(change)
	// The conversion prevents a fused multiply-add, which would make plans differ between
	// processors.
	return float64(distance * distance)
}

func (g *gauge) penaltyChange(change float64) float64 { return g.penalty(change) - g.penalty(0) }

func (g *gauge) distanceChange(change float64) float64 {
	return math.Abs(g.outside(change)) - math.Abs(g.outside(0))
}

func (g *gauge) surplus() float64 { return g.value - g.share }

// gainedMuch reports whether this iteration of the search has brought the size of a broker or disk
// significantly closer to its acceptable range. The threshold, byteMargin, exceeds the usual
// fluctuation of sizes.
func (g *gauge) gainedMuch() bool { return g.distanceChange(g.start-g.value) >= byteMargin(g.share) }

// isNearEnough reports whether a broker or disk stores nearly the right number of bytes. One of
// these must hold:
//   - Its size is within the acceptable range.
//   - Its size is close to the ideal, and has improved significantly in this iteration of the
//     search for a plan.
func (g *gauge) isNearEnough() bool {
	return g.outside(0) == 0 || g.gainedMuch() && math.Abs(g.surplus()) <= 1.6*byteMargin(g.share)
}

// imbalance returns how far the current placement of replicas is from each balancing rule, such as
// rack diversity or equal replica counts.
func (m *model) imbalance() score {
	var s score
	if len(m.racks) > 1 {
		for p := range m.partitions {
			s.broken[ruleRacks] += float64(m.pairsInRacks(int32(p)))
		}
	}
	for _, f := range m.fileSystems {
		s.broken[ruleSpace] += f.excess(0)
	}
	for _, b := range m.open {
		s.broken[ruleCount] += b.count.penalty(0)
		s.broken[ruleBytes] += b.bytes.penalty(0)
	}
	for _, d := range m.openDisks {
		s.broken[ruleDiskCount] += d.count.penalty(0)
		s.broken[ruleDiskBytes] += d.bytes.penalty(0)
	}
	for t := range m.topics {
		s.broken[ruleTopics] += m.topicPenalty(&m.topics[t])
	}
	return s
}

// choice is the best candidate move found so far, with its score.
type choice struct {
	step  step
	score score
	found bool
}

func (c *choice) consider(other choice) {
	if other.found && (!c.found || other.score.compare(&c.score) < 0) {
		*c = other
	}
}
