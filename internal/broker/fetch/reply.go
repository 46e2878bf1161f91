package fetch

import (
	"strings"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reply sends the response. Within a session it omits partitions without changes.
func (c *Call) reply(answers []wire.FetchPartition) {
	if c.superseded {
		c.dropSuperseded(answers)
		return
	}
	if c.isInStream() {
		defer c.session.endTurn()
	}
	defer c.releaseParts()
	throttleMs, send := c.charge(sizeOfRecords(answers))
	resp := c.emptyResponse()
	resp.ThrottleMs = throttleMs
	if !send {
		closeRecords(answers)
		c.request.ReplyFetch(resp)
		return
	}
	c.countTraffic(answers)
	switch {
	case c.session != nil:
		c.addChanged(resp, answers)
	case c.createsSession:
		resp.Topics = c.groupByTopic(answers, everyPart)
		resp.SessionID = c.service.sessions.create(c.follower != nil, len(c.parts), func() *session { return c.buildSession(answers) })
		if c.wantsStream {
			resp.Stream = c.firstField()
		}
	default:
		resp.Topics = c.groupByTopic(answers, everyPart)
	}
	if c.version >= versionLeaders {
		c.request.AddLeaders(resp)
	}
	c.request.ReplyFetch(resp)
}

// charge is like [Request.Throttle]. Converted records are always sent, so that no conversion is
// wasted. As with Produce, their cost delays the client's next request.
func (c *Call) charge(size int) (throttleMs int32, send bool) {
	if c.old == nil {
		return c.request.Throttle(c.follower != nil, size)
	}
	c.service.Converter.StartSending(&c.old.client, size)
	return c.old.request.CountConversion(c.old.client.Worked, size), true
}

// emptyResponse returns a response that contains no partitions yet.
func (c *Call) emptyResponse() *wire.FetchResponse {
	resp := &c.memory.response
	resp.Version = c.version
	if c.session != nil {
		resp.SessionID = c.session.id
	}
	return resp
}

// countTraffic adds the answers to the fetch metrics of their topics.
func (c *Call) countTraffic(answers []wire.FetchPartition) {
	for i := range answers {
		if c.parts[i].replica == nil {
			continue
		}
		answer := &answers[i]
		traffic := c.parts[i].replica.Traffic()
		traffic.Fetches.Add(1)
		switch {
		case answer.ErrorCode != 0:
			traffic.FailedFetches.Add(1)
		case answer.Records == nil:
		case c.follower != nil:
			traffic.ReplicatedBytes.Add(int64(answer.Records.Len()))
		default:
			traffic.BytesOut.Add(int64(answer.Records.Len()))
		}
	}
}

// addChanged adds the answers that differ from the session's last response to resp, and records
// them in the session as sent.
func (c *Call) addChanged(resp *wire.FetchResponse, answers []wire.FetchPartition) {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	s.served = 0
	st := s.stream
	if st != nil {
		s.beginField(c)
	}
	size := 0
	resp.Topics = c.groupByTopic(answers, func(i int) bool {
		isNews := s.noteReply(&c.parts[i], answers[i:i+1])
		if isNews && st != nil {
			st.field = fetchstream.AppendFrom(st.field, c.parts[i].options.From())
			size += sizeOfRecords(answers[i : i+1])
		}
		return isNews
	})
	if st != nil {
		st.window.add(c.requestNo, size)
		resp.Stream = st.field
	}
}

// noteReply reports whether a response must include the answer for a part, and records it as sent.
// one has that answer as its only element. The caller holds s.mu.
func (s *session) noteReply(in *part, one []wire.FetchPartition) (isNews bool) {
	p := in.inSession
	answer := &one[0]
	// Another request of the session may have come since the read. Omit this partition if that
	// request has changed its fetch offset, or has already sent these records to the follower. The
	// client has then moved on, and would wrongly assume that the records start at its new fetch
	// offset. In a stream, the same holds for a partition that was removed, and may be back
	// already.
	if p.removed && s.stream != nil || in.positions != p.positions || p.awaitsPosition {
		closeRecords(one)
		return false
	}
	if s.isFollower() {
		p.noteSent(in, answer)
	}
	if answer.Records != nil {
		s.moveLast(p)
		s.served++
	}
	return p.noteAnswer(answer)
}

// buildSession creates a fetch session from a full Fetch request and the results for its
// partitions.
func (c *Call) buildSession(answers []wire.FetchPartition) *session {
	s := newSession(c.byID(), c.followerID())
	if c.wantsStream {
		s.startStream(c)
	}
	for i := range c.parts {
		in := &c.parts[i]
		p := s.add(in.key)
		p.position = position{
			offset:           in.options.Offset,
			logStart:         -1,
			maxBytes:         int32(in.options.MaxBytes),
			leaderEpoch:      in.options.LeaderEpoch,
			lastFetchedEpoch: in.options.LastFetchedEpoch,
		}
		if follower := in.options.Replica; follower != nil {
			p.logStart = follower.LogStartOffset
			p.dir = follower.Dir
			if follower.Streams {
				p.mode = fetchstream.Open
			}
		}
		if c.wantsStream {
			p.noteSent(in, &answers[i])
		}
		p.noteAnswer(&answers[i])
	}
	return s
}

func everyPart(int) bool { return true }

// groupByTopic groups the answers by topic, keeping their order. It drops those for which include
// returns false.
//
// It filters the slice in place, but answers[i] is still intact when include(i) is called. The
// caller may use the slice afterwards only if nothing was dropped.
func (c *Call) groupByTopic(answers []wire.FetchPartition, include func(i int) bool) []wire.FetchTopic {
	var topics []wire.FetchTopic
	if c.pooled != nil {
		topics = c.pooled.topics[:0]
	}
	var last *ident.PartitionKey
	kept := 0
	start := 0 // the index in answers at which the current topic begins
	for i := range answers {
		if !include(i) {
			continue
		}
		key := &c.parts[i].key
		if last == nil || !last.SameTopic(key) {
			topics = append(topics, wire.FetchTopic{Topic: key.Topic, TopicID: key.TopicID})
			start = kept
		}
		last = key
		answers[kept] = answers[i]
		kept++
		topics[len(topics)-1].Partitions = answers[start:kept:kept]
	}
	if c.pooled != nil {
		c.pooled.topics = topics
	}
	return topics
}

// unknownIsolation returns the error response for a request with an unknown isolation level.
// Serving it could expose records of open or aborted transactions to a client that does not expect
// them.
func unknownIsolation(body *kmsg.FetchRequest) *wire.FetchResponse {
	resp := &wire.FetchResponse{Version: body.Version}
	if body.Version < versionTopicIDs {
		resp = failAll(body, kerr.UnknownServerError)
	}
	resp.ErrorCode = kerr.UnknownServerError.Code
	return resp
}

// failAll returns a response with the same error for each partition of a request.
func failAll(body *kmsg.FetchRequest, err *kerr.Error) *wire.FetchResponse {
	resp := &wire.FetchResponse{Version: body.Version}
	for i := range body.Topics {
		asked := &body.Topics[i]
		topic := wire.FetchTopic{Topic: strings.Clone(asked.Topic), TopicID: asked.TopicID}
		for j := range asked.Partitions {
			answer := emptyAnswer(asked.Partitions[j].Partition)
			answer.ErrorCode = err.Code
			answer.Aborted = []wire.AbortedTransaction{}
			topic.Partitions = append(topic.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}
