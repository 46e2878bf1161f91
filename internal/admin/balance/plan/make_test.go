package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// brokersOf formats the replicas of each partition. For example, "1 2b" means one replica in the
// first log directory of broker 1, and one in the second directory of broker 2.
func brokersOf(c *Cluster) []string {
	var partitions []string
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			var words []string
			for _, r := range p.Replicas {
				words = append(words, fmt.Sprint(r.Broker)+[]string{"", "b", "c"}[r.Dir])
			}
			partitions = append(partitions, strings.Join(words, " "))
		}
	}
	return partitions
}

func (c *Cluster) with(change func(c *Cluster)) *Cluster {
	change(c)
	return c
}

func down(id int) func(*Cluster) { return func(c *Cluster) { c.Brokers[id-1].Down = true } }
func cordoned(id int) func(*Cluster) {
	return func(c *Cluster) { c.Brokers[id-1].Dirs[0].Cordoned = true }
}
func twoDirs(id int) func(*Cluster) { return func(c *Cluster) { c.Brokers[id-1].Dirs = dirs(2) } }

// onOneFullMachine makes all log directories look as if they shared one file system that is 92%
// full.
func onOneFullMachine(c *Cluster) {
	for i, b := range c.Brokers {
		for j := range b.Dirs {
			b.Dirs[j].Total = 100 * gib
			b.Dirs[j].Free = 8*gib + int64(i)*mib
		}
	}
}

