package fetcher

import (
	"bytes"
	"container/heap"
	"slices"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Next returns the next request to send to the leader, or nil if there is nothing to send yet.
// The caller must encode the request before it calls Next again.
func (m *Machine) Next(now time.Time) kmsg.Request {
	m.resume(now)
	if req := m.ask(); req != nil {
		return req
	}
	return m.fetch(now)
}

// resume resumes fetching the partitions whose pause has expired.
func (m *Machine) resume(now time.Time) {
	for len(m.paused) > 0 && !m.paused[0].until.After(now) {
		fp := heap.Pop(&m.paused).(*followedPartition)
		m.queuePosition(fp, now)
	}
}

// fetch returns the next Fetch request, or nil if none is due.
func (m *Machine) fetch(now time.Time) kmsg.Request {
	inFlight := 0
	for i := range m.sent {
		if m.sent[i].asked == nil {
			inFlight++
		}
	}
	m.changed = slices.DeleteFunc(m.changed, func(fp *followedPartition) bool {
		if fp.state != fetchReady || m.parts[fp.key] != fp {
			fp.queued = false
			return true
		}
		return false
	})
	brokerEpoch := m.o.BrokerEpoch()
	depth := m.stream.depth()
	hasChanges := len(m.changed)+len(m.forget) > 0 || brokerEpoch != m.brokerEpoch || depth < m.stream.sentDepth
	if !m.isFetchDue(inFlight, depth, hasChanges) {
		return nil
	}
	c := m.o.Config()
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID, req.ReplicaState.Epoch = m.o.NodeID, m.o.NodeID, brokerEpoch
	m.brokerEpoch = brokerEpoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(c.Wait.Milliseconds()), c.MinBytes, c.MaxBytes
	req.SessionID, req.SessionEpoch = m.session, m.epoch
	m.sequence++
	m.stream.sentDepth = depth
	m.listChanged(req, c.PartitionMax)
	m.forgetIn(req)
	var idle time.Duration
	if !hasChanges {
		idle = idleWait(&c)
	}
	if m.stream.isOn || m.session == 0 {
		m.stream.addField(req, inFlight, idle)
	}
	if !m.stream.isOn {
		m.limitLongPoll(req, idle)
	}
	m.sent = append(m.sent, sentRequest{sequence: m.sequence, at: now, full: m.session == 0, session: m.session})
	if m.session != 0 {
		m.epoch = nextFetchEpoch(m.epoch)
	}
	return req
}

// isFetchDue reports whether to send a fetch while inFlight others have no response. depth is how
// many should wait at the leader.
func (m *Machine) isFetchDue(inFlight, depth int, hasChanges bool) bool {
	switch {
	case m.session == 0:
		return inFlight == 0 && len(m.changed) > 0
	// The leader may be keeping all fetches in flight, so changes go out in further ones: one, or
	// in a stream up to half as many again. Beyond that the changes wait for a response. One is on
	// its way, because there are more fetches than the leader may keep.
	case inFlight >= depth && (!hasChanges || inFlight > m.stream.sentDepth*3/2):
		return false
	case len(m.changed) > 0 || !m.isSessionEmpty():
		return true
	}
	// A fetch that leaves a session empty makes the leader close it. A stream stays open, and must
	// be told to stop sending.
	return m.stream.isOn && len(m.forget) > 0
}

// limitLongPoll sets how long a leader may hold a fetch that is no part of a stream.
func (m *Machine) limitLongPoll(req *kmsg.FetchRequest, idle time.Duration) {
	// Do not long-poll while a ListOffsets or OffsetForLeaderEpoch request is pending. Its answer
	// may lead to a second request, which would have to wait behind the long poll. If the leader's
	// local log start advanced during that wait, the first answer would be useless.
	//
	// This causes no busy loop, because the leader answers this fetch only after the pending
	// request.
	switch {
	case m.hasOpenQuestion():
		req.MaxWaitMillis = 0
	// A partition is out of the session for work in the background. Apache Kafka would not see its
	// return before the long poll has ended. The longer the work takes, the less that matters.
	case m.working > 0 && m.workingWait.Milliseconds() < int64(req.MaxWaitMillis):
		req.MaxWaitMillis = int32(m.workingWait.Milliseconds())
		m.workingWait *= 2
	case idle > 0 && len(m.sent) == 0 && m.session != 0:
		SetIdleWait(req, idle)
	}
}

// firstWorkingWait limits the first long poll after work in the background has begun.
const firstWorkingWait = 5 * time.Millisecond

// listChanged adds the queued positions to a request, and collects their modes for a stream.
func (m *Machine) listChanged(req *kmsg.FetchRequest, maxBytes int32) {
	// A request lists its partitions by topic. A stable sort keeps their order within each topic.
	slices.SortStableFunc(m.changed, func(a, b *followedPartition) int { return bytes.Compare(a.key.TopicID[:], b.key.TopicID[:]) })
	m.stream.modes = m.stream.modes[:0]
	req.Topics = m.listedTopics[:0]
	m.listed = slices.Grow(m.listed[:0], len(m.changed))
	first := 0 // the index in m.listed at which the current topic begins
	for i, fp := range m.changed {
		if i == 0 || fp.key.TopicID != m.changed[i-1].key.TopicID {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = fp.name.Topic, fp.key.TopicID
			req.Topics = append(req.Topics, t)
			first = i
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.LastFetchedEpoch = fp.key.Partition, fp.leaderEpoch, fp.Offset, fp.LastEpoch
		p.LogStartOffset, p.PartitionMaxBytes, p.ReplicaDirectoryID = fp.Start, maxBytes, fp.Dir
		m.listed = append(m.listed, p)
		req.Topics[len(req.Topics)-1].Partitions = m.listed[first:]
		m.stream.modes = append(m.stream.modes, byte(m.noteListed(fp)))
	}
	m.listedTopics = req.Topics
	m.changed = m.changed[:0]
}

// noteListed records that the newest request carries a partition's position, and returns what that
// position means in a stream.
func (m *Machine) noteListed(fp *followedPartition) fetchstream.Mode {
	fp.queued, fp.inSession = false, true
	if fp.flowing {
		return fetchstream.Confirm
	}
	fp.sequence = m.sequence
	fp.opened = fp.Offset
	fp.isPrefix = false
	// A request that opens a session offers a stream. If the leader declines, sessionStarted ends
	// the flow.
	fp.flowing = !fp.Steps && (m.stream.isOn || m.session == 0)
	if fp.flowing {
		return fetchstream.Open
	}
	return fetchstream.Step
}

// isSessionEmpty reports whether the fetch session has no partitions left.
func (m *Machine) isSessionEmpty() bool {
	for _, fp := range m.parts {
		if fp.inSession {
			return false
		}
	}
	return true
}

// forgetIn lists the partitions that have left the session in the request's forgotten topics.
func (m *Machine) forgetIn(req *kmsg.FetchRequest) {
	if len(m.forget) == 0 {
		return
	}
	at := make(map[ident.UUID]int)
	for _, fp := range m.forget {
		if now := m.parts[fp.key]; now != nil && now.inSession {
			continue // The partition has rejoined the session, after a pause or in a newer epoch.
		}
		i, ok := at[fp.key.TopicID]
		if !ok {
			i = len(req.ForgottenTopics)
			at[fp.key.TopicID] = i
			t := kmsg.NewFetchRequestForgottenTopic()
			t.Topic, t.TopicID = fp.name.Topic, fp.key.TopicID
			req.ForgottenTopics = append(req.ForgottenTopics, t)
		}
		req.ForgottenTopics[i].Partitions = append(req.ForgottenTopics[i].Partitions, fp.key.Partition)
	}
	m.forget = m.forget[:0]
}

func nextFetchEpoch(e int32) int32 {
	if e == 1<<31-1 {
		return 1
	}
	return e + 1
}

// pauseHeap is a min-heap of paused partitions, ordered by the end of the pause.
type pauseHeap []*followedPartition

func (h pauseHeap) Len() int           { return len(h) }
func (h pauseHeap) Less(i, j int) bool { return h[i].until.Before(h[j].until) }
func (h pauseHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i, j
}

func (h *pauseHeap) Push(x any) {
	fp := x.(*followedPartition)
	fp.at = len(*h)
	*h = append(*h, fp)
}

func (h *pauseHeap) Pop() any {
	old := *h
	fp := old[len(old)-1]
	*h = old[:len(old)-1]
	fp.at = -1
	return fp
}

func sortFollowed(list []*followedPartition) {
	slices.SortFunc(list, func(a, b *followedPartition) int { return a.name.Compare(b.name) })
}
