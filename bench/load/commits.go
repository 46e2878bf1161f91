package load

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Commits sends OffsetCommit requests for a group without members at a fixed interval, until ctx is
// done. It returns their latencies. Each is measured from the scheduled send time, so a stall shows
// up in every commit that it delays.
func Commits(ctx context.Context, c *Conn, group, topic string, interval time.Duration) (took []time.Duration, err error) {
	req := &kmsg.OffsetCommitRequest{Version: 8, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}},
	}}}
	for due := time.Now(); ctx.Err() == nil; due = due.Add(interval) {
		time.Sleep(time.Until(due))
		req.Topics[0].Partitions[0].Offset++
		resp, err := do[*kmsg.OffsetCommitResponse](c, req)
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		if err != nil {
			return nil, fmt.Errorf("commit of group %s: %w", group, err)
		}
		took = append(took, time.Since(due))
	}
	return took, nil
}
