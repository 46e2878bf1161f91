package doctor

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timestamps of ListOffsets that stand for places in a log.
const (
	latestOffset     = -1
	localStartOffset = -4
	notCopiedOffset  = -6
)

// tieredLog is what the leader of a tiered partition says about its log.
type tieredLog struct {
	ident.TopicPartition
	LocalStart int64 `json:"localStartOffset"`
	NotCopied  int64 `json:"firstOffsetNotCopied"`
	End        int64 `json:"highWatermark"`
}

func (t *topic) tiered() bool { return t.settings["remote.storage.enable"] == "true" }

// tieredLogs asks about the tiered partitions that the broker leads. The offsets are read from the lowest to the highest, so that
// they are in order although the log moves on.
func (v *visit) tieredLogs(ctx context.Context) error {
	led := slices.DeleteFunc(v.facts.ledBy(v.broker), func(p ident.TopicPartition) bool { return !v.facts.topic(p.Topic).tiered() })
	starts, err := v.listOffsets(ctx, led, localStartOffset, readUncommitted, checkTiered)
	if err != nil {
		return err
	}
	notCopied, err := v.listOffsets(ctx, led, notCopiedOffset, readUncommitted, checkTiered)
	if err != nil {
		return err
	}
	ends, err := v.listOffsets(ctx, led, latestOffset, readUncommitted, checkTiered)
	if err != nil {
		return err
	}
	for _, p := range led {
		start, hasStart := starts[p]
		next, hasNext := notCopied[p]
		end, hasEnd := ends[p]
		switch {
		case !hasStart || !hasNext || !hasEnd:
		case next < 0:
			v.missed(named("topic", p.Topic), errors.New("a leader does not know yet what is copied"), checkTiered)
		default:
			v.broker.Tiered = append(v.broker.Tiered, tieredLog{TopicPartition: p, LocalStart: start, NotCopied: next, End: end})
		}
	}
	return nil
}

// The isolation levels of ListOffsets.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// listOffsets returns the offsets of partitions that the broker leads. One with an error is left out, and is a gap in the check.
func (v *visit) listOffsets(ctx context.Context, led []ident.TopicPartition, timestamp int64, isolation int8, check string) (map[ident.TopicPartition]int64, error) {
	if len(led) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.IsolationLevel = isolation
	ident.ByTopic(led, func(topic string, partitions []int32) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, id := range partitions {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = id
			p.Timestamp = timestamp
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	})
	resp, err := req.RequestWith(ctx, v.conn)
	if err != nil {
		return nil, err
	}
	offsets := map[ident.TopicPartition]int64{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if !v.missed(named("topic", t.Topic), kerr.ErrorForCode(p.ErrorCode), check) {
				offsets[at(t.Topic, p.Partition)] = p.Offset
			}
		}
	}
	return offsets, nil
}
