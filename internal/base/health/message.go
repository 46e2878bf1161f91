package health

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// problemsTag is a private tagged field of DescribeCluster. In a request it asks for the problems
// of the receiving node, and in a response it contains an Answer as JSON. This lets gregor doctor
// work without an HTTP listener. Apache Kafka ignores unknown tags.
const problemsTag = 26492

// Answer is a node's reply to a request for its problems.
type Answer struct {
	// Denied is set if the client lacks the permission DescribeConfigs on the cluster.
	Denied   bool    `json:"denied,omitempty"`
	Problems []Tally `json:"problems"`
	// Nodes replaces Problems in the reply to AskForNodes. The first element is the answering node.
	Nodes []Node `json:"nodes,omitempty"`
}

// Ask adds the tag that asks for the node's problems to a DescribeCluster request.
func Ask(request *kmsg.Tags) {
	request.Set(problemsTag, nil)
}

// IsAsked reports whether a DescribeCluster request asks for the node's health problems.
func IsAsked(request *kmsg.Tags) bool {
	return tagged.Has(request, problemsTag)
}

// AskForNodes is like Ask, but also asks for the problems of the other nodes that the receiving
// node knows about.
func AskForNodes(request *kmsg.Tags) {
	request.Set(problemsTag, []byte{forNodes})
}

// forNodes is the value that AskForNodes stores in problemsTag.
const forNodes = 1

// IsAskedForNodes reports whether a request was made by AskForNodes.
func IsAskedForNodes(request *kmsg.Tags) bool {
	value, _ := tagged.Value(request, problemsTag)
	return len(value) > 0 && value[0] == forNodes
}

// Put encodes the Answer into the tagged fields of a DescribeCluster response.
func (a Answer) Put(response *kmsg.Tags) {
	text, _ := json.Marshal(a) // Encoding strings and numbers cannot fail.
	response.Set(problemsTag, text)
}

// AnswerIn decodes the Answer in a DescribeCluster response. It returns nil if the response has
// none, as with Apache Kafka.
func AnswerIn(response *kmsg.Tags) (*Answer, error) {
	text, found := tagged.Value(response, problemsTag)
	if !found {
		return nil, nil
	}
	var a Answer
	if err := json.Unmarshal(text, &a); err != nil {
		return nil, fmt.Errorf("its list of problems cannot be read: %w", err)
	}
	return &a, nil
}
