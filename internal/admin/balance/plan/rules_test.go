package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// The tests in this file judge a plan as an operator would: they examine the cluster after the
// moves. They do not use the planner's internal model.

// skews returns several distributions of partition sizes. Each is a function that takes a topic's
// index and returns the size of one of its partitions, in bytes.
func skews(random *rand.Rand, topics int) []func(topic int) int64 {
	largest := random.IntN(topics)
	anyOrder := sizesBetween(random, kib, gib)
	ofTopic := make([]int64, topics)
	for i := range ofTopic {
		ofTopic[i] = anyOrder()
	}
	return []func(int) int64{
		func(int) int64 { return 0 },
		func(int) int64 { return 10 * mib },
		func(int) int64 { return random.Int64N(20 * mib) },
		func(topic int) int64 { return int64(oneIf(topic == largest)) * (50*mib + random.Int64N(5*mib)) },
		func(topic int) int64 { return ofTopic[topic] + random.Int64N(ofTopic[topic]/10) },
		func(int) int64 { return anyOrder() },
	}
}

// usersCluster fills a cluster with 80 partitions, placed as a controller would place them. In half
// of the calls, one topic has 50 of them, like __consumer_offsets. The skew argument selects the
// distribution of their sizes.
func usersCluster(random *rand.Rand, c *Cluster, factor, skew int) *Cluster {
	empty := func() int64 { return 0 }
	internal := 50 * random.IntN(2)
	if internal > 0 {
		c.withPlacedTopic(random, internal, factor, empty, map[Place]int{})
	}
	placedCluster(random, c, 80-internal, factor, empty)
	all := skews(random, len(c.Topics))
	for i, topic := range c.Topics {
		for p := range topic.Partitions {
			topic.Partitions[p].Bytes = all[skew%len(all)](i)
		}
	}
	return c
}

func (c *Cluster) withDirs(n int) *Cluster {
	for i := range c.Brokers {
		c.Brokers[i].Dirs = dirs(n)
	}
	return c
}

// brokenRules lists the ways in which a cluster is unbalanced. It assumes a healthy cluster with
// racks of equal size. An uneven spread of bytes, or of one topic's replicas, is tolerated if the
// plan's notes mention it.
func brokenRules(c *Cluster, notes []string) []string {
	var broken []string
	replicas := make([]int, len(c.Brokers))
	leaders := make([]int, len(c.Brokers))
	bytes := make([]int, len(c.Brokers))
	inDirs := make([][]int, len(c.Brokers))
	racks := map[string]bool{}
	for i, b := range c.Brokers {
		inDirs[i] = make([]int, len(b.Dirs))
		racks[b.Rack] = true
	}
	isNoted := func(words string) bool { return strings.Contains(strings.Join(notes, " "), words) }
	total := 0
	for _, topic := range c.Topics {
		ofTopic := make([]int, len(c.Brokers))
		for i, p := range topic.Partitions {
			leaders[p.Replicas[0].Broker-1]++
			inRacks := map[string]bool{}
			for _, r := range p.Replicas {
				replicas[r.Broker-1]++
				ofTopic[r.Broker-1]++
				inDirs[r.Broker-1][r.Dir]++
				bytes[r.Broker-1] += int(p.Bytes)
				total += int(p.Bytes)
				inRacks[c.Brokers[r.Broker-1].Rack] = true
			}
			if len(inRacks) < min(len(racks), len(p.Replicas)) {
				broken = append(broken, fmt.Sprintf("%s-%d is in %d racks", topic.Name, i, len(inRacks)))
			}
		}
		if spread(ofTopic) > 2*len(topic.Partitions[0].Replicas)+1 && !isNoted("spread these topics") {
			broken = append(broken, fmt.Sprintf("the brokers have %v of %s", ofTopic, topic.Name))
		}
	}
	if spread(replicas) > 1 || spread(leaders) > 1 {
		broken = append(broken, fmt.Sprintf("the replicas are %v and the leaders %v", replicas, leaders))
	}
	if spread(bytes) > max(total/len(bytes)/4, 2*mib) && !isNoted("too different in size") {
		broken = append(broken, fmt.Sprintf("the bytes are %v", bytes))
	}
	if slices.ContainsFunc(inDirs, func(counts []int) bool { return spread(counts) > 2 }) {
		broken = append(broken, fmt.Sprintf("the directories have %v replicas", inDirs))
	}
	return broken
}

func TestAClusterAsControllersPlaceItEndsEvenAndStaysSo(t *testing.T) {
	layouts := [][]string{make([]string, 3), make([]string, 4), make([]string, 7), {"a", "b", "c", "a", "b", "c"}, {"a", "b", "a", "b"}}
	for seed := range uint64(kit.Size(10, 300)) {
		random := rand.New(rand.NewPCG(seed, 7))
		racks := layouts[seed%uint64(len(layouts))]
		c := newCluster(racks[:len(racks)-random.IntN(2)]...).withDirs(1 + random.IntN(2))
		usersCluster(random, c, 1+random.IntN(min(len(c.Brokers), 3)), int(seed))
		if len(c.Brokers) < len(racks) {
			c.withBroker(racks[len(racks)-1])
		}
		plan := mustMake(t, c, Goal{Even: true})
		after := c.after(plan.Moves)
		for _, rule := range brokenRules(after, plan.Notes) {
			t.Errorf("seed %d: %s", seed, rule)
		}
		again := mustMake(t, after, Goal{Even: true})
		if len(again.Moves) > 0 {
			t.Errorf("seed %d: the next plan has the moves %v", seed, again.Moves)
		}
	}
}

