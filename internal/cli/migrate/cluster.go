package migrate

import (
	"fmt"
	"slices"

	"gregor/internal/protocol/ident"
)

// program is what a node runs.
type program string

const (
	gregor program = "gregor"
	apache program = "Apache Kafka"
	tooOld program = "an old release"
)

// cluster is the state of a cluster at one moment.
type cluster struct {
	id         string
	nodes      []*member // by id
	partitions []partition
	leader     int32 // the active controller
	features   map[string]int16
}

// member is a node of the cluster.
type member struct {
	ID         int32   `json:"id"`
	Address    string  `json:"address"`
	Program    program `json:"program"` // "": it does not answer
	Registered bool    `json:"broker"`
	Voter      bool    `json:"controller"`

	controllerAddress string // of a voter
	serves            bool   // as a broker that is not fenced
	behind            bool   // a voter that does not follow the active controller
	silent            error  // why it does not answer
}

func (m *member) String() string { return fmt.Sprintf("node %d (%s)", m.ID, m.Address) }

type partition struct {
	ident.TopicPartition
	replicas, isr []int32
	moving        bool
	adding        []int32
	removing      []int32
}

// target returns the replicas after a running move.
func (p partition) target() []int32 {
	return slices.DeleteFunc(slices.Clone(p.replicas), func(id int32) bool { return slices.Contains(p.removing, id) })
}

// node returns a node; one without a role if the cluster does not have it.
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

// onlyOn counts the partitions of a broker of which no other broker has a replica in sync.
func (c *cluster) onlyOn(id int32) (n int) {
	for _, p := range c.partitions {
		if slices.Contains(p.replicas, id) && !slices.ContainsFunc(p.isr, func(other int32) bool { return other != id }) {
			n++
		}
	}
	return n
}

// needs reports whether a node has work. A stopped broker without replicas has none.
func (c *cluster) needs(m *member) bool { return m.Voter || m.serves || c.replicasOn(m.ID) > 0 }

// unhealthy says what must happen before a node may stop; "" if nothing.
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

// some names the first of many.
func some(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s and %d more", names[0], len(names)-1)
}
