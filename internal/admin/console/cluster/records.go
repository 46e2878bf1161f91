package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ForScans returns the client as package scan needs it. A cancelled request would close a
// connection that the session's other pages share. So a scan that is stopped only ceases to wait
// for its answer.
func (c *Client) ForScans() scan.Cluster { return scanned{uncancelled(c), c} }

type scanned struct {
	kmsg.Requestor
	client *Client
}

func (s scanned) At(id int32) kmsg.Requestor { return uncancelled(s.client.kafka.Broker(int(id))) }

func uncancelled(to kmsg.Requestor) kmsg.Requestor {
	const timeout = 30 * time.Second
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return request.Await(ctx, func(done func(kmsg.Response, error)) {
			go func() {
				detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
				defer cancel()
				done(to.Request(detached, req))
			}()
		})
	})
}

// DeleteRecords deletes a topic's records before the given offsets, which are indexed by partition.
// An error in one partition does not stop the others.
func (c *Client) DeleteRecords(ctx context.Context, topic *Topic, offsets map[int32]int64, timeoutMs int32) error {
	led := map[int32][]kmsg.DeleteRecordsRequestTopicPartition{}
	for i, offset := range offsets {
		p := topic.Partition(i)
		if p == nil || p.End < 0 {
			return fmt.Errorf("nothing is deleted, because partition %d has no leader that answers", i)
		}
		led[p.Leader] = append(led[p.Leader], kmsg.DeleteRecordsRequestTopicPartition{Partition: i, Offset: offset})
	}
	var failed error
	done := 0
	for leader, partitions := range led {
		req := kmsg.DeleteRecordsRequest{
			Topics:        []kmsg.DeleteRecordsRequestTopic{{Topic: topic.Name, Partitions: partitions}},
			TimeoutMillis: timeoutMs,
		}
		resp, err := req.RequestWith(ctx, c.At(leader))
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		for _, p := range resp.Topics[0].Partitions {
			failed = cmp.Or(failed, Refusal(p.ErrorCode, nil))
			if p.ErrorCode == 0 {
				done++
			}
		}
	}
	if failed != nil {
		return fmt.Errorf("%d of %d partitions have confirmed the deletion: %w", done, len(offsets), failed)
	}
	return nil
}
