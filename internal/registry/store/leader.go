package store

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/registry/subjects"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// writerSession is how long a registry counts as running after its last DescribeAsWriter.
	writerSession = 10 * time.Second
	// maxSaveBytes limits the JSON of SaveIDs. It has room for contextsAtOnce escaped names.
	maxSaveBytes = 512 << 10
)

// description is what the leader of a topic tells a [Client] beyond Kafka's Metadata response. Its
// JSON is part of the protocol.
type description struct {
	UncleanEpoch int32            `json:"unclean_epoch"`
	SavedIDs     map[string]int32 `json:"saved_ids"`
	Coordinators []int32          `json:"coordinators"`
	// Unfit says why the topic must not be written. It is empty if the topic may be written.
	Unfit string `json:"unfit"`
	// HasWriter is true if a registry that is meant to take changes runs on this topic.
	HasWriter bool `json:"has_writer"`
}

// Leader answers, inside a broker, the requests that a [Client] sends to the leader of its topic.
type Leader struct {
	member    *Member
	sequencer *sequencer.Sequencer
	find      func(topicID metadata.UUID) (sequencer.Partition, error)

	mu     sync.Mutex
	topics map[metadata.UUID]*ledTopic
}

// ledTopic is the state of one topic that clients use. Each topic has its own sequencer, so that a
// client can delay only the writers of topics that the client may write.
type ledTopic struct {
	sequencer  *sequencer.Sequencer
	writerSeen time.Time // guarded by Leader.mu
}

// NewLeader returns a Leader. own is the sequencer of the member's topic, and find is as in
// [sequencer.New].
func NewLeader(member *Member, own *sequencer.Sequencer, find func(metadata.UUID) (sequencer.Partition, error)) *Leader {
	return &Leader{member: member, sequencer: own, find: find, topics: map[metadata.UUID]*ledTopic{}}
}

// Serve answers a request that the caller has authorized for the named topic.
func (l *Leader) Serve(ctx context.Context, name string, req *sequencer.Request) *sequencer.Response {
	// All of a description comes from an image with the epoch that the client has named. So a
	// client that reads in an epoch knows whether the epoch began with an unclean election, and has
	// all ids that were saved before that election.
	image := l.member.Image()
	topic := image.Topic(name)
	now := leadershipOf(image, topic)
	if !now.exists() || now.TopicID != req.TopicID || now.Leader != l.member.NodeID {
		return sequencer.Refusal(kerr.NotLeaderForPartition)
	}
	led := l.use(image, topic, req.Step == sequencer.DescribeAsWriter)
	switch req.Step {
	case sequencer.Describe, sequencer.DescribeAsWriter:
		if now.Epoch != req.LeaderEpoch {
			return sequencer.Refusal(kerr.NotLeaderForPartition)
		}
		text, _ := json.Marshal(l.describe(image, topic, led)) // Encoding this type cannot fail.
		return &sequencer.Response{Text: string(text)}
	case sequencer.SaveIDs:
		return sequencer.Refusal(l.saveIDs(ctx, image, name, req.Batch))
	}
	return led.sequencer.Serve(ctx, req)
}

// use returns the state of a topic. When it adds a topic, it forgets the deleted topics.
func (l *Leader) use(image *metadata.Image, topic *metadata.Topic, byWriter bool) ledTopic {
	l.mu.Lock()
	defer l.mu.Unlock()
	led := l.topics[topic.ID]
	if led == nil || led.sequencer.Topic() != topic.Name { // The trash can restore a topic under another name.
		maps.DeleteFunc(l.topics, func(id metadata.UUID, _ *ledTopic) bool { return image.TopicByID(id) == nil })
		led = &ledTopic{sequencer: l.sequencer}
		if topic.Name != l.member.Topic {
			led.sequencer = sequencer.New(topic.Name, l.find)
		}
		l.topics[topic.ID] = led
	}
	if byWriter {
		led.writerSeen = time.Now()
	}
	return *led
}

func (l *Leader) describe(image *metadata.Image, topic *metadata.Topic, led ledTopic) description {
	d := description{
		UncleanEpoch: leadershipOf(image, topic).uncleanEpoch,
		SavedIDs:     map[string]int32{},
		Coordinators: coordinatorsIn(image),
		HasWriter:    time.Since(led.writerSeen) < writerSession || schemausage.IsServed(image, topic.Name),
	}
	if err := l.member.checkSettings(topic, "kafkastore.topic"); err != nil {
		d.Unfit = err.Error()
	}
	if l.keepsIDsOf(image, topic.Name) {
		for _, id := range image.SchemaIDs() {
			d.SavedIDs[id.Context] = id.Highest
		}
	}
	return d
}

// keepsIDsOf reports whether the ids in the cluster metadata are those of a topic. The metadata has
// one set of ids. A registry on another topic would take those ids for lost schemas of its own, and
// must not raise them either.
func (l *Leader) keepsIDsOf(image *metadata.Image, topic string) bool {
	return topic == l.member.Topic && schemausage.CheckOnlyRegistry(image, topic) == nil
}

// saveIDs trusts the ids of a client, because the client could also write any id to the topic. It
// refuses names that no record could have, because the metadata never forgets a name.
func (l *Leader) saveIDs(ctx context.Context, image *metadata.Image, topic string, text []byte) error {
	if !l.keepsIDsOf(image, topic) {
		return nil
	}
	var ids map[string]int32
	if len(text) > maxSaveBytes || json.Unmarshal(text, &ids) != nil || len(ids) > contextsAtOnce {
		return kerr.InvalidRequest
	}
	for context := range ids {
		if !subjects.IsCanonicalContext(context) {
			return kerr.InvalidRequest
		}
	}
	maps.DeleteFunc(ids, func(context string, id int32) bool { return id <= image.SchemaID(context) })
	if len(ids) == 0 {
		return nil
	}
	return l.member.SaveIDs(ctx, ids)
}
