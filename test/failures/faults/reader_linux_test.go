package faults

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	raw "gregor/bench/load"
	"gregor/internal/protocol/record"
)

// What can happen to a member.
const (
	healthy  int32 = iota
	killed         // the member's connections close, and a replacement starts later
	paused         // the member freezes between two requests, and later resumes
	isolated       // its requests fail
)

// reader is a member of a consumer, streams or share group. It sends the requests itself, because
// client libraries hide epochs and repeat acknowledgements.
type reader struct {
	*groups
	group, id string
	fate      *atomic.Int32
	random    *rand.Rand

	conns       [brokers + 1]*raw.Conn
	sessions    [brokers + 1]int32 // the next epoch of each share session
	coordinator int32
	leaders     [partitions]int32
	epoch       int32
	owned       []int32
	finished    [partitions][]int64 // per partition, up to one accepted offset, for acknowledge to accept again
}

// live sends heartbeats and consumes records until the member is killed.
func (r *reader) live() {
	for r.pause(50*time.Millisecond) && r.fate.Load() != killed {
		r.locate()
		r.heartbeat()
		for _, p := range r.owned {
			if r.group == shareGroup {
				r.share(p)
			} else {
				r.consume(p)
			}
		}
	}
	for id := range r.conns {
		r.hangUp(int32(id))
	}
}

func (r *reader) pause(d time.Duration) bool {
	<-time.After(d)
	return r.t.Context().Err() == nil
}

func (r *reader) hangUp(id int32) {
	if r.conns[id] != nil {
		_ = r.conns[id].Close()
	}
	r.conns[id], r.sessions[id] = nil, 0
}

// ask sends a request to the given broker. It returns nil if no response arrives within half a
// second.
func ask[R kmsg.Response](r *reader, id int32, req kmsg.Request) (resp R) {
	for r.fate.Load() == paused && r.pause(10*time.Millisecond) {
	}
	if id < 1 || r.fate.Load() != healthy {
		return resp
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second/2)
	defer cancel()
	if r.conns[id] == nil {
		r.conns[id], _ = raw.Dial(ctx, r.c.seeds()[id-1])
		if r.conns[id] == nil {
			return resp
		}
	}
	conn := r.conns[id]
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	answer, err := conn.Do(req)
	if err != nil {
		r.hangUp(id)
		return resp
	}
	return answer.(R)
}

// locate asks a random broker for the group coordinator and the partition leaders. That broker may
// be isolated and have stale metadata, so former coordinators and leaders get requests too.
func (r *reader) locate() {
	id := 1 + r.random.Int32N(brokers)
	found := ask[*kmsg.FindCoordinatorResponse](r, id, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: r.group})
	if found == nil {
		return
	}
	r.coordinator = found.NodeID
	if m := ask[*kmsg.MetadataResponse](r, id,
		&kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new(topic)}}}); m != nil {
		for _, p := range m.Topics[0].Partitions {
			r.leaders[p.Partition] = p.Leader
		}
	}
}

func (r *reader) heartbeat() {
	code, epoch, owned := map[string]func() (int16, int32, []int32){consumerGroup: r.asConsumer,
		streamsGroup: r.asStreams, shareGroup: r.asSharer}[r.group]()
	switch err := kerr.ErrorForCode(code); {
	case err == nil:
		r.epoch, r.owned = epoch, owned
	case err == kerr.UnknownMemberID, err == kerr.FencedMemberEpoch:
		r.epoch, r.owned = 0, nil
	case !kerr.IsRetriable(err):
		r.t.Errorf("heartbeat of %s in %s: %v", r.id, r.group, err)
	}
	r.locked(func() {
		for _, p := range r.owned {
			o := ownership{r.group, r.epoch, p}
			r.owners[o] = cmp.Or(r.owners[o], r.id)
			if r.owners[o] != r.id && r.group != shareGroup {
				r.t.Errorf("%+v has two owners: %s and %s", o, r.owners[o], r.id)
			}
		}
	})
}

func (r *reader) asConsumer() (code int16, epoch int32, owned []int32) {
	req := &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: r.group, MemberID: r.id, MemberEpoch: r.epoch,
		RebalanceTimeoutMillis: 10_000, SubscribedTopicNames: []string{topic},
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: r.topicID, Partitions: r.owned}}[:min(len(r.owned), 1)],
	}
	resp := ask[*kmsg.ConsumerGroupHeartbeatResponse](r, r.coordinator, req)
	if resp == nil {
		return kerr.NetworkException.Code, 0, nil
	}
	if resp.Assignment != nil && len(resp.Assignment.Topics) > 0 {
		owned = resp.Assignment.Topics[0].Partitions
	}
	return resp.ErrorCode, resp.MemberEpoch, owned
}

func (r *reader) asStreams() (code int16, epoch int32, owned []int32) {
	req := &kmsg.StreamsGroupHeartbeatRequest{
		Group: r.group, MemberID: r.id, MemberEpoch: r.epoch, RebalanceTimeoutMillis: 10_000, ProcessID: &r.id,
		ActiveTasks:  []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: r.owned}}[:min(len(r.owned), 1)],
		StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
	}
	if r.epoch == 0 {
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: []string{topic}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "changelog"}},
		}}}
	}
	resp := ask[*kmsg.StreamsGroupHeartbeatResponse](r, r.coordinator, req)
	switch {
	case resp == nil:
		return kerr.NetworkException.Code, 0, nil
	case resp.ActiveTasks == nil:
		owned = r.owned
	case len(resp.ActiveTasks) > 0:
		owned = resp.ActiveTasks[0].Partitions
	}
	return resp.ErrorCode, resp.MemberEpoch, owned
}

