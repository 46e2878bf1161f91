package plan

import (
	"math/rand/v2"
	"testing"

	"gregor/test/kit"
)

// drawUnevenCluster returns a cluster of three or four brokers with randomly placed replicas. Half
// of the time, the last broker is empty.
func drawUnevenCluster(random *rand.Rand) *Cluster {
	c := newCluster([][]string{{"", "", ""}, {"", "", "", ""}, {"a", "a", "b", "b"}}[random.IntN(3)]...)
	used := len(c.Brokers) - random.IntN(2)
	factor := 1 + random.IntN(len(c.Brokers)-1)
	smallest := []int64{1, 80}[random.IntN(2)]
	for _, name := range []string{"t", "u"} {
		topic := Topic{Name: name, MinISR: 1}
		for range 3 + random.IntN(3) {
			p := Partition{Bytes: (smallest + random.Int64N(101-smallest)) * mib}
			for _, b := range random.Perm(used)[:factor] {
				p.Replicas = append(p.Replicas, Replica{Broker: int32(b + 1), InSync: true})
			}
			p.Leader = p.Replicas[0].Broker
			topic.Partitions = append(topic.Partitions, p)
		}
		c.Topics = append(c.Topics, topic)
	}
	return c
}

// Plans for large clusters come from the local search alone, but the optimum can be computed only
// for small clusters. So this test runs the local search on small clusters, where it may copy at
// most 10% more bytes than the optimum. The limit applies to the total of all plans, because a
// single replica is a large part of one small plan.
func TestTheLocalSearchAloneCopiesLittleMoreThanAnExhaustiveSearch(t *testing.T) {
	var copied, needed int64
	var compared, dear, balanceable, missed int
	for seed := range uint64(kit.Size(40, 1000)) {
		c := drawUnevenCluster(rand.New(rand.NewPCG(seed, 6)))
		o := newOracle(c, len(c.Brokers))
		if !o.hasEqualShares() {
			continue
		}
		_, plan := mustSolve(t, c, Goal{Even: true}, func(m *model) { m.exactReplicas = 0 })
		reached := o.judge(placementOf(c.after(plan.Moves)))
		if !reached.keepsRacksAndCounts {
			t.Errorf("seed %d: the counts are uneven after %v in\n%v", seed, plan.Moves, c)
			continue
		}
		least, _ := o.cheapest(reached)
		copied += plan.Bytes
		needed += least
		compared++
		if plan.Bytes*10 > least*11 {
			dear++
		}
		balanced := verdict{keepsRacksAndCounts: true}
		_, canBalance := o.cheapest(balanced)
		if canBalance {
			balanceable++
			if reached != balanced {
				missed++
			}
		}
	}
	t.Logf("%d MiB are copied where %d suffice; %d of %d plans are more than a tenth dearer; %d of %d miss a balance that exists",
		copied/mib, needed/mib, dear, compared, missed, balanceable)
	if copied*10 > needed*11 || dear*5 > compared || missed*4 > balanceable {
		t.Error("want at most a tenth more bytes, a fifth of dearer plans, and a quarter of misses")
	}
}
