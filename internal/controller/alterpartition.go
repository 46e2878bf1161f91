package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterPartition handles AlterPartition (KIP-497, KIP-704, KIP-903): a leader changes its ISR.
func (m *machine) alterPartition(e env, req *kmsg.AlterPartitionRequest) decision {
	resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
	if _, err := m.checkEpoch(req.BrokerID, req.BrokerEpoch); err != nil {
		return decision{reply: failAll(req, err)}
	}
	var records []metadata.Record
	for _, t := range req.Topics {
		answer := kmsg.NewAlterPartitionResponseTopic()
		answer.TopidID = t.TopicID
		topic := m.hard.image.TopicByID(t.TopicID)
		for i := range t.Partitions {
			p := kmsg.NewAlterPartitionResponseTopicPartition()
			p.Partition = t.Partitions[i].Partition
			record, err := m.alterISR(e, req, topic, &t.Partitions[i], &p)
			p.ErrorCode = err.errorCode()
			if record != nil {
				records = append(records, record)
			}
			answer.Partitions = append(answer.Partitions, p)
		}
		resp.Topics = append(resp.Topics, answer)
	}
	return decision{records: records, splittable: true, reply: resp}
}

// alterISR handles one partition of an AlterPartition request. It may return both a record and an
// error: if the change moves the leadership to another broker, the old leader gets
// NEW_LEADER_ELECTED.
func (m *machine) alterISR(
	e env, req *kmsg.AlterPartitionRequest, topic *metadata.Topic,
	want *kmsg.AlterPartitionRequestTopicPartition, answer *kmsg.AlterPartitionResponseTopicPartition,
) (metadata.Record, *apiError) {
	if topic == nil {
		return nil, standardError(kerr.UnknownTopicID)
	}
	at, ok := m.at(e, topic, want.Partition)
	if !ok {
		return nil, standardError(kerr.UnknownTopicOrPartition)
	}
	p := at.p
	isr, err := m.checkISR(req, p, want)
	if err != nil {
		return nil, err
	}
	c := m.changeOf(e, at)
	c.isr, c.recovery = isr, metadata.LeaderRecoveryState(want.LeaderRecoveryState)
	c.news.progress = logreport.ProgressOf(want)
	r := c.record()
	var record metadata.Record
	if r != nil {
		record = r
		p = p.Merge(r)
		if p.Leader != req.BrokerID {
			return record, standardError(kerr.NewLeaderElected)
		}
	}
	answer.LeaderID, answer.LeaderEpoch, answer.PartitionEpoch = p.Leader, p.LeaderEpoch, p.PartitionEpoch
	answer.ISR, answer.LeaderRecoveryState = p.ISR, int8(p.RecoveryState)
	return record, nil
}

func (m *machine) checkISR(
	req *kmsg.AlterPartitionRequest, p *metadata.Partition, want *kmsg.AlterPartitionRequestTopicPartition,
) ([]int32, *apiError) {
	members := want.NewEpochISR
	if req.Version < 3 {
		members = nil
		for _, id := range want.NewISR {
			members = append(members, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: id, BrokerEpoch: -1})
		}
	}
	isr := make([]int32, len(members))
	for i, b := range members {
		isr[i] = b.BrokerID
	}
	recovering := want.LeaderRecoveryState == int8(metadata.LeaderRecovering)
	switch {
	// The partition leader knows a newer leader or partition epoch than this controller does. So
	// another controller must have become active.
	case want.LeaderEpoch > p.LeaderEpoch || want.PartitionEpoch > p.PartitionEpoch:
		return nil, standardError(kerr.NotController)
	case want.LeaderEpoch < p.LeaderEpoch:
		return nil, standardError(kerr.FencedLeaderEpoch)
	case req.BrokerID != p.Leader:
		return nil, standardError(kerr.InvalidRequest)
	// The request was built on an older ISR, or was delayed. Accepting it could bring back a
	// replica that has since been removed, and that lacks the records committed after its removal.
	case want.PartitionEpoch < p.PartitionEpoch:
		return nil, standardError(kerr.InvalidUpdateVersion)
	case !isSubset(isr, p.Replicas) || !slices.Contains(isr, p.Leader):
		return nil, standardError(kerr.InvalidRequest)
	case want.LeaderRecoveryState < 0 || want.LeaderRecoveryState > int8(metadata.LeaderRecovering):
		return nil, standardError(kerr.InvalidRequest)
	case recovering && (len(isr) > 1 || p.RecoveryState == metadata.LeaderRecovered):
		return nil, standardError(kerr.InvalidRequest)
	}
	if slices.Equal(isr, p.ISR) && logreport.ProgressOf(want) != nil {
		// The leader has sent this request only to report its committed offsets, and the ISR is
		// unchanged. Do not check that the members are eligible. A refusal could stall the
		// partition, because the leader may not be able to commit more records until this request
		// succeeds.
		return isr, nil
	}
	for _, member := range members {
		if m.isHung(p, member.BrokerID) && !p.InISR(member.BrokerID) {
			return nil, standardError(kerr.IneligibleReplica)
		}
		b := m.hard.image.Broker(member.BrokerID)
		// Refuse a follower whose broker epoch has changed since its last fetch, because it may
		// have lost records in the restart (KIP-903). Refuse a fenced broker too: fencing removes a
		// broker from the ISRs only once, so nothing would remove it again.
		if !b.IsActive() || !b.IsOnlineDir(p.Dir(member.BrokerID)) ||
			member.BrokerEpoch != -1 && member.BrokerEpoch != b.Epoch {
			return nil, standardError(kerr.IneligibleReplica)
		}
	}
	return isr, nil
}

// isSubset reports whether members is a non-empty subset of set without duplicates.
func isSubset(members, set []int32) bool {
	return len(members) > 0 && len(slices.Compact(sorted(members))) == len(members) && containsAll(set, members)
}
