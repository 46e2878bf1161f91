package doctor

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/config"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// tieredLog contains the offsets that the leader of a tiered partition reports.
type tieredLog struct {
	ident.TopicPartition
	LocalStart int64 `json:"localStartOffset"`
	NotCopied  int64 `json:"firstOffsetNotCopied"`
	End        int64 `json:"highWatermark"`
}

func (t *topic) tiered() bool { return config.IsTiered(t.settings) }

// tieredLogs reads the offsets of the tiered partitions that the broker leads. It reads the lowest
// offset first and the highest last, so that the offsets stay ordered even while the log advances.
func (v *visit) tieredLogs(ctx context.Context) error {
	led := slices.DeleteFunc(v.facts.ledBy(v.broker), func(p ident.TopicPartition) bool { return !v.facts.topic(p.Topic).tiered() })
	starts, err := v.listOffsets(ctx, led, request.EarliestLocal)
	if err != nil {
		return err
	}
	notCopied, err := v.listOffsets(ctx, led, request.EarliestPendingUpload)
	if err != nil {
		return err
	}
	ends, err := v.listOffsets(ctx, led, request.Latest)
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
			v.recordGap(named("topic", p.Topic), errors.New("a leader does not know yet what is copied"), checkTiered)
		default:
			v.broker.Tiered = append(v.broker.Tiered, tieredLog{TopicPartition: p, LocalStart: start, NotCopied: next, End: end})
		}
	}
	return nil
}

// listOffsets returns the offsets of partitions that the broker leads. If a partition has an error,
// the partition is omitted, and the check is reported as incomplete.
func (v *visit) listOffsets(ctx context.Context, led []ident.TopicPartition, timestamp int64) (map[ident.TopicPartition]int64, error) {
	if len(led) == 0 {
		return nil, nil
	}
	listed, err := request.ListOffsets(ctx, v.conn, request.NewListOffsets(timestamp, led...))
	if err != nil {
		return nil, err
	}
	offsets := map[ident.TopicPartition]int64{}
	for _, p := range ident.SortedPartitions(listed) {
		if !v.recordGap(named("topic", p.Topic), kerr.ErrorForCode(listed[p].ErrorCode), checkTiered) {
			offsets[p] = listed[p].Offset
		}
	}
	return offsets, nil
}