func TestAFourthBrokerGetsSixtyReplicasHoweverSkewedTheSizesAre(t *testing.T) {
	for seed := range uint64(kit.Size(6, 600)) {
		c := usersCluster(rand.New(rand.NewPCG(seed, 8)), withoutRacks(3), 3, int(seed)).withBroker("")
		plan := mustMake(t, c, Goal{Even: true})
		broken := brokenRules(c.after(plan.Moves), plan.Notes)
		if plan.Copies > 63 || len(broken) > 0 {
			t.Errorf("seed %d: %d copies leave %q", seed, plan.Copies, broken)
		}
	}
}

// A fourth broker joins a cluster with two log directories per broker. If partition sizes differ by
// orders of magnitude, some replicas must also move between the directories of an old broker. The
// plan must add only a few such moves.
func TestAFourthBrokerWithTwoDirectoriesCostsFewCopiesMore(t *testing.T) {
	plans := kit.Size(6, 100)
	copies := 0
	for seed := range uint64(plans) {
		c := usersCluster(rand.New(rand.NewPCG(seed, 9)), withoutRacks(3).withDirs(2), 3, 4+int(seed%2))
		c = c.after(mustMake(t, c, Goal{Even: true}).Moves).withBroker("").withDirs(2)
		copies += mustMake(t, c, Goal{Even: true}).Copies
	}
	if copies > 63*plans {
		t.Errorf("%d plans make %d copies, want at most 63 for each on average", plans, copies)
	}
}

func TestUnevenLeadersOfAnEvenClusterCostNoCopy(t *testing.T) {
	for seed := range uint64(kit.Size(4, 100)) {
		c := usersCluster(rand.New(rand.NewPCG(seed, 10)), withoutRacks(3+int(seed%4)), 3, int(seed))
		c = c.after(mustMake(t, c, Goal{Even: true}).Moves)
		for _, topic := range c.Topics {
			for _, p := range topic.Partitions {
				slices.SortFunc(p.Replicas, func(a, b Replica) int { return int(a.Broker - b.Broker) })
			}
		}
		plan := mustMake(t, c, Goal{Even: true})
		broken := brokenRules(c.after(plan.Moves), plan.Notes)
		if plan.Copies > 0 || len(broken) > 0 {
			t.Errorf("seed %d: %d copies leave %q", seed, plan.Copies, broken)
		}
	}
}

// While partitions are small, writing a few MiB really unbalances the cluster, so moves are
// expected. As the partitions grow, the same writes must stop causing moves.
func TestSteadyWritesStopCausingMoves(t *testing.T) {
	for seed := range uint64(kit.Size(2, 30)) {
		random := rand.New(rand.NewPCG(seed, 11))
		c := usersCluster(random, withoutRacks(4).withDirs(1+int(seed%2)), 3, 0)
		late := 0
		for round := range 60 {
			for range 5 {
				partitions := c.Topics[random.IntN(len(c.Topics))].Partitions
				partitions[random.IntN(len(partitions))].Bytes += mib
			}
			plan := mustMake(t, c, Goal{Even: true})
			c = c.after(plan.Moves)
			if round >= 40 && len(plan.Moves) > 0 {
				late++
			}
		}
		if late > 2 {
			t.Errorf("seed %d: %d of the last 20 plans have moves", seed, late)
		}
	}
}

func TestNewDisksWithAFewReplicasAreNotTakenForOneFileSystem(t *testing.T) {
	c := withoutRacks(6).withTopic("old", gib, times(60, "1 2 3")...).withTopic("new", kib, "4 5 6").withDisks(100 * gib)
	for i := range c.Brokers {
		c.Brokers[i].Dirs[0].Free -= 5 * gib // blocks that the file system reserves for root
	}
	plan := mustMake(t, c, Goal{Empty: []int32{1, 2, 3}})
	if plan.Copies != 180 {
		t.Errorf("got %d copies, want 180", plan.Copies)
	}
}

// Six large partitions cannot be spread evenly over four brokers: the best result is 2, 2, 1 and 1.
// Moving small partitions cannot make up for that, so the small topics must stay evenly spread.
func TestTinyTopicsStaySpreadWhenBytesCannotBeEven(t *testing.T) {
	c := withoutRacks(4).withTopic("large", gib, times(2, "1", "2", "3")...)
	c.withTopic("small", 900*kib, times(20, "1", "2", "3")...).withTopic("empty", 0, times(20, "1", "2", "3")...)
	plan := mustMake(t, c, Goal{Even: true})
	small := &Cluster{Brokers: c.Brokers, Topics: c.after(plan.Moves).Topics[1:2]}
	counts := column(Loads(small), replicasIn)
	if plan.Copies > 33 || spread(counts) > 4 {
		t.Errorf("%d copies leave the brokers with %v of the small topic", plan.Copies, counts)
	}
}
