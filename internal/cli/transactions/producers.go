package transactions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// activeProducer is a producer's state in one partition. StartOffset is nil if the producer has no
// open transaction in that partition.
type activeProducer struct {
	ProducerID       int64  `json:"producerId"`
	Epoch            int32  `json:"producerEpoch"`
	CoordinatorEpoch int32  `json:"latestCoordinatorEpoch"`
	LastSequence     int32  `json:"lastSequence"`
	LastTimestamp    int64  `json:"lastTimestamp"`
	StartOffset      *int64 `json:"currentTransactionStartOffset"`
}

func (f *options) describeProducers(ctx context.Context) error {
	p := ident.TopicPartition{Topic: f.topic.Value(), Partition: int32(f.partition.Int())}
	producers, err := f.producersOf(ctx, p)
	if err != nil {
		on := "leader"
		if f.broker.Seen() {
			on = "broker " + f.broker.Value()
		}
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Failed to describe producers for partition %s on %s: %w", p, on, err)
	}
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, append([]activeProducer{}, producers...))
	}
	rows := [][]string{
		{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"},
	}
	for _, a := range producers {
		rows = append(rows, []string{
			fmt.Sprint(a.ProducerID), fmt.Sprint(a.Epoch), fmt.Sprint(a.CoordinatorEpoch),
			fmt.Sprint(a.LastSequence), fmt.Sprint(a.LastTimestamp), orNone(a.StartOffset),
		})
	}
	tool.PrintTable(f.io.Out, rows)
	return nil
}

// producersOf asks a partition's leader, or the replica of --broker-id, for the producers of one
// partition.
func (f *options) producersOf(ctx context.Context, p ident.TopicPartition) ([]activeProducer, error) {
	all, err := f.producersOfAll(ctx, []ident.TopicPartition{p})
	return all[p], err
}

// producersOfAll is like producersOf, but for several partitions. It fails if any partition fails.
func (f *options) producersOfAll(
	ctx context.Context, partitions []ident.TopicPartition,
) (map[ident.TopicPartition][]activeProducer, error) {
	req := request.NewDescribeProducers(partitions...)
	var responses []*kmsg.DescribeProducersResponse
	if f.broker.Seen() {
		resp, err := req.RequestWith(ctx, f.client.Broker(f.broker.Int()))
		if err != nil {
			return nil, err
		}
		responses = append(responses, resp)
	} else {
		for _, shard := range f.client.RequestSharded(ctx, req) {
			if shard.Err != nil {
				return nil, shard.Err
			}
			responses = append(responses, shard.Resp.(*kmsg.DescribeProducersResponse))
		}
	}
	all := map[ident.TopicPartition][]activeProducer{}
	for _, resp := range responses {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, errors.New(tool.KafkaMessage(err, p.ErrorMessage))
				}
				for _, a := range p.ActiveProducers {
					producer := activeProducer{
						ProducerID:       a.ProducerID,
						Epoch:            a.ProducerEpoch,
						CoordinatorEpoch: a.CoordinatorEpoch,
						LastSequence:     a.LastSequence,
						LastTimestamp:    a.LastTimestamp,
					}
					if start := a.CurrentTxnStartOffset; start >= 0 {
						producer.StartOffset = &start
					}
					key := ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					all[key] = append(all[key], producer)
				}
			}
		}
	}
	return all, nil
}

// abort writes an abort marker for a hanging transaction.
func (f *options) abort(ctx context.Context) error {
	p := ident.TopicPartition{Topic: f.topic.Value(), Partition: int32(f.partition.Int())}
	marker := kmsg.NewWriteTxnMarkersRequestMarker()
	if f.start.Seen() {
		producers, err := f.producersOf(ctx, p)
		if err != nil {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("Failed to validate producer state for partition %s: %w", p, err)
		}
		i := slices.IndexFunc(producers, func(a activeProducer) bool { return a.StartOffset != nil && *a.StartOffset == f.start.Int64() })
		if i < 0 {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("Could not find any open transactions starting at offset %s on partition %s", f.start.Value(), p)
		}
		marker.ProducerID, marker.ProducerEpoch = producers[i].ProducerID, int16(producers[i].Epoch)
		marker.CoordinatorEpoch = producers[i].CoordinatorEpoch
	} else {
		marker.ProducerID, marker.ProducerEpoch, marker.CoordinatorEpoch =
			f.producer.Int64(), int16(f.epoch.Int()), int32(f.coordinatorEpoch.Int())
	}
	// The coordinator epoch is -1 if the producer has no marker in this partition yet. Use 0, which
	// cannot fence a real coordinator.
	marker.CoordinatorEpoch = max(marker.CoordinatorEpoch, 0)
	topic := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
	topic.Topic, topic.Partitions = p.Topic, []int32{p.Partition}
	marker.Topics = append(marker.Topics, topic)
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = append(req.Markers, marker)
	failed := func(err error) error {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Failed to abort transaction of producer %d with epoch %d on %s: %w",
			marker.ProducerID, marker.ProducerEpoch, p, err)
	}
	for _, shard := range f.client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return failed(shard.Err)
		}
		for _, m := range shard.Resp.(*kmsg.WriteTxnMarkersResponse).Markers {
			for _, t := range m.Topics {
				for _, p := range t.Partitions {
					if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
						return failed(errors.New(tool.KafkaMessage(err, nil)))
					}
				}
			}
		}
	}
	return nil
}

