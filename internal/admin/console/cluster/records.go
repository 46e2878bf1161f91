package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	scanBytes     = 32 << 20
	scanTime      = 2 * time.Second
	fetchBytes    = 256 << 10
	maxBatchBytes = 16 << 20 // maxBatchBytes limits the decompressed size of a batch.
)

// Scan reads records until its budget of bytes or time is spent. It joins no group, and uses the
// isolation level read_uncommitted.
type Scan struct {
	client    *Client
	bytesLeft int
	until     time.Time
}

// NewScan returns a Scan with a full budget of bytes and time.
func (c *Client) NewScan() *Scan { return &Scan{c, scanBytes, time.Now().Add(scanTime)} }

// Spent reports whether the scan's budget is exhausted.
func (s *Scan) Spent() bool { return s.bytesLeft <= 0 || time.Now().After(s.until) }

// Charge deducts bytes that the caller has produced, such as decoded text, from the scan's budget.
func (s *Scan) Charge(bytes int) { s.bytesLeft -= bytes }

// Read calls visit for each record in [offset, end), until visit returns false or the budget is
// spent. It returns the offset at which to resume. A record's bytes are valid only during the call
// of visit.
func (s *Scan) Read(ctx context.Context, p *Partition, offset, end int64, visit func(record.Batch, record.Record) bool) (int64, error) {
	failed := func(err error) (int64, error) {
		return offset, fmt.Errorf("cannot read partition %d at offset %d: %w", p.Partition, offset, err)
	}
	for offset < end && !s.Spent() {
		data, err := s.fetch(ctx, p, offset)
		if err != nil {
			return failed(err)
		}
		if len(data) == 0 { // compaction has removed the rest
			return end, nil
		}
		batch, data, err := record.Next(data)
		if err != nil {
			return failed(err)
		}
		for ; err == nil; batch, data, err = record.Next(data) { // the last batch of a response may be incomplete
			for r, err := range batch.RecordsWithin(maxBatchBytes) {
				if err != nil {
					return batch.NextOffset(),
						fmt.Errorf("skipped the offsets %d to %d of partition %d, which kafka-console-consumer may read: %w",
							batch.BaseOffset(), batch.LastOffset(), p.Partition, err)
				}
				if r.Offset >= end {
					return end, nil
				}
				s.bytesLeft -= len(r.Key) + len(r.Value) + 16
				if r.Offset >= offset && !batch.IsControl() && (!visit(batch, r) || s.Spent()) {
					return r.Offset + 1, nil
				}
			}
			offset = max(offset, batch.NextOffset())
			if offset >= end || s.Spent() {
				break
			}
		}
	}
	return offset, nil
}

func (s *Scan) fetch(ctx context.Context, p *Partition, offset int64) ([]byte, error) {
	wanted := request.FetchFrom(p.Partition, request.NoEpoch, offset, fetchBytes)
	req := request.NewFetch(request.Topic{Name: p.Topic.Name, ID: p.Topic.ID}, fetchBytes, wanted)
	// Send the request directly. If the user is throttled, request.Fetch would wait, but the page
	// should show an error at once.
	resp, err := req.RequestWith(ctx, s.client.At(p.Leader))
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return nil, cmp.Or(Refusal(resp.ErrorCode, nil), fmt.Errorf("your quota is used up; try again in %d ms", resp.ThrottleMillis))
	}
	got := resp.Topics[0].Partitions[0]
	return got.RecordBatches, Refusal(got.ErrorCode, nil)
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
