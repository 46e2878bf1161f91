package schemausage

import (
	"encoding/json"

	"gregor/internal/base/tagged"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicTag is a tagged field of DescribeCluster. In the request it names the topic that a tool
// works on, and in the response it has an [Answer].
const topicTag = 26551

// Answer tells a tool where the cluster's schemas are. Every client gets it, because one that may
// not read the schemas must know that they exist, or it would write records without them.
type Answer struct {
	// Topic is empty if the topic of the schemas does not exist. It is also empty if the client may
	// not read it, but works on a topic that has no subject.
	Topic   string `json:"topic"`
	MayRead bool   `json:"mayRead"`
}

// Ask makes a request ask for an [Answer].
func Ask(req *kmsg.DescribeClusterRequest, topic string) {
	req.UnknownTags.Set(topicTag, []byte(topic))
}

// AskedFor returns the topic that was given to [Ask].
func AskedFor(req *kmsg.DescribeClusterRequest) (topic string, isAsked bool) {
	name, isAsked := tagged.Value(&req.UnknownTags, topicTag)
	return string(name), isAsked
}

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
