package health

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// DoctorSoftware is the name that gregor doctor gives in ApiVersions. A node that waits at its start answers no other client.
const DoctorSoftware = "gregor-doctor"

// The roles of a Node. One that has both is a broker.
const (
	Broker     = "broker"
	Controller = "controller"
)

// Node has the problems of a node that the doctor may not be able to ask itself.
type Node struct {
	ID       int32   `json:"id"` // -1 if it has none yet
	Role     string  `json:"role"`
	Problems []Tally `json:"problems,omitempty"`
	Unknown  string  `json:"unknown,omitempty"` // why its problems are not known
	// SecondHand says that the node has told this some seconds ago to another one.
	SecondHand bool `json:"secondHand,omitempty"`
}

func (n Node) String() string {
	if n.ID < 0 {
		return "a " + n.Role + " without an id"
	}
	return fmt.Sprint(n.Role, " ", n.ID)
}

// EncodeNodes returns at most limit bytes. If it must, it leaves out examples, and then the last nodes.
func EncodeNodes(nodes []Node, limit int) []byte {
	for examples := MaxExamples; ; examples /= 2 {
		text, _ := json.Marshal(withExamples(nodes, examples)) // texts and numbers cannot fail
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

// DecodeNodes reads what EncodeNodes has written.
func DecodeNodes(text []byte) (nodes []Node, err error) {
	if err := json.Unmarshal(text, &nodes); err != nil {
		return nil, fmt.Errorf("its list of problems cannot be read: %w", err)
	}
	// An empty object has two bytes here, but is encoded again with all its fields. So what no node would send must not be kept.
	for _, n := range nodes {
		invalid := func(t Tally) bool { return t.Kind == "" || t.Count == 0 || len(t.Examples) > MaxExamples }
		if n.Role == "" || slices.ContainsFunc(n.Problems, invalid) {
			return nil, errors.New("its list of problems is invalid")
		}
	}
	return nodes, nil
}