// hangingTransaction is an open transaction that no coordinator knows.
type hangingTransaction struct {
	Topic            string `json:"topic"`
	Partition        int32  `json:"partition"`
	ProducerID       int64  `json:"producerId"`
	Epoch            int32  `json:"producerEpoch"`
	CoordinatorEpoch int32  `json:"coordinatorEpoch"`
	StartOffset      int64  `json:"startOffset"`
	LastTimestamp    int64  `json:"lastTimestamp"`
	DurationMinutes  int64  `json:"durationMinutes"`
}

// hangingBatch bounds how many partitions one request asks about.
const hangingBatch = 500

// findHanging finds transactions that have been open in a partition for too long and that no
// coordinator knows: nobody will write their marker.
func (f *options) findHanging(ctx context.Context) error {
	partitions, err := f.partitionsToSearch(ctx)
	if err != nil {
		return err
	}
	limit := f.now().Add(-time.Duration(f.maxTimeout.Int()) * time.Minute).UnixMilli()
	var candidates []hangingTransaction
	for batch := range slices.Chunk(partitions, hangingBatch) {
		producers, err := f.producersOfAll(ctx, batch)
		if err != nil {
			//nolint:staticcheck // Kafka's words
			return fmt.Errorf("Failed to describe producers for %d partitions: %w", len(batch), err)
		}
		for _, p := range batch {
			for _, a := range producers[p] {
				if a.StartOffset != nil && a.LastTimestamp < limit {
					candidates = append(candidates, hangingTransaction{
						p.Topic, p.Partition, a.ProducerID, a.Epoch, a.CoordinatorEpoch, *a.StartOffset,
						a.LastTimestamp, (f.now().UnixMilli() - a.LastTimestamp) / time.Minute.Milliseconds(),
					})
				}
			}
		}
	}
	hanging, err := f.unknownToCoordinators(ctx, candidates)
	if err != nil {
		return err
	}
	if f.JSON() {
		return tool.PrintJSON(f.io.Out, append([]hangingTransaction{}, hanging...))
	}
	rows := [][]string{
		{"Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)"},
	}
	for _, h := range hanging {
		rows = append(rows, []string{
			h.Topic, fmt.Sprint(h.Partition), fmt.Sprint(h.ProducerID), fmt.Sprint(h.Epoch), fmt.Sprint(h.CoordinatorEpoch),
			fmt.Sprint(h.StartOffset), fmt.Sprint(h.LastTimestamp), fmt.Sprint(h.DurationMinutes),
		})
	}
	tool.PrintTable(f.io.Out, rows)
	return nil
}

// partitionsToSearch returns the partitions that --topic, --partition and --broker-id select.
func (f *options) partitionsToSearch(ctx context.Context) ([]ident.TopicPartition, error) {
	if f.topic.Seen() && f.partition.Seen() {
		return []ident.TopicPartition{{Topic: f.topic.Value(), Partition: int32(f.partition.Int())}}, nil
	}
	req := request.NewMetadata(f.topic.Value())
	if !f.topic.Seen() {
		req.Topics = nil // A null list selects all topics.
	}
	resp, err := req.RequestWith(ctx, f.client)
	if err != nil {
		return nil, fmt.Errorf("Failed to list topics: %w", err) //nolint:staticcheck // Kafka's words
	}
	var all []ident.TopicPartition
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("Failed to describe 1 topics: %s", tool.KafkaMessage(err, nil))
		}
		for _, p := range t.Partitions {
			if t.Topic != nil && (!f.broker.Seen() || slices.Contains(p.Replicas, int32(f.broker.Int()))) {
				all = append(all, ident.TopicPartition{Topic: *t.Topic, Partition: p.Partition})
			}
		}
	}
	slices.SortFunc(all, ident.TopicPartition.Compare)
	return all, nil
}

// unknownToCoordinators returns those of the given open transactions that no coordinator will end.
// Either no coordinator knows the producer, or the producer's current transaction does not include
// the partition.
func (f *options) unknownToCoordinators(ctx context.Context, candidates []hangingTransaction) (hanging []hangingTransaction, err error) {
	if len(candidates) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrListTransactionsRequest()
	for _, c := range candidates {
		if !slices.Contains(req.ProducerIDFilters, c.ProducerID) {
			req.ProducerIDFilters = append(req.ProducerIDFilters, c.ProducerID)
		}
	}
	listed, err := f.ask(ctx, req)
	if err != nil {
		//nolint:staticcheck // Kafka's words
		return nil, fmt.Errorf("Failed to list transactions for %d producers: %w", len(req.ProducerIDFilters), err)
	}
	known := map[int64][]ident.TopicPartition{}
	for _, t := range listed {
		d, err := f.describeID(ctx, t.ID)
		var unknown errUnknownTransaction
		switch {
		case errors.As(err, &unknown):
		case err != nil:
			//nolint:staticcheck // Kafka's words
			return nil, fmt.Errorf("Failed to describe %d transactions: %w", len(listed), err)
		default:
			known[t.ProducerID] = append(known[t.ProducerID], d.Partitions...)
		}
	}
	for _, c := range candidates {
		if !slices.Contains(known[c.ProducerID], ident.TopicPartition{Topic: c.Topic, Partition: c.Partition}) {
			hanging = append(hanging, c)
		}
	}
	return hanging, nil
}