func TestEachGoalGivesTheExpectedPlanOrRefusal(t *testing.T) {
	even := Goal{Even: true}
	tests := []struct {
		name     string
		cluster  *Cluster
		goal     Goal
		copies   int
		replicas []int    // the expected replica count of each broker; nil: not checked
		result   []string // each partition's expected replicas; nil: not checked
		note     string
	}{
		{name: "a cluster without anything gets an empty plan", cluster: &Cluster{}, goal: even},
		{
			name:    "uneven leaders cost no copy",
			cluster: withoutRacks(2).withTopic("t", gib, times(4, "1 2")...), goal: even,
		},
		{
			name:    "a leadership is passed on through a third broker",
			cluster: withoutRacks(3).withTopic("t", 0, "1 2", "1 3?", "2 3"), goal: even,
			result: []string{"2 1", "1 3", "3 2"},
		},
		{
			name:    "a few KiB justify no copy",
			cluster: withoutRacks(2).withTopic("a", 300*kib, "1", "1").withTopic("b", 0, "2", "2"), goal: even,
		},
		{
			name:    "large partitions are exchanged for small ones",
			cluster: withoutRacks(2).withTopic("a", gib, "1", "1").withTopic("b", 0, "2", "2"), goal: even,
			copies: 2, replicas: []int{2, 2},
		},
		{
			name:    "one huge partition stays where it is",
			cluster: withoutRacks(3).withTopic("a", 100*gib, "1").withTopic("b", gib, times(20, "1", "2", "3")...), goal: even,
			note: "More partitions",
		},
		{
			name:    "topics are spread even if the brokers are even",
			cluster: withoutRacks(2).withTopic("a", mib, times(40, "1")...).withTopic("b", mib, times(40, "2")...), goal: even,
			copies: 40, replicas: []int{40, 40},
		},
		{
			name:    "the disks of a broker are evened out",
			cluster: withoutRacks(1).with(twoDirs(1)).withTopic("t", mib, times(50, "1")...), goal: even,
			copies: 25,
		},
		{
			name:    "partitions are spread over the racks",
			cluster: newCluster("a", "a", "b", "b").withTopic("t", mib, times(20, "1 2", "3 4")...), goal: even,
			copies: 40, replicas: []int{20, 20, 20, 20},
		},
		{
			name:    "racks come before counts",
			cluster: newCluster("a", "b", "c", "c").withTopic("t", gib, times(20, "1 2 3")...), goal: even,
			copies: 10, replicas: []int{20, 20, 10, 10}, note: "different numbers of brokers",
		},
		{
			name:    "no replica goes to a rack in which a broker that is down may be",
			cluster: newCluster("a", "b", "", "c").with(down(3)).withTopic("t", 0, times(2, "1 2 3?", "2 1 3?")...), goal: even,
			note: "down keeps its replicas and gets no more: broker 3",
		},
		{
			name:    "a cordoned broker keeps what it has and gets nothing",
			cluster: withoutRacks(4).with(cordoned(3)).with(cordoned(4)).withTopic("t", 0, times(6, "1", "3")...), goal: even,
			copies: 3, replicas: []int{3, 3, 6, 0}, note: "brokers 3 and 4",
		},
		{
			name:    "a nearly full disk is relieved to 80 %",
			cluster: withoutRacks(2).withTopic("t", gib, times(90, "1")...).withDisks(100 * gib), goal: Goal{Relieve: true},
			copies: 10,
		},
		{
			name:    "a disk below the mark is not relieved",
			cluster: withoutRacks(2).withTopic("t", gib, times(84, "1")...).withDisks(100 * gib), goal: Goal{Relieve: true},
		},
		{
			name:    "a small disk is filled to 80 % only",
			cluster: withoutRacks(2).withTopic("t", gib, times(60, "1")...).withDisks(100*gib, 10*gib), goal: even,
			copies: 8, note: "broker 2 is short of disk space",
		},
		{
			name:    "nothing is moved to relieve a file system that all share",
			cluster: withoutRacks(2).withTopic("t", mib, times(9, "1")...).with(onOneFullMachine), goal: Goal{Relieve: true},
			note: "more than 85 % full on brokers 1 and 2",
		},
		{
			name:    "brokers on one full file system are still balanced",
			cluster: withoutRacks(2).withTopic("t", mib, times(40, "1")...).with(onOneFullMachine), goal: even,
			copies: 20, note: "more than 85 % full",
		},
		{
			name:    "a dead broker is replaced on one full file system",
			cluster: withoutRacks(3).withTopic("t", mib, "1 2?").with(onOneFullMachine).with(down(2)), goal: Goal{Empty: []int32{2}},
			copies: 1, result: []string{"1 3"}, note: "full",
		},
		{
			name:    "emptying a broker moves nothing else",
			cluster: withoutRacks(4).withTopic("t", mib, times(6, "1", "1", "2")...), goal: Goal{Empty: []int32{2}},
			copies: 6, replicas: []int{12, 0, 3, 3},
		},
		{
			name:    "a successor takes the position of its predecessor",
			cluster: withoutRacks(4).withTopic("t", mib, "1 2", "1 2"),
			goal:    Goal{Empty: []int32{1, 2}, Successors: map[int32]int32{1: 4, 2: 3}},
			copies:  4, result: []string{"4 3", "4 3"},
		},
		{
			name:    "a rack is given up on request",
			cluster: newCluster("a", "b", "a").withTopic("t", mib, "1 2"), goal: Goal{Empty: []int32{2}, FewerRacks: true},
			copies: 1, note: "fewer racks than before for the partition t-0",
		},
		{
			name:    "a directory is emptied into another of its broker",
			cluster: withoutRacks(2).with(twoDirs(1)).withTopic("t", mib, "1", "1"), goal: Goal{EmptyDirs: []DirName{{1, "/a"}}},
			copies: 2, result: []string{"1b", "1b"},
		},
		{
			name: "an offline directory is emptied to other brokers",
			cluster: withoutRacks(3).with(twoDirs(1)).withTopic("t", mib, "2 1b?").
				with(func(c *Cluster) { c.Brokers[0].Dirs[1].Offline = true }),
			goal:   Goal{EmptyDirs: []DirName{{1, "/b"}}},
			copies: 1, result: []string{"2 3"},
		},
		{
			name:    "filling a broker leaves the others as uneven as they are",
			cluster: withoutRacks(3).withTopic("t", mib, times(30, "1")...), goal: Goal{Fill: []int32{3}},
			copies: 10, replicas: []int{20, 0, 10},
		},
		{
			name:    "a higher factor goes to other racks, for the named topic only",
			cluster: newCluster("a", "a", "b").withTopic("t", mib, "1").withTopic("u", mib, "3"),
			goal:    Goal{ReplicationFactor: 2, Topics: []string{"t"}},
			copies:  1, result: []string{"1 3", "3"},
		},
		{
			name:    "a lower factor copies nothing and leaves the brokers even",
			cluster: withoutRacks(3).withTopic("t", mib, times(30, "1 2 3")...), goal: Goal{ReplicationFactor: 2},
			replicas: []int{20, 20, 20},
		},
		{
			name:    "a lower factor drops what is out of sync, and keeps racks",
			cluster: newCluster("a", "a", "b", "b").withTopic("t", mib, "1 2? 3", "1 2 3?"), goal: Goal{ReplicationFactor: 2},
			copies: 1, replicas: []int{1, 1, 1, 1},
		},
		{
			name:    "a lower factor keeps no replica that is out of sync for the sake of evenness",
			cluster: withoutRacks(3).withTopic("t", 0, times(6, "1 2 3?")...), goal: Goal{ReplicationFactor: 2},
			replicas: []int{6, 6, 0},
		},
		{
			name:    "a disk that is nearly full is not relieved at the cost of a rack",
			cluster: newCluster("a", "b", "b").withTopic("t", gib, times(9, "1 2")...).withDisks(10*gib, 100*gib),
			goal:    Goal{Relieve: true}, note: "full on broker 1",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := mustMake(t, test.cluster, test.goal)
			result := brokersOf(test.cluster.after(plan.Moves))
			if plan.Copies != test.copies {
				t.Errorf("got %d copies, want %d: %q", plan.Copies, test.copies, result)
			}
			replicas := column(plan.After, replicasIn)
			if test.replicas != nil && !slices.Equal(replicas, test.replicas) {
				t.Errorf("got %v replicas, want %v", replicas, test.replicas)
			}
			if test.result != nil && !slices.Equal(result, test.result) {
				t.Errorf("got %q, want %q", result, test.result)
			}
			notes := strings.Join(plan.Notes, "\n")
			if !strings.Contains(notes, test.note) || test.note == "" && notes != "" {
				t.Errorf("got the notes %q, want %q", notes, test.note)
			}
		})
	}
}

