package plan

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// oracle finds the best replica placement for a small cluster by brute force. It implements the
// rules in the package documentation, and shares no code with the planner.
//
// It assumes one log directory per broker, and racks of equal size if there are racks. So every
// broker should get the same share of the load.
type oracle struct {
	cluster *Cluster
	brokers int // the number of brokers that stay in the cluster; they have the lowest indexes
	sizes   []int64
	topics  []int
	start   []uint // for each partition, a bit for each broker that has it

	byteBands  [][2]float64
	topicBands [][2]int
}

// verdict rates a replica placement against the balancer's rules.
type verdict struct {
	keepsRacksAndCounts bool
	// bytes is the sum, over all brokers, of the squared number of bytes by which a broker is above
	// or below its target range.
	bytes float64
	// topics is the same sum of squares for each broker's replica count of each topic.
	topics int
}

func (v verdict) isNoWorseThan(other verdict) bool {
	return v.keepsRacksAndCounts && v.bytes <= other.bytes && v.topics <= other.topics
}

func placementOf(c *Cluster) []uint {
	var sets []uint
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			set := uint(0)
			for _, r := range p.Replicas {
				set |= 1 << (r.Broker - 1)
			}
			sets = append(sets, set)
		}
	}
	return sets
}

func newOracle(c *Cluster, brokers int) *oracle {
	o := &oracle{cluster: c, brokers: brokers, start: placementOf(c)}
	total := 0.0
	for i, t := range c.Topics {
		for _, p := range t.Partitions {
			o.sizes = append(o.sizes, p.Bytes)
			o.topics = append(o.topics, i)
			total += float64(p.Bytes) * float64(len(p.Replicas))
		}
	}
	share := math.Round(total / float64(brokers))
	margin := math.Round(max(share/20, 512*kib))
	for _, load := range Loads(c)[:brokers] {
		band := [2]float64{share - margin, share + margin}
		if has := float64(load.Bytes); math.Abs(has-share) <= 2*margin {
			band = [2]float64{min(band[0], has), max(band[1], has)}
		}
		o.byteBands = append(o.byteBands, band)
	}
	for i, t := range c.Topics {
		factor := len(t.Partitions[0].Replicas)
		low := factor * len(t.Partitions) / brokers
		high := (factor*len(t.Partitions) + brokers - 1) / brokers
		wide := [2]int{min(low-1, low/factor*factor), max(high+1, (high+factor-1)/factor*factor)}
		o.topicBands = append(o.topicBands, wide)
		if o.topicPenalty(o.start, i) > 0 {
			o.topicBands[i] = [2]int{low, high}
		}
	}
	return o
}

// hasEqualShares reports whether all brokers can have the same target size. They cannot if a single
// partition is larger than the average number of bytes per broker.
func (o *oracle) hasEqualShares() bool {
	total := int64(0)
	for p, size := range o.sizes {
		total += size * int64(bits.OnesCount(o.start[p]))
	}
	return slices.Max(o.sizes)*int64(o.brokers) <= total
}

func (o *oracle) topicPenalty(sets []uint, topic int) int {
	sum := 0
	for b := range o.brokers {
		n := 0
		for p, set := range sets {
			if o.topics[p] == topic {
				n += int(set >> b & 1)
			}
		}
		distance := max(o.topicBands[topic][0]-n, n-o.topicBands[topic][1], 0)
		sum += distance * distance
	}
	return sum
}

func (o *oracle) isSpread(set uint) bool {
	inRack := map[string]int{}
	for b, broker := range o.cluster.Brokers[:o.brokers] {
		inRack[broker.Rack] += int(set >> b & 1)
	}
	var counts []int
	for _, n := range inRack {
		counts = append(counts, n)
	}
	return set < 1<<o.brokers && spread(counts) <= 1
}

// judge rates a replica placement. The placement must already spread the replicas of each partition
// across the racks.
func (o *oracle) judge(sets []uint) verdict {
	var v verdict
	fewest := math.MaxInt
	most := 0
	for b := range o.brokers {
		count := 0
		bytes := 0.0
		for p, set := range sets {
			if set>>b&1 == 1 {
				count++
				bytes += float64(o.sizes[p])
			}
		}
		fewest = min(fewest, count)
		most = max(most, count)
		distance := max(o.byteBands[b][0]-bytes, bytes-o.byteBands[b][1], 0)
		v.bytes += distance * distance
	}
	v.keepsRacksAndCounts = most-fewest <= 1
	if v.keepsRacksAndCounts {
		for t := range o.topicBands {
			v.topics += o.topicPenalty(sets, t)
		}
	}
	return v
}

