package migrate

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
)

// program is the Kafka implementation that a node runs.
type program string

const (
	gregor program = "gregor"
	apache program = "Apache Kafka"
	tooOld program = "an old release"
)

// cluster is the state of a cluster at one moment.
type cluster struct {
	id         string
	nodes      []*member // sorted by id
	partitions []partition
	leader     int32 // the active controller
	features   map[string]int16
}

// member is a node of the cluster.
type member struct {
	ID         int32   `json:"id"`
	Address    string  `json:"address"`
	Program    program `json:"program"` // empty if the node does not answer
	Registered bool    `json:"broker"`
	Voter      bool    `json:"controller"`

	// controllerAddress is the address of the controller listener. It is set only for voters.
	controllerAddress string
	// serves is set if the node is a registered broker that is not fenced.
	serves bool
	// behind is set if the node is a voter that lags behind the active controller.
	behind bool
	// probeErr is the reason why the node does not answer, or nil.
	probeErr error
}

func (m *member) String() string { return fmt.Sprintf("node %d (%s)", m.ID, m.Address) }

type partition struct {
	ident.TopicPartition
	replicas, isr []int32
	moving        bool
	adding        []int32
	removing      []int32
}

// target returns the replicas that the partition will have when its current reassignment, if any,
// completes.
func (p partition) target() []int32 {
	return slices.DeleteFunc(slices.Clone(p.replicas), func(id int32) bool { return slices.Contains(p.removing, id) })
}

// node returns the node with the given id. For an unknown id it returns a placeholder without
// roles.
func (c *cluster) node(id int32) *member {
	for _, m := range c.nodes {
		if m.ID == id {
			return m
		}
	}
	return &member{ID: id}
}

// replicasOn counts the replicas of a broker.
func (c *cluster) replicasOn(id int32) (n int) {
	for _, p := range c.partitions {
		if slices.Contains(p.replicas, id) {
			n++
		}
	}
	return n
}

// onlyOn counts the partitions that have a replica on broker id, and no in-sync replica on any
// other broker.
func (c *cluster) onlyOn(id int32) (n int) {
	for _, p := range c.partitions {
		if slices.Contains(p.replicas, id) && !slices.ContainsFunc(p.isr, func(other int32) bool { return other != id }) {
			n++
		}
	}
	return n
}

// needs reports whether the cluster depends on m: that is, whether m is a voter, is an unfenced
// broker, or has replicas.
func (c *cluster) needs(m *member) bool { return m.Voter || m.serves || c.replicasOn(m.ID) > 0 }

// unhealthy returns what to wait for before any node may be stopped, for example "all replicas to
// be in sync in ...". It returns "" if the cluster is healthy.
func (c *cluster) unhealthy() string {
	for _, m := range c.nodes {
		switch {
		case !c.needs(m):
		case m.Program == "":
			return m.String() + " to start"
		case m.behind:
			return m.String() + " to catch up with the active controller"
		case !m.serves && c.replicasOn(m.ID) > 0:
			return m.String() + " to serve as a broker"
		}
	}
	var behind []string
	for _, p := range c.partitions {
		if len(p.isr) < len(p.replicas) {
			behind = append(behind, p.String())
		}
	}
	if len(behind) > 0 {
		return "all replicas to be in sync in " + some(behind)
	}
	return ""
}

// some abbreviates a non-empty list as "a and 2 more".
func some(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
}
