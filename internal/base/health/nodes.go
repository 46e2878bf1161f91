package health

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// DoctorSoftware is the client software name that gregor doctor sends in ApiVersions. A node that
// is waiting for its cluster during startup answers only clients with this name.
const DoctorSoftware = "gregor-doctor"

// The values of Node.Role. A node that is both broker and controller counts as a broker.
const (
	Broker     = "broker"
	Controller = "controller"
)

// Node contains the health problems of one node. Nodes pass on each other's problems, because
// gregor doctor may not be able to reach every node.
type Node struct {
	ID       int32   `json:"id"` // ID is -1 if the node has no id yet.
	Role     string  `json:"role"`
	Problems []Tally `json:"problems,omitempty"`
	// Unknown, if set, explains why the node's problems could not be obtained.
	Unknown string `json:"unknown,omitempty"`
	// SecondHand means that the node was not asked just now: it reported these problems to another
	// node some seconds ago.
	SecondHand bool `json:"secondHand,omitempty"`
}

func (n Node) String() string {
	if n.ID < 0 {
		return "a " + n.Role + " without an id"
	}
	return fmt.Sprint(n.Role, " ", n.ID)
}

// EncodeNodes encodes nodes as JSON of at most limit bytes. To fit the limit, it first drops
// example problems (Tally.Examples), and then nodes from the end of the list.
func EncodeNodes(nodes []Node, limit int) []byte {
	for examples := MaxExamples; ; examples /= 2 {
		text, _ := json.Marshal(withExamples(nodes, examples)) // Encoding strings and numbers cannot fail.
		if len(text) <= limit || len(nodes) == 0 {
			return text
		}
		if examples == 0 {
			nodes = nodes[:len(nodes)/2]
		}
	}
}

func withExamples(nodes []Node, most int) []Node {
	nodes = slices.Clone(nodes)
	for i := range nodes {
		tallies := slices.Clone(nodes[i].Problems)
		for j, t := range tallies {
			tallies[j].Examples = t.Examples[:min(len(t.Examples), most)]
		}
		nodes[i].Problems = tallies
	}
	return nodes
}

// DecodeNodes decodes and validates the output of EncodeNodes.
func DecodeNodes(text []byte) (nodes []Node, err error) {
	if err := json.Unmarshal(text, &nodes); err != nil {
		return nil, fmt.Errorf("its list of problems cannot be read: %w", err)
	}
	// Reject entries that no real node sends, such as {}. They would be forwarded with all their
	// fields spelled out, so a small input could become a large response.
	for _, n := range nodes {
		invalid := func(t Tally) bool { return t.Kind == "" || t.Count == 0 || len(t.Examples) > MaxExamples }
		if n.Role == "" || slices.ContainsFunc(n.Problems, invalid) {
			return nil, errors.New("its list of problems is invalid")
		}
	}
	return nodes, nil
}
