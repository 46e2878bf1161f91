package fetcher

import (
	"container/heap"
	"slices"
	"time"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxFetchesInFlight limits the unanswered requests of a fetch session. The first is a long poll.
// If the session's partitions change while it waits, a second fetch sends the changes to the
// leader.
const maxFetchesInFlight = 2

// Next returns the next request to send to the leader, or nil if there is nothing to send yet.
func (m *Machine) Next(now time.Time) kmsg.Request {
	m.resume(now)
	if req := m.ask(); req != nil {
		return req
	}
	return m.fetch()
}

// resume resumes fetching the partitions whose pause has expired.
func (m *Machine) resume(now time.Time) {
	for len(m.paused) > 0 && !m.paused[0].until.After(now) {
		fp := heap.Pop(&m.paused).(*followedPartition)
		m.queuePosition(fp, now)
	}
}

// fetch returns the next Fetch request, or nil if none is due.
func (m *Machine) fetch() kmsg.Request {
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
	hasChanges := len(m.changed)+len(m.forget) > 0 || brokerEpoch != m.brokerEpoch
	switch {
	case inFlight == 0:
	case inFlight >= maxFetchesInFlight || m.session == 0 || !hasChanges:
		return nil
	}
	if m.session == 0 && len(m.changed) == 0 {
		return nil // There is no session, and no partition to open a session with.
	}
	if m.session != 0 && len(m.changed) == 0 && m.idle() {
		return nil
	}
	c := m.o.Config()
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID, req.ReplicaState.Epoch = m.o.NodeID, m.o.NodeID, brokerEpoch
	m.brokerEpoch = brokerEpoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(c.Wait.Milliseconds()), c.MinBytes, c.MaxBytes
	// Do not long-poll while a ListOffsets or OffsetForLeaderEpoch request is pending. Its answer
	// may lead to a second request, which would have to wait behind the long poll. If the leader's
	// local log start advanced during that wait, the first answer would be useless.
	//
	// This causes no busy loop, because the leader answers this fetch only after the pending
	// request.
	if m.hasOpenQuestion() {
		req.MaxWaitMillis = 0
	}
	if !hasChanges && len(m.sent) == 0 {
		allowIdleWait(req, &c)
	}
	req.SessionID, req.SessionEpoch = m.session, m.epoch
	m.sequence++
	at := make(map[ident.UUID]int)
	for _, fp := range m.changed {
		i, ok := at[fp.key.TopicID]
		if !ok {
			i = len(req.Topics)
			at[fp.key.TopicID] = i
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = fp.name.Topic, fp.key.TopicID
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.LastFetchedEpoch = fp.key.Partition, fp.leaderEpoch, fp.Offset, fp.LastEpoch
		p.LogStartOffset, p.PartitionMaxBytes, p.ReplicaDirectoryID = fp.Start, c.PartitionMax, fp.Dir
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
		fp.queued, fp.inSession, fp.sequence = false, true, m.sequence
	}
	m.changed = m.changed[:0]
	m.forgetIn(req)
	m.sent = append(m.sent, sentRequest{sequence: m.sequence, full: m.session == 0, session: m.session})
	if m.session != 0 {
		m.epoch = nextFetchEpoch(m.epoch)
	}
	return req
}

// idle reports whether the fetch session has no partitions left. No fetch is sent then, because it
// would make the leader close the session.
func (m *Machine) idle() bool {
	for _, fp := range m.parts {
		if fp.inSession {
			return false
		}
	}
	return true
}

// forgetIn lists the partitions that have left the session in the request's forgotten topics.
func (m *Machine) forgetIn(req *kmsg.FetchRequest) {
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
