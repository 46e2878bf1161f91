package migrate

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
)

// example returns an Apache Kafka cluster. Nodes 1 to 3 are both brokers and controllers, node 4 is
// only a broker, and node 1 is the active controller.
func example() *cluster {
	c := &cluster{id: "c", leader: 1, features: map[string]int16{"metadata.version": 33}}
	for id := int32(1); id <= 4; id++ {
		c.nodes = append(c.nodes, &member{ID: id, Address: "h", Program: apache, Registered: true, serves: true, Voter: id < 4})
	}
	for i, replicas := range [][]int32{{1, 2}, {2, 1}, {1, 4}} {
		c.partitions = append(c.partitions, partition{
			TopicPartition: ident.TopicPartition{Topic: "a", Partition: int32(i)}, replicas: replicas, isr: replicas,
		})
	}
	return c
}

func (m *member) stop() { m.Program, m.serves, m.behind = "", false, m.Voter }

func TestStepsFollowFromTheClusterState(t *testing.T) {
	forth, replacing := goal{to: gregor}, goal{to: gregor, replace: []replacement{{4, 14}}}
	for name, c := range map[string]struct {
		goal          goal
		change        func(*cluster)
		steps, before string
	}{
		"the active controller is last": {forth, func(*cluster) {}, "switch 4, switch 2, switch 3, switch 1", ""},
		"back":                          {goal{to: apache}, func(c *cluster) { c.node(2).Program = gregor }, "switch 2", ""},
		"a stopped node is first":       {forth, func(c *cluster) { c.node(3).stop() }, "switch 3, switch 4, switch 2, switch 1", ""},
		"a replica is behind": {forth, func(c *cluster) {
			c.partitions[1].isr = []int32{2}
		}, "switch 4,", "all replicas to be in sync in a-1"},
		"a voter is behind": {forth, func(c *cluster) {
			c.node(3).behind = true
		}, "switch 4,", "node 3 (h) to catch up with the active controller"},
		"a broker is fenced": {forth, func(c *cluster) {
			c.node(2).serves = false
		}, "switch 4,", "node 2 (h) to serve as a broker"},
		"a broker that nobody needs": {forth, func(c *cluster) {
			c.node(4).stop()
			c.partitions = c.partitions[:2]
		}, "switch 2, switch 3, switch 1", ""},
		"a new broker": {
			replacing, func(*cluster) {}, "join 14, move 4, leave 4, unregister 4, switch 2, switch 3, switch 1", "",
		},
		"for a stopped one": {replacing, func(c *cluster) { c.node(4).stop() }, "join 14, move 4, unregister 4, switch 2,", ""},
	} {
		t.Run(name, func(t *testing.T) {
			state := example()
			c.change(state)
			steps := c.goal.steps(state)
			var names []string
			for _, s := range steps {
				names = append(names, fmt.Sprint(s.Action, " ", s.Node))
			}
			if got := strings.Join(names, ", "); got != c.steps && !(strings.HasSuffix(c.steps, ",") && strings.HasPrefix(got, c.steps)) {
				t.Fatalf("steps %s, want %s", got, c.steps)
			}
			if got := steps[0].before(state); got != c.before {
				t.Errorf("it waits for %q, want %q", got, c.before)
			}
			if c.goal.awaits(steps[0], state) == "" {
				t.Error("the first step counts as done")
			}
		})
	}
}

func TestMovesToBrokersThatLeaveAreFound(t *testing.T) {
	c := example()
	p := &c.partitions[0]
	p.moving = true
	p.replicas = []int32{4, 2, 1}
	p.adding = []int32{4}
	p.removing = []int32{1}
	if (goal{replace: []replacement{{1, 4}}}).hasMovesToTurnBack(c) {
		t.Error("a move from broker 1 to its successor is to be turned back")
	}
	if !(goal{replace: []replacement{{4, 1}}}).hasMovesToTurnBack(c) {
		t.Error("a move to broker 4, which leaves, is to go on")
	}
	back := goal{replace: []replacement{{4, 1}}}
	expectStuck := func(why string, want int) {
		t.Helper()
		if got := back.stuckMoves(c); len(got) != want {
			t.Errorf("%s: the moves of %v are cancelled, want %d", why, got, want)
		}
	}
	expectStuck("broker 4 runs", 0)
	c.node(4).stop()
	expectStuck("broker 4 is down", 1)
	p.replicas = []int32{4, 3, 2, 1}
	p.adding = []int32{4, 3}
	p.isr = []int32{3, 2}
	expectStuck("a new replica is in sync in place of an old one", 0)
}

func TestBrokerWithNewPartitionsIsNotToStop(t *testing.T) {
	c, g := example(), goal{to: gregor, replace: []replacement{{4, 3}}}
	if got := g.awaits(step{Action: stop, Node: 4}, c); got != "" || g.steps(c)[0].Action != move {
		t.Errorf("with a replica on the broker the tool waits for %q and goes on with %v, want a move", got, g.steps(c)[0])
	}
	c.node(4).stop()
	c.partitions[2].isr = []int32{4}
	if got, want := g.awaits(step{Action: move, Node: 4}, c), "broker 4 to start again"; !strings.Contains(got, want) {
		t.Errorf("with the only copy on a stopped broker it waits for %q, want %q", got, want)
	}
}