// cheapest returns the fewest bytes that must be copied to reach a placement with the given rating
// or better. It returns false if there is no such placement.
func (o *oracle) cheapest(wanted verdict) (int64, bool) {
	var spreadSets []uint
	for set := range uint(1) << o.brokers {
		if o.isSpread(set) {
			spreadSets = append(spreadSets, set)
		}
	}
	best := int64(math.MaxInt64)
	sets := make([]uint, len(o.start))
	replicas := 0
	for _, set := range o.start {
		replicas += bits.OnesCount(set)
	}
	hasTooMany := func(placed []uint) bool {
		for b := range o.brokers {
			n := 0
			for _, set := range placed {
				n += int(set >> b & 1)
			}
			if (n-1)*o.brokers >= replicas {
				return true
			}
		}
		return false
	}
	var place func(p int, bytes int64)
	place = func(p int, bytes int64) {
		switch {
		case bytes >= best || hasTooMany(sets[:p]):
		case p == len(sets):
			if o.judge(sets).isNoWorseThan(wanted) {
				best = bytes
			}
		default:
			for _, set := range spreadSets {
				if bits.OnesCount(set) == bits.OnesCount(o.start[p]) {
					sets[p] = set
					place(p+1, bytes+o.sizes[p]*int64(bits.OnesCount(set&^o.start[p])))
				}
			}
		}
	}
	place(0, 0)
	return best, best != math.MaxInt64
}

// drawSmallCluster returns a cluster with randomly placed replicas, and a goal. Sometimes the goal
// includes emptying the last broker.
func drawSmallCluster(t *rapid.T) (*Cluster, Goal) {
	racks := rapid.SampledFrom([][]string{{"", ""}, {"", "", ""}, {"", "", "", ""}, {"a", "a", "b", "b"}, {"a", "b", "c"}}).Draw(t, "racks")
	c := newCluster(racks...)
	goal := Goal{Even: true}
	var ids []int32
	for _, b := range c.Brokers {
		ids = append(ids, b.ID)
	}
	switch rapid.SampledFrom([]string{"no change", "new broker", "broker leaves"}).Draw(t, "change") {
	case "new broker":
		ids = ids[:len(ids)-1]
	case "broker leaves":
		c.withBroker(racks[0])
		goal.Empty = []int32{int32(len(c.Brokers))}
		ids = append(ids, goal.Empty[0])
	}
	sizes := rapid.SampledFrom([]*rapid.Generator[int64]{rapid.Int64Range(80, 120), rapid.Int64Range(1, 100)}).Draw(t, "sizes")
	for left := rapid.IntRange(2, 7).Draw(t, "partitions"); left > 0; {
		topic := Topic{Name: fmt.Sprint("t", len(c.Topics)), MinISR: 1}
		factor := rapid.IntRange(1, min(len(ids), len(racks), 3)).Draw(t, "factor")
		for range rapid.IntRange(1, left).Draw(t, "partitions of the topic") {
			p := Partition{Bytes: sizes.Draw(t, "MiB") * mib}
			for _, id := range rapid.Permutation(ids).Draw(t, "brokers")[:factor] {
				p.Replicas = append(p.Replicas, Replica{Broker: id, InSync: true})
			}
			p.Leader = p.Replicas[0].Broker
			topic.Partitions = append(topic.Partitions, p)
			left--
		}
		c.Topics = append(c.Topics, topic)
	}
	return c, goal
}

// The test compares the bytes that a plan copies with the optimum from an exhaustive search.
//   - If some placement satisfies all balancing rules, the plan must satisfy them too. The optimum
//     is the cheapest such placement.
//   - Otherwise, the optimum is the cheapest placement that is at least as balanced as the plan's.
func TestCopiesAtMostATenthMoreThanAnExhaustiveSearch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c, goal := drawSmallCluster(t)
		o := newOracle(c, len(c.Brokers)-len(goal.Empty))
		plan := mustMake(t, c, goal)
		result := placementOf(c.after(plan.Moves))
		reached := o.judge(result)
		if !reached.keepsRacksAndCounts || slices.ContainsFunc(result, func(set uint) bool { return !o.isSpread(set) }) {
			t.Fatalf("racks or counts are uneven after %v in\n%v", plan.Moves, c)
		}
		if !o.hasEqualShares() {
			return
		}
		balanced := verdict{keepsRacksAndCounts: true}
		least, canBalance := o.cheapest(balanced)
		if canBalance && reached != balanced {
			t.Fatalf("the plan %v reaches %+v, though all rules can be kept in\n%v", plan.Moves, reached, c)
		}
		if !canBalance {
			least, _ = o.cheapest(reached)
		}
		if plan.Bytes*10 > least*11 {
			t.Fatalf("the plan %v copies %d MiB, and %d suffice (%v) in\n%v", plan.Moves, plan.Bytes/mib, least/mib, canBalance, c)
		}
	})
}

func TestNoOrderOfTheReplicasHasMoreEvenLeaders(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c, goal := drawSmallCluster(t)
		plan := mustMake(t, c, goal)
		sets := placementOf(c.after(plan.Moves))
		leaders := make([]int, len(c.Brokers))
		var best func(p int) int
		best = func(p int) int {
			if p == len(sets) {
				return sumOfSquares(leaders)
			}
			least := math.MaxInt
			for b := range leaders {
				if sets[p]>>b&1 == 1 {
					leaders[b]++
					least = min(least, best(p+1))
					leaders[b]--
				}
			}
			return least
		}
		got := column(plan.After, leadersIn)
		if sumOfSquares(got) != best(0) {
			t.Fatalf("the leaders %v could be more even after %v in\n%v", got, plan.Moves, c)
		}
	})
}

func sumOfSquares(numbers []int) int {
	sum := 0
	for _, n := range numbers {
		sum += n * n
	}
	return sum
}
