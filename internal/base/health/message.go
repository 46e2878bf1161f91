package health

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/tagged"
)

// problemsTag is a private tagged field of DescribeCluster. In a request it asks for the problems of the node that answers, and in
// a response it has an Answer as JSON. So gregor doctor needs no HTTP listener. Apache Kafka ignores unknown tags.
const problemsTag = 26492

// Answer is what a node says about its problems.
type Answer struct {
	Denied   bool    `json:"denied,omitempty"` // the client lacks DescribeConfigs on the cluster
	Problems []Tally `json:"problems"`
	Nodes    []Node  `json:"nodes,omitempty"` // in place of Problems after AskForNodes; the first is the one that answers
}

// Ask makes a request ask for the problems.
func Ask(request *kmsg.Tags) {
	request.Set(problemsTag, nil)
}

// IsAsked reports whether a request asks for the problems.
func IsAsked(request *kmsg.Tags) bool {
	return tagged.Has(request, problemsTag)
}

// AskForNodes makes a request ask for the problems of all nodes that the one which answers can tell of.
func AskForNodes(request *kmsg.Tags) {
	request.Set(problemsTag, []byte{forNodes})
}

// forNodes is the value of the tag after AskForNodes.
const forNodes = 1

// IsAskedForNodes reports whether a request was made by AskForNodes.
func IsAskedForNodes(request *kmsg.Tags) bool {
	value, _ := tagged.Value(request, problemsTag)
	return len(value) > 0 && value[0] == forNodes
}

// Put adds the answer to a response.
func (a Answer) Put(response *kmsg.Tags) {
	text, _ := json.Marshal(a) // texts and numbers cannot fail
	response.Set(problemsTag, text)
}

// AnswerIn returns the answer in a response. It is nil if the node does not know the question.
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
