package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Queue is a topic on one broker that share consumers drain. Each fetch accepts the records of the
// previous fetch.
type Queue struct {
	Addr, Topic           string
	ClientAddr            string // the address that the consumers connect to
	Dial                  Dialer // the consumers' dialer; must not be DialTLS
	Partitions, Consumers int    // Consumers is per partition
	Records               int64  // records per partition
}

// Prepare creates a share group that starts at offset 0, and returns the topic's id.
func (q Queue) Prepare(ctx context.Context, group string) (id [16]byte, err error) {
	addr, err := Coordinator(ctx, q.Addr, group)
	if err != nil {
		return id, err
	}
	c, err := Dial(ctx, addr)
	if err != nil {
		return id, err
	}
	defer c.Close()
	t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: q.Topic}
	for p := range int32(q.Partitions) {
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p})
	}
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		resp, err := do[*kmsg.AlterShareGroupOffsetsResponse](c, &kmsg.AlterShareGroupOffsetsRequest{
			GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t},
		})
		if err == nil {
			if err = kerr.ErrorForCode(resp.ErrorCode); err == nil {
				return resp.Topics[0].TopicID, nil
			}
		}
		if !kerr.IsRetriable(err) {
			return id, err
		}
	}
	return id, ctx.Err()
}

// Empty consumes the topic until the share group has accepted all records. It calls the callback
// once all consumers have connected and logged in.
func (q Queue) Empty(ctx context.Context, group string, topicID [16]byte, connected func()) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	errs, delivered := make([]error, q.Partitions*q.Consumers), make([]atomic.Int64, q.Partitions)
	var conns []*Conn
	for range errs {
		c, err := connect(ctx, q.Dial, q.ClientAddr)
		if err != nil {
			return err
		}
		defer c.Close()
		conns = append(conns, c)
	}
	connected()
	for i, c := range conns {
		p := i % q.Partitions
		req := &kmsg.ShareFetchRequest{
			Version: 2, GroupID: &group, MemberID: new(fmt.Sprint("member-", i)),
			MaxWaitMillis: 5, MinBytes: 1, MaxBytes: 50 << 20, MaxRecords: 500, BatchSize: 500,
			Topics: []kmsg.ShareFetchRequestTopic{
				{TopicID: topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: int32(p)}}},
			},
		}
		wg.Go(func() { errs[i] = q.consume(ctx, c, req, &delivered[p]) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (q Queue) consume(ctx context.Context, c *Conn, req *kmsg.ShareFetchRequest, delivered *atomic.Int64) error {
	acks := &req.Topics[0].Partitions[0].AcknowledgementBatches
	for ; delivered.Load() < q.Records || *acks != nil; req.ShareSessionEpoch++ {
		resp, err := do[*kmsg.ShareFetchResponse](c, req)
		if err != nil {
			return err
		}
		var p kmsg.ShareFetchResponseTopicPartition
		if len(resp.Topics) > 0 {
			p = resp.Topics[0].Partitions[0]
		}
		if err := cmp.Or(ctx.Err(), kerr.ErrorForCode(cmp.Or(resp.ErrorCode, p.ErrorCode, p.AcknowledgeErrorCode))); err != nil {
			return err
		}
		*acks = nil
		for _, a := range p.AcquiredRecords {
			*acks = append(*acks, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: a.FirstOffset, LastOffset: a.LastOffset, AcknowledgeTypes: []int8{1},
			})
			if a.DeliveryCount == 1 {
				delivered.Add(a.LastOffset - a.FirstOffset + 1)
			}
		}
	}
	return nil
}
