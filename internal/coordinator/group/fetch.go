package group

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/wire"
)

// fetchOffsets handles OffsetFetch. Topics are looked up by name. If the request also has a topic
// id, offsets that were committed for another id are not returned.
//
// The newest offset commits may not be replicated in __consumer_offsets yet. Without RequireStable,
// the reply ignores them and is sent at once. With RequireStable (KIP-447), the reply includes them
// and waits until they are replicated.
func (m *Machine) fetchOffsets(t coordinator.Token, req *kmsg.OffsetFetchRequest) {
	r := kmsg.NewPtrOffsetFetchResponse()
	f := offsetFetch{Machine: m, stable: req.RequireStable}
	reply := func() {
		if req.RequireStable {
			m.out.Reply(t, r)
		} else {
			m.out.ReplyNow(t, r)
		}
	}
	visit := func(i int) (work int) {
		fetched := f.group(req.Groups[i])
		r.Groups = append(r.Groups, fetched)
		for _, topic := range fetched.Topics {
			work += len(topic.Partitions)
		}
		return work
	}
	m.inSteps(len(req.Groups), visit, reply)
}

// offsetFetch is the state of one OffsetFetch request. It tracks what the response already
// contains, because a request may repeat groups and partitions. The full list of a group's offsets
// is returned only once, and so is the metadata string of an offset. Otherwise a client could
// exhaust the broker's memory: repeating a partition costs it 4 bytes, but could add 4 KB to the
// response.
type offsetFetch struct {
	*Machine
	stable bool
	all    map[string]bool  // groups whose offsets were all returned
	sent   map[*offset]bool // offsets whose metadata was returned
}

func (m *offsetFetch) group(req kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
	r := kmsg.NewOffsetFetchResponseGroup()
	r.Group = req.Group
	req.Group = m.storedID(req.Group)
	if err := m.mayFetch(&req); err != nil {
		r.ErrorCode = err.Code
		return r
	}
	if m.fetchMustWait(&req) {
		r.ErrorCode = kerr.CoordinatorLoadInProgress.Code
		return r
	}
	if req.Topics == nil {
		if !m.all[req.Group] {
			r.Topics = m.fetchAll(req.Group)
			if lag.IsAsked(&req.UnknownTags) {
				r.Topics = m.withTimes(req.Group, r.Topics)
			}
			if wire.HasOwnUse(&req.UnknownTags) && m.hasOwnCommitForCopy(req.Group, anyMirror) {
				wire.SetOwnUse(&r.UnknownTags)
			}
			addTo(&m.all, req.Group)
		}
		return r
	}
	ofGroup := m.offsets[req.Group]
	for i := range req.Topics {
		topic := &req.Topics[i]
		rt := kmsg.NewOffsetFetchResponseGroupTopic()
		rt.Topic, rt.TopicID = topic.Topic, topic.TopicID
		rt.Partitions = slices.Grow(rt.Partitions, len(topic.Partitions))
		slots := ofGroup[topic.Topic]
		for _, p := range topic.Partitions {
			rt.Partitions = append(rt.Partitions, m.fetchPartition(place{req.Group, topic.Topic, p}, slots[p], topic.TopicID))
		}
		r.Topics = append(r.Topics, rt)
	}
	return r
}

// addTo adds to a set, which it creates if necessary.
func addTo[K comparable](set *map[K]bool, k K) {
	if *set == nil {
		*set = map[K]bool{}
	}
	(*set)[k] = true
}

func (m *offsetFetch) fetchAll(group string) []kmsg.OffsetFetchResponseGroupTopic {
	var topics []kmsg.OffsetFetchResponseGroupTopic
	for _, name := range slices.Sorted(maps.Keys(m.offsets[group])) {
		rt := kmsg.NewOffsetFetchResponseGroupTopic()
		rt.Topic = name
		for p, s := range m.offsets[group][name] {
			if o := s.seen(m.stable); o != nil && !m.isOutdated(name, o) {
				rt.Partitions = append(rt.Partitions, m.fetchPartition(place{group, name, p}, s, [16]byte{}))
			}
		}
		if len(rt.Partitions) > 0 {
			slices.SortFunc(rt.Partitions, func(a, b kmsg.OffsetFetchResponseGroupTopicPartition) int {
				return cmp.Compare(a.Partition, b.Partition)
			})
			topics = append(topics, rt)
		}
	}
	return topics
}

// seen returns the offset that an OffsetFetch request gets. If the request requires stable offsets,
// that is the newest offset. Otherwise it is the newest offset whose record in __consumer_offsets
// is fully replicated. s may be nil.
func (s *slot) seen(stable bool) *offset {
	switch {
	case s == nil:
		return nil
	case stable:
		return s.latest
	}
	return s.visible
}

// fetchPartition returns the OffsetFetch result for one partition. Its offset is -1 if the group
// has not committed any.
func (m *offsetFetch) fetchPartition(p place, s *slot, id [16]byte) kmsg.OffsetFetchResponseGroupTopicPartition {
	r := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	none := ""
	r.Partition, r.Offset, r.LeaderEpoch, r.Metadata = p.partition, -1, -1, &none
	if m.stable && m.inOpenTxn(p) {
		// An open transaction has a newer offset for this partition, and may still commit. A
		// consumer that started from the older offset would process the transaction's input a
		// second time. So make the consumer retry until the transaction has ended.
		r.ErrorCode = kerr.UnstableOffsetCommit.Code
		return r
	}
	o := s.seen(m.stable)
	if o == nil || m.isOutdated(p.topic, o) || id != [16]byte{} && o.topicID != [16]byte{} && o.topicID != id {
		return r
	}
	r.Offset, r.LeaderEpoch = o.at, o.leaderEpoch
	if o.metadata != "" && !m.sent[o] {
		r.Metadata = &o.metadata
		addTo(&m.sent, o)
	}
	return r
}
