package groups

import (
	"cmp"
	"strconv"
	"strings"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These status codes say whether the coordinator has a description of the group's topology
// (KIP-1331).
const (
	topologyNotStored = 1
	topologyFailed    = 2
	topologyAvailable = 3
)

// subtopology is a connected part of a topology. It is also the format of --output json.
type subtopology struct {
	ID     string         `json:"id"`
	Global bool           `json:"globalStore,omitempty"`
	Nodes  []topologyNode `json:"nodes"`
}

type topologyNode struct {
	Name         string   `json:"name"`
	Type         string   `json:"type"`
	SourceTopics []string `json:"sourceTopics,omitempty"`
	SinkTopic    string   `json:"sinkTopic,omitempty"` // empty if the application chooses the topic per record
	Stores       []string `json:"stores,omitempty"`
	Successors   []string `json:"successors,omitempty"`
	Predecessors []string `json:"predecessors,omitempty"`
}

func topologyOf(d *kmsg.StreamsGroupDescribeResponseGroupTopologyDescription) []subtopology {
	if d == nil {
		return nil
	}
	var parts []subtopology
	for _, s := range d.Subtopologies {
		parts = append(parts, subtopology{ID: s.SubtopologyID, Nodes: nodesOf(s.Nodes...)})
	}
	for _, s := range d.GlobalStores { // Global stores have no id in the protocol, so number them.
		parts = append(parts, subtopology{ID: strconv.Itoa(len(parts)), Global: true, Nodes: nodesOf(s.Source, s.Processor)})
	}
	return parts
}

// nodesOf converts topology nodes, and computes their predecessors, which the protocol omits.
func nodesOf(described ...kmsg.TopologyDescriptionNode) []topologyNode {
	predecessors := map[string][]string{}
	for _, n := range described {
		for _, next := range n.Successors {
			predecessors[next] = append(predecessors[next], n.Name)
		}
	}
	types := map[int8]string{1: "Source", 2: "Processor", 3: "Sink"}
	nodes := []topologyNode{}
	for _, n := range described {
		nodes = append(nodes, topologyNode{
			Name: n.Name, Type: cmp.Or(types[n.NodeType], "Unknown"),
			SourceTopics: sortedSet(n.SourceTopics), SinkTopic: orEmpty(n.SinkTopic),
			Stores: sortedSet(n.Stores), Successors: sortedSet(n.Successors), Predecessors: sortedSet(predecessors[n.Name]),
		})
	}
	return nodes
}

func topologyText(parts []subtopology) string {
	var text strings.Builder
	text.WriteString("Topologies:\n")
	for _, s := range parts {
		text.WriteString("   Sub-topology: " + tool.Cell(s.ID))
		if s.Global {
			text.WriteString(" for global store (will not generate tasks)")
		}
		text.WriteString("\n")
		for _, n := range s.Nodes {
			text.WriteString(n.text())
		}
		text.WriteString("\n")
	}
	return text.String()
}

func (n topologyNode) text() string {
	list := func(names ...string) string { return tool.Cell(strings.Join(names, ", ")) }
	head := "    " + n.Type + ": " + list(n.Name)
	to := "      --> " + cmp.Or(list(n.Successors...), "none") + "\n"
	from := "      <-- " + cmp.Or(list(n.Predecessors...), "none") + "\n"
	switch n.Type {
	case "Source":
		return head + " (topics: [" + list(n.SourceTopics...) + "])\n" + to
	case "Sink":
		return head + " (topic: " + cmp.Or(list(n.SinkTopic), "null") + ")\n" + from
	}
	return head + " (stores: [" + list(n.Stores...) + "])\n" + to + from
}

func (g streamsGroup) whyNoTopology() string {
	name := tool.Cell(g.Group)
	switch g.topologyStatus {
	case topologyNotStored:
		return "No topology description is stored for streams group '" + name + "'."
	case topologyFailed:
		return "The broker failed to fetch the topology description for streams group '" + name + "'. See the broker logs for details."
	}
	return "No topology description is available for streams group '" + name + "'. Its coordinator must support Kafka 4.4's protocol."
}
