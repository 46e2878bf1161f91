package plan

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// largeCase is a benchmark scenario: a large cluster with replication factor 3, and a change to
// that cluster for which moves must be planned.
type largeCase struct {
	name            string
	racks           int
	topicPartitions int     // partitions per topic with 1,000 brokers; scaled for other sizes
	smallest        float64 // size of the smallest partitions; the largest have 1 GiB
	change          func(c *Cluster) Goal
}

func addBrokers(perThousand int) func(c *Cluster) Goal {
	return func(c *Cluster) Goal {
		for i := range max(len(c.Brokers)*perThousand/1000, 1) {
			c.withBroker(c.Brokers[i].Rack)
		}
		return Goal{Even: true}
	}
}

func largeCases() []largeCase {
	return []largeCase{
		{"one new broker", 0, 1000, 500 * mib, addBrokers(1)},
		{"a tenth more brokers", 0, 10_000, 500 * mib, addBrokers(100)},
		{"one broker leaves", 3, 1000, 500 * mib, func(*Cluster) Goal { return Goal{Empty: []int32{7}} }},
		{"racks and small topics", 3, 20, 500 * mib, addBrokers(99)},
		{"skewed sizes", 0, 1000, kib, func(c *Cluster) Goal {
			for _, t := range c.Topics {
				for i, p := range t.Partitions {
					if int(p.Replicas[0].Broker) <= len(c.Brokers)/10 {
						t.Partitions[i].Bytes *= 5
					}
				}
			}
			return Goal{Even: true}
		}},
		{"uneven leaders", 0, 1000, 500 * mib, func(c *Cluster) Goal {
			for _, t := range c.Topics {
				for _, p := range t.Partitions {
					slices.SortFunc(p.Replicas, func(a, b Replica) int { return int(a.Broker%3 - b.Broker%3) })
				}
			}
			return Goal{Even: true}
		}},
		{"one more replica", 3, 1000, 500 * mib, func(*Cluster) Goal { return Goal{ReplicationFactor: 4} }},
	}
}

func (l largeCase) build(brokers, partitions int) (*Cluster, Goal) {
	random := rand.New(rand.NewPCG(1, 1))
	c := withoutRacks(brokers)
	for i := range c.Brokers {
		if l.racks > 0 {
			c.Brokers[i].Rack = fmt.Sprint("rack", i%l.racks)
		}
	}
	n := max(l.topicPartitions*brokers/1000, 1)
	for range partitions / n {
		c.withPlacedTopic(random, n, 3, sizesBetween(random, l.smallest, gib), nil)
	}
	goal := l.change(c)
	return c.withDisks(10_000 * gib), goal
}

// BenchmarkMake plans for 1,000 brokers and a million partitions. Each case should need less than
// ten seconds and 2 GB.
func BenchmarkMake(b *testing.B) {
	for _, l := range largeCases() {
		b.Run(l.name, func(b *testing.B) {
			c, goal := l.build(1000, 1_000_000)
			b.ReportAllocs()
			var plan *Plan
			for b.Loop() {
				plan = mustMake(b, c, goal)
			}
			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(memory.Sys)/1e6, "MB-of-process")
			b.ReportMetric(float64(plan.Copies), "copies")
			b.ReportMetric(float64(replicasGained(plan)), "replicas-gained")
			for _, note := range plan.Notes {
				b.Log(note)
			}
		})
	}
}

// replicasGained returns the number of replicas that brokers gain.
func replicasGained(plan *Plan) int {
	n := 0
	for i, before := range plan.Before {
		n += max(plan.After[i].Replicas-before.Replicas, 0)
	}
	return n
}

func TestALargeClusterGetsEvenWithinItsMemory(t *testing.T) {
	brokers := kit.Size(30, 1000)
	partitions := kit.Size(1200, 1_000_000)
	for _, l := range largeCases() {
		c, goal := l.build(brokers, partitions)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		plan := mustMake(t, c, goal)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > uint64(1500*partitions) {
			t.Errorf("%s: %d bytes were allocated for each partition", l.name, allocated/uint64(partitions))
		}
		firstRack := plan.After[:0:0]
		for i, b := range c.Brokers {
			if b.Rack == c.Brokers[1].Rack {
				firstRack = append(firstRack, plan.After[i])
			}
		}
		if goal.Even && spread(column(firstRack, replicasIn)) > 1 {
			t.Errorf("%s: the brokers of a rack have %v replicas", l.name, column(firstRack, replicasIn))
		}
	}
}

// inARing returns a cluster in which each partition has its replicas on three consecutive brokers,
// wrapping around. Only the brokers with id <= used get replicas.
func inARing(brokers, used, partitions int) *Cluster {
	c := withoutRacks(brokers)
	for i := range partitions {
		c.withTopic(fmt.Sprintf("t%06d", i), gib, fmt.Sprint(i%used+1, (i+1)%used+1, (i+2)%used+1))
	}
	return c
}

// The planner has a limited budget of search steps. If it examined every broker for each replica
// move, it would run out long before a large cluster is balanced.
func TestTheWorkForACopyDoesNotGrowWithTheBrokers(t *testing.T) {
	newRacks := inARing(600, 600, 600)
	for i := range newRacks.Brokers {
		newRacks.Brokers[i].Rack = fmt.Sprint(i / 200)
	}
	fullDisks := inARing(600, 100, 600).withDisks(20 * gib)
	for name, c := range map[string]*Cluster{"new racks": newRacks, "full disks": fullDisks} {
		m, err := newModel(c, Goal{Even: true})
		if err != nil {
			t.Fatal(err)
		}
		m.setShares()
		m.spreadOverRacks()
		m.relieveDisks()
		copies := 0
		for p := range m.partitions {
			copies += m.copiesOf(int32(p))
		}
		if copies < 200 || m.work > 100*copies {
			t.Errorf("%s: %d steps were considered for %d copies", name, m.work, copies)
		}
	}
}

func TestASearchThatIsCutShortSaysOnlyThat(t *testing.T) {
	_, plan := mustSolve(t, inARing(6, 3, 60), Goal{Even: true}, func(m *model) { m.workLimit = 500 })
	if plan.Copies == 0 || len(plan.Notes) != 1 || !strings.Contains(plan.Notes[0], "Balance it again") {
		t.Errorf("got %d copies and the notes %q", plan.Copies, plan.Notes)
	}
}