func (r *reader) asSharer() (code int16, epoch int32, owned []int32) {
	resp := ask[*kmsg.ShareGroupHeartbeatResponse](r, r.coordinator, &kmsg.ShareGroupHeartbeatRequest{
		Version: 1, GroupID: r.group, MemberID: r.id, MemberEpoch: r.epoch, SubscribedTopicNames: []string{topic},
	})
	if resp == nil {
		return kerr.NetworkException.Code, 0, nil
	}
	if resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0 {
		owned = resp.Assignment.TopicPartitions[0].Partitions
	}
	return resp.ErrorCode, resp.MemberEpoch, owned
}

// consume fetches from a partition at the group's committed offset, and commits the new position.
func (r *reader) consume(p int32) {
	offsets := ask[*kmsg.OffsetFetchResponse](r, r.coordinator,
		&kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{
			Group: r.group, MemberID: &r.id, MemberEpoch: r.epoch,
			Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, Partitions: []int32{p}}},
		}}})
	if offsets == nil || offsets.Groups[0].ErrorCode != 0 {
		return
	}
	next := max(offsets.Groups[0].Topics[0].Partitions[0].Offset, 0)
	fetched := ask[*kmsg.FetchResponse](r, r.leaders[p], &kmsg.FetchRequest{
		Version: 4, ReplicaID: -1, MaxBytes: 1 << 20, Topics: []kmsg.FetchRequestTopic{{
			Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: p, FetchOffset: next, PartitionMaxBytes: 1 << 20}},
		}},
	})
	if fetched == nil {
		return
	}
	r.locked(func() {
		for b, rest, err := record.Next(fetched.Topics[0].Partitions[0].RecordBatches); err == nil; b, rest, err = record.Next(rest) {
			for next = b.BaseOffset(); next <= b.LastOffset(); next++ {
				r.read[r.group][place{p, next}] = true
			}
		}
	})
	resp := ask[*kmsg.OffsetCommitResponse](r, r.coordinator,
		&kmsg.OffsetCommitRequest{Version: 9, Group: r.group, MemberID: r.id, Generation: r.epoch,
			Topics: []kmsg.OffsetCommitRequestTopic{
				{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p, Offset: next}}},
			}})
	if resp != nil && resp.Topics[0].Partitions[0].ErrorCode == 0 {
		r.locked(func() { r.commits[r.group]++ })
	}
}

// share adds a partition to the share session with the partition's leader. It then fetches and
// acknowledges records. Partitions are never removed from a session, so several members end up
// competing for the same partition.
func (r *reader) share(p int32) {
	id := max(r.leaders[p], 0)
	resp := ask[*kmsg.ShareFetchResponse](r, id, &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &r.group, MemberID: &r.id, ShareSessionEpoch: r.sessions[id],
		MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: r.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: p}}}},
	})
	r.sessions[id]++
	if resp == nil || resp.ErrorCode != 0 {
		r.sessions[id] = 0
		return
	}
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			if len(got.AcquiredRecords) > 0 && r.pause(10*time.Millisecond) {
				r.acknowledge(id, &got)
			}
		}
	}
}

// acknowledge acknowledges the records of one share fetch. It rejects some, releases some on their
// first delivery, and accepts the rest.
//
// The request also accepts an earlier record a second time. That duplicate must not change whether
// the request succeeds. The locks of one fetch expire together, so a success proves that the member
// still held all fetched records.
func (r *reader) acknowledge(id int32, got *kmsg.ShareFetchResponseTopicPartition) {
	const accept, release, reject = 1, 2, 3
	var accepted []place
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: got.Partition}
	for _, offset := range r.finished[got.Partition] {
		if offset < got.AcquiredRecords[0].FirstOffset {
			again := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{accept},
			}
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, again)
		}
	}
	for _, a := range got.AcquiredRecords {
		batch := kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: a.FirstOffset, LastOffset: a.LastOffset}
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			kind := int8(accept)
			switch {
			case offset%50 == 0:
				kind = reject
			case offset%7 == 0 && a.DeliveryCount == 1:
				kind = release
			default:
				accepted = append(accepted, place{got.Partition, offset})
			}
			batch.AcknowledgeTypes = append(batch.AcknowledgeTypes, kind)
		}
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, batch)
	}
	resp := ask[*kmsg.ShareAcknowledgeResponse](r, id, &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &r.group, MemberID: &r.id, ShareSessionEpoch: r.sessions[id],
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: r.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}},
	})
	confirmed := 0
	r.sessions[id]++
	switch {
	case resp == nil:
	case resp.ErrorCode != 0, resp.Topics[0].Partitions[0].ErrorCode == kerr.InvalidRecordState.Code:
		return
	case resp.Topics[0].Partitions[0].ErrorCode == 0:
		confirmed = 1
	}
	if confirmed == 1 && len(accepted) > 0 {
		r.finished[got.Partition] = []int64{accepted[0].offset}
	}
	r.locked(func() {
		r.commits[r.group] += confirmed
		for _, at := range accepted {
			r.accepted[at] += confirmed
		}
	})
}
