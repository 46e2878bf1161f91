package schemausage

import (
	"encoding/json"

	"gregor/internal/base/tagged"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicTag is a tagged field of DescribeCluster. It is empty in the request, and has an [Answer] in
// the response.
const topicTag = 26551

// Answer tells a tool where the cluster's schemas are. Every client gets it, because one that may
// not read the schemas must know that they exist, or it would write records without them.
type Answer struct {
	Topic   string `json:"topic"` // Topic is empty if the topic of the schemas does not exist.
	MayRead bool   `json:"mayRead"`
}

// Ask makes a request ask for an [Answer].
func Ask(req *kmsg.DescribeClusterRequest) { req.UnknownTags.Set(topicTag, nil) }

// IsAsked reports whether a request asks for an [Answer].
func IsAsked(req *kmsg.DescribeClusterRequest) bool { return tagged.Has(&req.UnknownTags, topicTag) }

// Put adds the answer to a response.
func (a Answer) Put(resp *kmsg.DescribeClusterResponse) {
	text, _ := json.Marshal(a) // These types cannot fail.
	resp.UnknownTags.Set(topicTag, text)
}

// AnswerIn returns the answer in a response. Apache Kafka gives none.
func AnswerIn(resp *kmsg.DescribeClusterResponse) (a Answer, found bool) {
	text, found := tagged.Value(&resp.UnknownTags, topicTag)
	found = found && json.Unmarshal(text, &a) == nil
	return a, found
}
