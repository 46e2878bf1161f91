package share

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// summariesPerRequest limits the partitions in one ReadShareGroupStateSummary request. A large
// request would delay the writes of acknowledgements that use the same connection.
const summariesPerRequest = 500

// MissingState returns the subset of partitions for which the share coordinator has no state of the
// group. It blocks, and retries failed lookups until ctx ends.
func (m *Manager) MissingState(ctx context.Context, group string, partitions []ident.TopicIDPartition) map[ident.TopicIDPartition]bool {
	missing := map[ident.TopicIDPartition]bool{}
	unanswered := slices.Clone(partitions)
	for {
		summaries := m.summaries(ctx, group, unanswered)
		image := m.o.Image()
		unanswered = slices.DeleteFunc(unanswered, func(tp ident.TopicIDPartition) bool {
			summary, answered := summaries[tp]
			if answered && !summary.ProvesState() {
				missing[tp] = true
			}
			return answered || !Exists(image, tp.TopicID, tp.Partition)
		})
		if len(unanswered) == 0 || !clock.Sleep(ctx, time.Second) {
			return missing
		}
	}
}

// summaries reads the state summary of each partition once, and omits the partitions whose lookup
// fails. Each broker gets one request at a time.
func (m *Manager) summaries(
	ctx context.Context, group string, partitions []ident.TopicIDPartition,
) map[ident.TopicIDPartition]sharestate.Result {
	topic := m.o.Image().Topic(ident.ShareStateTopic)
	if topic == nil {
		return nil
	}
	byBroker := map[int32][]ident.TopicIDPartition{}
	for _, tp := range partitions {
		key := sharestate.Key{Group: group, TopicID: tp.TopicID, Partition: tp.Partition}
		broker := topic.Partitions[coordinator.PartitionOf(key.String(), int32(len(topic.Partitions)))].Leader
		byBroker[broker] = append(byBroker[broker], tp)
	}
	summaries := make(map[ident.TopicIDPartition]sharestate.Result, len(partitions))
	var mu sync.Mutex
	var asking sync.WaitGroup
	for broker, all := range byBroker {
		asking.Go(func() {
			for some := range slices.Chunk(all, summariesPerRequest) {
				resp := m.askForSummaries(ctx, broker, summaryRequest(group, some, 0))
				if resp == nil {
					return
				}
				mu.Lock()
				copySummaries(summaries, resp)
				mu.Unlock()
			}
		})
	}
	asking.Wait()
	return summaries
}

// askForSummaries sends req to the share coordinator on a broker. It returns nil if the request
// fails.
func (m *Manager) askForSummaries(ctx context.Context, broker int32, req kmsg.Request) *kmsg.ReadShareGroupStateSummaryResponse {
	var resp kmsg.Response
	if broker == m.o.NodeID {
		resp = m.Coordinate(req)
	} else {
		resp, _ = m.send(ctx, broker, req)
	}
	summaries, _ := resp.(*kmsg.ReadShareGroupStateSummaryResponse)
	return summaries
}

func summaryRequest(group string, partitions []ident.TopicIDPartition, leaderEpoch int32) kmsg.Request {
	req := &kmsg.ReadShareGroupStateSummaryRequest{GroupID: group}
	for i, tp := range partitions {
		if i == 0 || partitions[i-1].TopicID != tp.TopicID {
			req.Topics = append(req.Topics, kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: tp.TopicID})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ReadShareGroupStateSummaryRequestTopicPartition{
			Partition: tp.Partition, LeaderEpoch: leaderEpoch,
		})
	}
	return req
}

func copySummaries(summaries map[ident.TopicIDPartition]sharestate.Result, resp *kmsg.ReadShareGroupStateSummaryResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				state := sharestate.State{StateEpoch: p.StateEpoch, StartOffset: p.StartOffset}
				summaries[ident.TopicIDPartition{TopicID: t.TopicID, Partition: p.Partition}] = sharestate.Result{State: state}
			}
		}
	}
}
