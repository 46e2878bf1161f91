package replica

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxFetchesOut is how many fetches of one session are in flight: a long poll, and one with the changes since.
const maxFetchesOut = 2

// next returns the next request, or nil if a response or the end of a pause must come first.
func (m *fetcher) next(now time.Time) kmsg.Request {
	m.resume(now)
	if req := m.ask(); req != nil {
		return req
	}
	return m.fetch()
}

// resume ends the pauses whose time is over.
func (m *fetcher) resume(now time.Time) {
	for len(m.paused) > 0 && !m.paused[0].until.After(now) {
		d := heap.Pop(&m.paused).(*followedPartition)
		m.locate(d, now)
	}
}

// fetch returns the next Fetch request.
func (m *fetcher) fetch() kmsg.Request {
	out := 0
	for i := range m.sent {
		if m.sent[i].asked == nil {
			out++
		}
	}
	m.changed = slices.DeleteFunc(m.changed, func(d *followedPartition) bool {
		if d.state != fetchReady || m.parts[d.key] != d {
			d.queued = false
			return true
		}
		return false
	})
	brokerEpoch := m.manager.brokerEpoch()
	hasNews := len(m.changed)+len(m.forget) > 0 || brokerEpoch != m.brokerEpoch
	switch {
	case out == 0:
	case out >= maxFetchesOut || m.session == 0 || !hasNews:
		return nil
	}
	if m.session == 0 && len(m.changed) == 0 {
		return nil // without a session there is nothing to fetch
	}
	if m.session != 0 && len(m.changed) == 0 && m.idle() {
		return nil
	}
	c := m.manager.fetching()
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID, req.ReplicaState.Epoch = m.manager.o.NodeID, m.manager.o.NodeID, brokerEpoch
	m.brokerEpoch = brokerEpoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(c.Wait.Milliseconds()), c.MinBytes, c.MaxBytes
	// Answers come in order, so the next question would wait for the end of a long poll, while the leader's local start moves on. The
	// fetcher cannot spin: this fetch is answered only after the open question.
	if m.hasOpenQuestion() {
		req.MaxWaitMillis = 0
	}
	if !hasNews && len(m.sent) == 0 {
		allowIdleWait(req, &c)
	}
	req.SessionID, req.SessionEpoch = m.session, m.epoch
	m.sequence++
	at := make(map[metadata.UUID]int)
	for _, d := range m.changed {
		i, ok := at[d.key.topic]
		if !ok {
			i = len(req.Topics)
			at[d.key.topic] = i
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = d.f.p.topic, d.key.topic
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.LastFetchedEpoch = d.key.index, d.f.epoch, d.offset, d.lastEpoch
		p.LogStartOffset, p.PartitionMaxBytes, p.ReplicaDirectoryID = d.start, c.PartitionMax, d.dir
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
		d.queued, d.inSession, d.sequence = false, true, m.sequence
	}
	m.changed = m.changed[:0]
	m.forgetIn(req)
	m.sent = append(m.sent, sentRequest{sequence: m.sequence, full: m.session == 0, session: m.session})
	if m.session != 0 {
		m.epoch = nextFetchEpoch(m.epoch)
	}
	return req
}

// idle reports whether the session has no partition. Then a request would end the session.
func (m *fetcher) idle() bool {
	for _, d := range m.parts {
		if d.inSession {
			return false
		}
	}
	return true
}

// forgetIn adds the partitions that left the session and did not return.
func (m *fetcher) forgetIn(req *kmsg.FetchRequest) {
	at := make(map[metadata.UUID]int)
	for _, d := range m.forget {
		if now := m.parts[d.key]; now != nil && now.inSession {
			continue // in the session again, with a newer leader epoch or after a pause
		}
		i, ok := at[d.key.topic]
		if !ok {
			i = len(req.ForgottenTopics)
			at[d.key.topic] = i
			t := kmsg.NewFetchRequestForgottenTopic()
			t.Topic, t.TopicID = d.f.p.topic, d.key.topic
			req.ForgottenTopics = append(req.ForgottenTopics, t)
		}
		req.ForgottenTopics[i].Partitions = append(req.ForgottenTopics[i].Partitions, d.key.index)
	}
	m.forget = m.forget[:0]
}

func nextFetchEpoch(e int32) int32 {
	if e == 1<<31-1 {
		return 1
	}
	return e + 1
}

// pauseHeap is a heap by the end of the pauses.
type pauseHeap []*followedPartition

func (h pauseHeap) Len() int           { return len(h) }
func (h pauseHeap) Less(i, j int) bool { return h[i].until.Before(h[j].until) }
func (h pauseHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i]; h[i].at, h[j].at = i, j }
func (h *pauseHeap) Push(x any)        { d := x.(*followedPartition); d.at = len(*h); *h = append(*h, d) }
func (h *pauseHeap) Pop() any {
	old := *h
	d := old[len(old)-1]
	*h = old[:len(old)-1]
	d.at = -1
	return d
}

func sortFollowed(list []*followedPartition) {
	slices.SortFunc(list, func(a, b *followedPartition) int {
		return cmp.Or(cmp.Compare(a.f.p.topic, b.f.p.topic), cmp.Compare(a.key.index, b.key.index))
	})
}
