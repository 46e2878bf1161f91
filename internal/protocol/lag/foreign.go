package lag

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

const readCommitted = 1

// inspectForeign finds the lags at a leader that is Apache Kafka. ends has the high watermarks.
func (m *Meter) inspectForeign(
	ctx context.Context, id int32, leader kmsg.Requestor, open map[ident.TopicPartition][]asked, ends request.Offsets,
) error {
	partitions := ident.SortedPartitions(open)
	starts, startsErr := request.ListOffsets(ctx, leader, request.NewListOffsets(request.Earliest, partitions...))
	req := request.NewListOffsets(request.Latest, partitions...)
	req.IsolationLevel = readCommitted
	stables, stablesErr := request.ListOffsets(ctx, leader, req)
	failed := cmp.Or(startsErr, stablesErr)

	var inquiries []Inquiry
	var results []*Lag
	for name, some := range open {
		start, startErr := starts.Of(name)
		stable, stableErr := stables.Of(name)
		failed = cmp.Or(failed, startErr, stableErr)
		end := ends[name]
		p := &Partition{
			Log:         foreignLog{leader, name, some[0].topicID},
			ID:          ident.TopicIDPartition{TopicID: some[0].topicID, Partition: name.Partition},
			LeaderEpoch: end.LeaderEpoch,
			Start:       start, Stable: min(stable, end.Offset), HighWatermark: end.Offset, LocalStart: math.MaxInt64,
			Device: fmt.Sprint(id), foreign: true,
		}
		if p.ID.TopicID.IsZero() { // Before Apache Kafka 2.8, only the name tells topics apart.
			sum := sha256.Sum256([]byte(name.Topic))
			p.ID.TopicID = ident.UUID(sum[:len(p.ID.TopicID)])
		}
		for _, a := range some {
			if startErr == nil && stableErr == nil {
				inquiries = append(inquiries, Inquiry{p, a.question(m.Count)})
				results = append(results, a.result)
			} else if a.Offset >= 0 {
				a.result.Offsets = max(end.Offset-a.Offset, 0)
			}
		}
	}
	for i, l := range m.foreign.Inspect(ctx, inquiries) {
		*results[i] = l
	}
	return failed
}

// foreignLog is a Log that is read with the requests of a consumer.
type foreignLog struct {
	leader  kmsg.Requestor
	name    ident.TopicPartition
	topicID ident.UUID
}

func (f foreignLog) Read(ctx context.Context, offset int64, maxBytes int, committed bool, visit func(Batches) error) error {
	from := request.FetchFrom(f.name.Partition, request.NoEpoch, offset, int32(maxBytes))
	req := request.NewFetch(request.Topic{Name: f.name.Topic, ID: f.topicID}, int32(maxBytes), from)
	if committed {
		req.IsolationLevel = readCommitted
	}
	resp, err := req.RequestWith(ctx, f.leader)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return cmp.Or(kerr.ErrorForCode(resp.ErrorCode), request.ErrIncomplete)
	}
	p := &resp.Topics[0].Partitions[0]
	// An empty response proves nothing: the leader may wait for its remote store.
	if p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
		return cmp.Or(kerr.ErrorForCode(p.ErrorCode), request.ErrIncomplete)
	}
	return visit(Batches{bytes.NewReader(p.RecordBatches), int64(len(p.RecordBatches)), p.AbortedTransactions})
}

func (f foreignLog) Search(ctx context.Context, ms int64) (offset, timestampMs int64, err error) {
	offsets, err := request.ListOffsets(ctx, f.leader, request.NewListOffsets(ms, f.name))
	found, answered := offsets[f.name]
	if !answered {
		return Unknown, Unknown, cmp.Or(err, request.ErrIncomplete)
	}
	return found.Offset, found.Timestamp, kerr.ErrorForCode(found.ErrorCode)
}

func (foreignLog) Written(int64) (begunMs, writtenMs int64) { return 0, 0 }
