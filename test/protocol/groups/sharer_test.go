package groups

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
)

const (
	accept int8 = iota + 1
	release
	reject
	renew
)

type ack = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

func acks(first, last int64, types ...int8) ack {
	return ack{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// sharer is a share consumer of partition 0, with a connection of its own.
type sharer struct {
	s       *script
	id      string
	version int16
	epoch   int32 // the share session epoch
}

func (c *sharer) request(maxRecords int32, list ...ack) *kmsg.ShareFetchRequest {
	c.epoch++
	return &kmsg.ShareFetchRequest{
		GroupID: &c.s.group, MemberID: &c.id, ShareSessionEpoch: c.epoch - 1, MaxWaitMillis: 30_000,
		MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: maxRecords, BatchSize: maxRecords,
		Topics: []kmsg.ShareFetchRequestTopic{
			{TopicID: c.s.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: list}}},
		},
	}
}

// send sends a ShareFetch, and checks that the returned batches cover the acquired offset ranges.
// It adds the response, without the batches, to the test's transcript.
func (c *sharer) send(what string, req *kmsg.ShareFetchRequest) (acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) {
	r := c.s.as(c.id).send(c.version, req).reply().(*kmsg.ShareFetchResponse)
	for _, t := range r.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			for _, a := range p.AcquiredRecords {
				if !contains(p.Records, a.FirstOffset) || !contains(p.Records, a.LastOffset) {
					c.s.t.Errorf("%s: the records lack offsets of %+v", what, a)
				}
			}
			p.Records, acquired = nil, p.AcquiredRecords
		}
	}
	c.s.reply(c.id+" "+what, r)
	return acquired
}

func contains(batches []byte, offset int64) bool {
	b, rest, err := record.Next(batches)
	return err == nil && (b.BaseOffset() <= offset && offset <= b.LastOffset() || contains(rest, offset))
}

// briefly shortens the maximum wait of a fetch that is expected to return no records.
func briefly(r *kmsg.ShareFetchRequest) *kmsg.ShareFetchRequest { r.MaxWaitMillis = 100; return r }

func exactly(r *kmsg.ShareFetchRequest) *kmsg.ShareFetchRequest { r.ShareAcquireMode = 1; return r }

func (c *sharer) acknowledge(what string, list ...ack) {
	req := &kmsg.ShareAcknowledgeRequest{GroupID: &c.s.group, MemberID: &c.id, ShareSessionEpoch: c.epoch}
	var p kmsg.ShareAcknowledgeRequestTopicPartition
	for _, a := range list {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a))
		req.Topics = []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: c.s.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}},
		}
		req.IsRenewAck = slices.Contains(a.AcknowledgeTypes, renew)
	}
	c.epoch++
	c.s.do(c.id, c.id+" "+what, c.version, req)
}

func (c *sharer) close() {
	c.epoch = -1
	c.acknowledge("closes")
}

func (s *script) shareBeat(member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{GroupID: s.group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics}
}

// joinShare sends share group heartbeats until the member is assigned partitions, and returns its
// member epoch.
func (s *script) joinShare(member string) (epoch int32) {
	s.until("an assignment", func() bool {
		r := quietly[*kmsg.ShareGroupHeartbeatResponse](s, 1, s.shareBeat(member, epoch, s.topic))
		epoch = r.MemberEpoch
		return r.Assignment != nil && len(r.Assignment.TopicPartitions) > 0
	})
	return epoch
}

// queue creates a topic with batches of the given sizes, and a share group that reads it from the
// earliest offset. It returns two consumers, of which only "a" has joined the group.
func (s *script) queue(settings []string, batches ...int) (a, b *sharer) {
	s.configure(append(settings, "share.auto.offset.reset=earliest")...)
	s.ownTopic(1)
	for _, size := range batches {
		s.fill(s.as("quiet"), size)
	}
	s.joinShare("a")
	return &sharer{s: s, id: "a", version: 2}, &sharer{s: s, id: "b", version: 1}
}

// fill appends one batch to partition 0.
func (s *script) fill(leader *conn, records int) {
	batch := record.NewBuilder(record.BuilderOptions{})
	for i := range records {
		batch.Append(time.Now().UnixMilli(), []byte("k"), fmt.Append(nil, "v", i), record.Header{Key: "own", Value: []byte("h")})
	}
	req := &kmsg.ProduceRequest{
		Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: s.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}},
		},
	}
	s.until("the leader", func() bool {
		return leader.send(9, req).reply().(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}
