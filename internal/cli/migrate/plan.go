package migrate

import (
	"cmp"
	"fmt"
	"slices"
)

// goal describes the migration that the user has requested.
type goal struct {
	to       program
	replace  []replacement
	parallel int // the maximum number of concurrent partition moves
}

// replacement pairs a leaving broker with the new broker that takes over its partitions.
type replacement struct{ old, new int32 }

func (g goal) leaves(id int32) bool {
	return slices.ContainsFunc(g.replace, func(r replacement) bool { return r.old == id })
}

type action string

const (
	join       action = "join"       // the user starts a new broker
	move       action = "move"       // this tool moves the partitions of a broker away
	stop       action = "leave"      // the user stops a replaced broker
	unregister action = "unregister" // this tool unregisters a replaced broker
	// In a change step, the user switches a node between Apache Kafka and gregor.
	change action = "switch"
)

// step is one step of a migration.
type step struct {
	Action action `json:"action"`
	Node   int32  `json:"node"`
	Text   string `json:"text"`
}

// steps returns the remaining steps of the migration, in order.
func (g goal) steps(c *cluster) (list []step) {
	add := func(a action, m *member, format string, args ...any) {
		list = append(list, step{a, m.ID, fmt.Sprintf(format, args...)})
	}
	for _, r := range g.replace {
		switch m := c.node(r.new); {
		case m.serves:
		case m.Voter:
			add(join, m, "Stop %s, and start %s there with process.roles=broker,controller and the listeners of a broker.", m, g.to)
		case g.to == apache:
			add(join, m, "Start Apache Kafka as broker %d, with process.roles=broker. Format new directories with cluster id %s.",
				m.ID, c.id)
		default:
			add(join, m, "Start gregor as broker %d, with process.roles=broker and otherwise the settings of broker %d.", m.ID, r.old)
		}
	}
	for _, r := range g.replace {
		if n := c.replicasOn(r.old); n > 0 {
			add(move, c.node(r.old), "The replicas of broker %d (%d) move to broker %d.", r.old, n, r.new)
		}
	}
	for _, r := range g.replace {
		m := c.node(r.old)
		if m.serves && m.Voter {
			add(stop, m, "Stop %s, and start %s there with process.roles=controller and only the controller's listener.", m, g.to)
		} else if m.serves {
			add(stop, m, "Stop %s.", m)
		}
		if m.Registered {
			add(unregister, m, "Broker %d is removed from the cluster.", m.ID)
		}
	}
	// Switch the unreachable nodes first, then the brokers, then the voters. The active controller
	// comes last, so that only one election is needed.
	rank := func(m *member) int {
		return slices.Index([]bool{m.Program == "", !m.Voter, m.ID != c.leader, true}, true)
	}
	for _, m := range slices.SortedStableFunc(slices.Values(c.nodes), func(a, b *member) int { return cmp.Compare(rank(a), rank(b)) }) {
		planned := slices.ContainsFunc(list, func(s step) bool { return s.Node == m.ID && (s.Action == join || s.Action == stop) })
		switch {
		case m.Program == g.to || planned || !c.needs(m) || g.leaves(m.ID) && !m.Voter:
		case m.Program == "":
			add(change, m, "Start %s on %s, which does not answer.", g.to, m)
		default:
			add(change, m, "Stop %s on %s, and start %s there with the same properties file.", m.Program, m, g.to)
		}
	}
	return list
}

// before describes the condition that delays the start of s, or returns "" if s may begin. A step
// may stop a node only while all other nodes are healthy.
func (s step) before(c *cluster) string {
	if m := c.node(s.Node); s.Action == move || s.Action == unregister || !m.serves && m.Program == "" {
		return ""
	}
	return c.unhealthy()
}

// hasNewReplicas reports whether the broker that s should stop has been assigned new replicas. In
// that case the step is abandoned, and the replicas are moved first.
func (s step) hasNewReplicas(c *cluster) bool {
	return s.Action == stop && c.node(s.Node).serves && c.replicasOn(s.Node) > 0
}

// awaits describes the condition that a running step waits for. It returns "" if the step is done.
func (g goal) awaits(s step, c *cluster) string {
	switch m, n := c.node(s.Node), c.replicasOn(s.Node); {
	case s.hasNewReplicas(c):
		return ""
	case s.Action == move && !m.serves && c.onlyOn(m.ID) > 0:
		return fmt.Sprintf("broker %d to start again: it has the only replica in sync of %d partitions", m.ID, c.onlyOn(m.ID))
	case s.Action == move && n > 0:
		return fmt.Sprintf("the replicas of broker %d to move: %d left", m.ID, n)
	case s.Action == unregister && m.Registered && !m.serves && n == 0:
		return fmt.Sprintf("broker %d to be removed", m.ID)
	case s.Action == join && !m.serves:
		return fmt.Sprintf("broker %d to start", m.ID)
	case s.Action == stop && m.serves:
		return fmt.Sprintf("broker %d to stop", m.ID)
	case (s.Action == change || s.Action == stop && m.Voter) && m.Program != g.to:
		return fmt.Sprintf("%s to answer on node %d", g.to, m.ID)
	}
	return ""
}
