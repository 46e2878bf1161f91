package plan

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/test/kit"
)

// placedCluster adds topics of random sizes to c, with the given total number of partitions. It
// assigns their replicas as the controller would.
func placedCluster(random *rand.Rand, c *Cluster, partitions, factor int, size func() int64) *Cluster {
	largest := []int{1, 3, 10, partitions / 2, partitions}[random.IntN(5)]
	dirCounts := map[Place]int{}
	for partitions > 0 {
		n := min(1+random.IntN(largest), partitions)
		c.withPlacedTopic(random, n, factor, size, dirCounts)
		partitions -= n
	}
	return c
}

func drawSizes(random *rand.Rand) func() int64 {
	return []func() int64{
		func() int64 { return 0 },
		sizesBetween(random, 2*kib, 20*kib),
		sizesBetween(random, 2*kib, 5*mib),
		sizesBetween(random, 900*mib, gib),
		sizesBetween(random, 100*mib, gib),
	}[random.IntN(5)]
}

func TestAFourthBrokerGetsSixtyOf240Replicas(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(5, 2000)) {
		random := rand.New(rand.NewPCG(seed, 1))
		c := placedCluster(random, withoutRacks(3), 80, 3, drawSizes(random)).withBroker("")
		for _, goal := range []Goal{{Even: true}, {Fill: []int32{4}}} {
			plan := mustMake(t, c, goal)
			replicas := column(plan.After, replicasIn)
			leaders := column(plan.After, leadersIn)
			if plan.Copies != 60 || spread(replicas) != 0 || spread(leaders) != 0 {
				t.Errorf("seed %d, %+v: %d copies give the replicas %v and the leaders %v", seed, goal, plan.Copies, replicas, leaders)
			}
			again := mustMake(t, c.after(plan.Moves), goal)
			if len(again.Moves) > 0 {
				t.Errorf("seed %d, %+v: the next plan has the moves %v", seed, goal, again.Moves)
			}
		}
	}
}

// These clusters are too large to find the optimal plan by exhaustive search. So the test compares
// the plan with a lower bound: any plan must copy at least as much data as the receiving disks
// gain. With racks or multiple disks, even the best plan may exceed that bound.
func TestANewBrokerCostsLittleMoreThanItsShare(t *testing.T) {
	shapes := []struct {
		racks        []string // the rack of each broker; the last broker is the new one
		factor, dirs int
	}{
		{make([]string, 4), 1, 1},
		{make([]string, 4), 2, 1},
		{make([]string, 4), 3, 2},
		{make([]string, 7), 3, 1},
		{[]string{"a", "a", "b", "b", "c", "c"}, 2, 1},
	}
	for seed := range uint64(kit.Size(10, 100)) {
		random := rand.New(rand.NewPCG(seed, 2))
		shape := shapes[seed%uint64(len(shapes))]
		brokers := len(shape.racks)
		c := newCluster(shape.racks[:brokers-1]...)
		for i := range c.Brokers {
			c.Brokers[i].Dirs = dirs(shape.dirs)
		}
		placedCluster(random, c, 60*brokers/shape.factor, shape.factor, drawSizes(random)).withBroker(shape.racks[brokers-1])
		c.Brokers[brokers-1].Dirs = dirs(shape.dirs)

		plan := mustMake(t, c, Goal{Even: true})
		leastBytes := int64(0)
		for i, before := range plan.Before {
			for j, dir := range before.Dirs {
				leastBytes += max(plan.After[i].Dirs[j].Bytes-dir.Bytes, 0)
			}
		}
		if plan.Bytes > leastBytes*115/100+mib {
			t.Errorf("seed %d: %d KiB are copied, and the disks gain only %d", seed, plan.Bytes/kib, leastBytes/kib)
		}
		if brokers == 4 && shape.dirs == 1 && plan.Copies > 63 {
			t.Errorf("seed %d: %d of 240 replicas are copied", seed, plan.Copies)
		}
		if spread(column(plan.After, replicasIn)) != 0 || spread(column(plan.After, leadersIn)) > 1 || len(plan.Notes) > 0 {
			t.Errorf("seed %d: the plan leaves %+v with the notes %q", seed, plan.After, plan.Notes)
		}
	}
}

// The test executes part of a balancing plan, and then plans again. The new plan may choose
// different moves, but must not copy much more than the rest of the old plan would have.
func TestAnyPartOfAPlanLeavesAboutTheRest(t *testing.T) {
	for seed := range uint64(kit.Size(4, 60)) {
		random := rand.New(rand.NewPCG(seed, 3))
		c := placedCluster(random, withoutRacks(3+random.IntN(3)), 80, 2+random.IntN(2), drawSizes(random)).withBroker("")
		plan := mustMake(t, c, Goal{Even: true})
		moves := slices.Clone(plan.Moves)
		random.Shuffle(len(moves), func(i, j int) { moves[i], moves[j] = moves[j], moves[i] })
		done := random.IntN(len(moves))
		restCopies := 0
		restBytes := int64(0)
		for _, move := range moves[done:] {
			n := len(newPlaces(move))
			restCopies += n
			restBytes += int64(n) * move.Bytes
		}
		again := mustMake(t, c.after(moves[:done]), Goal{Even: true})
		if again.Copies > restCopies+2 || again.Bytes > restBytes*11/10+mib {
			t.Errorf("seed %d: %d copies of %d KiB were left, and the new plan has %d of %d KiB",
				seed, restCopies, restBytes/kib, again.Copies, again.Bytes/kib)
		}
	}
}

// newPlaces returns the destinations of a move that do not hold the replica yet.
func newPlaces(move Move) []Place {
	return slices.DeleteFunc(slices.Clone(move.To), func(p Place) bool { return slices.Contains(move.From, p) })
}

func TestSmallChangesOfSizesCauseNoMoves(t *testing.T) {
	for seed := range uint64(kit.Size(4, 60)) {
		random := rand.New(rand.NewPCG(seed, 4))
		c := placedCluster(random, withoutRacks(3+random.IntN(3)), 60, 1+random.IntN(3), sizesBetween(random, mib, gib)).withBroker("")
		if seed%2 == 0 {
			c.Topics[0].Partitions[0].Bytes = 100 * gib
		}
		c = c.after(mustMake(t, c, Goal{Even: true}).Moves)
		for _, topic := range c.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				p.Bytes += random.Int64N(p.Bytes/100 + 4*kib)
			}
		}
		again := mustMake(t, c, Goal{Even: true})
		if len(again.Moves) > 0 {
			t.Errorf("seed %d: growth of 1 %% causes %d moves, from %v to %v MiB",
				seed, len(again.Moves), column(again.Before, mibIn), column(again.After, mibIn))
		}
	}
}

func TestANewTopicCausesNoCopiesInAnEmptyCluster(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(30, 1000)) {
		random := rand.New(rand.NewPCG(seed, 5))
		brokers := 3 + random.IntN(8)
		c := withoutRacks(brokers).withPlacedTopic(random, brokers*(1+random.IntN(5)),
			1+random.IntN(3), sizesBetween(random, 1, 9*kib), nil)
		plan := mustMake(t, c, Goal{Even: true})
		if len(plan.Moves) > 0 || len(plan.Notes) > 0 {
			t.Errorf("seed %d: got the moves %v and the notes %q", seed, plan.Moves, plan.Notes)
		}
	}
}