func TestRefusalsNameTheCauseAndAnExample(t *testing.T) {
	three := func() *Cluster { return withoutRacks(3).withTopic("t", gib, "1 2 3") }
	leave3 := Goal{Empty: []int32{3}}
	mustRefuse(t, three(), leave3, "t-0 needs 3 brokers", "--replication-factor 2 --topic t")
	mustRefuse(t, three().withBroker("").with(down(4)), leave3, "Down: broker 4")
	mustRefuse(t, three().withBroker("").with(cordoned(4)), leave3, "Cordoned: broker 4")
	mustRefuse(t, three().withBroker("").withDisks(9*gib, 9*gib, 9*gib, gib), leave3, "disk space", "t-0 (1.0 GiB)", "broker 4")
	mustRefuse(t, newCluster("a", "a", "b").withTopic("t", 0, "1 3"), leave3, "t-0 is in 2 racks", `rack "b"`)
	mustRefuse(t, withoutRacks(3).with(down(3)).withTopic("t", 0, "3?"), leave3, "t-0 has no leader", "gregor recover")
	mustRefuse(t, three(), Goal{ReplicationFactor: 4}, "the cluster has 3")
	mustRefuse(t, three(), Goal{ReplicationFactor: -1}, "not -1")
	mustRefuse(t, three().with(func(c *Cluster) { c.Topics[0].MinISR = 2 }), Goal{ReplicationFactor: 1}, "min.insync.replicas=2")
	mustRefuse(t, three(), Goal{Even: true, Topics: []string{"u"}}, `"u" does not exist`)
	mustRefuse(t, three(), Goal{EmptyDirs: []DirName{{1, "/x"}}}, `no log directory "/x". It has /a`)
	mustRefuse(t, three(), Goal{EmptyDirs: []DirName{{9, "/a"}}}, "no broker 9")
}

func TestReplicasOfADeadBrokerAreReplacedFirst(t *testing.T) {
	c := withoutRacks(4).with(down(4)).withTopic("a", 0, times(9, "1")...).withTopic("b", 0, "2 4?")
	plan := mustMake(t, c, Goal{Even: true, Empty: []int32{4}})
	if plan.Moves[0].Topic != "b" {
		t.Errorf("the first move is %+v", plan.Moves[0])
	}
}
