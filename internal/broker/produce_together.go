package broker

import (
	"errors"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// postponedAppends collects the batches of Produce requests that arrived together on a connection,
// and appends all batches for the same partition with one write. For a small request, the write and
// its locks cost more than all other processing.
type postponedAppends struct {
	b       *Broker
	conn    *connState
	waiting []producedBatch // all postponed batches, in request order
	same    []producedBatch // the batches of the partition that Run is writing
	joined  []byte          // buffer in which writeJoined concatenates batches

	uncounted float64 // bytes not yet charged to the produce quota
}

// producedBatch is a batch of a Produce request, with its entries in the request and in the
// response.
type producedBatch struct {
	request *produceState
	part    *replica.Partition
	batch   record.Batch
	topic   *kmsg.ProduceRequestTopic
	in      *kmsg.ProduceRequestTopicPartition
	out     *kmsg.ProduceResponseTopicPartition
	refusal error // the schema validation error, or nil
}

// postpone queues a batch on its connection, to be written later by postponedAppends.Run.
func (p *produceState) postpone(w producedBatch) {
	conn := p.conn()
	if conn.postponed == nil {
		t, ok := p.b.appendsPool.Get().(*postponedAppends)
		if !ok {
			t = &postponedAppends{b: p.b}
		}
		t.conn, conn.postponed = conn, t
		p.request.Postpone(t)
	}
	p.unwritten.Add(1)
	conn.postponed.waiting = append(conn.postponed.waiting, w)
}

// Run appends the waiting batches, one partition at a time. It implements [server.Task].
func (t *postponedAppends) Run() {
	t.count()
	t.conn.postponed = nil
	for left := t.waiting; len(left) > 0; {
		// Move all batches of one partition to t.same, in request order. Batches are thus reordered
		// only across partitions, where Kafka promises no order.
		part, rest := left[0].part, left[:0]
		for _, w := range left {
			if w.part == part {
				t.same = append(t.same, w)
			} else {
				rest = append(rest, w)
			}
		}
		joined := len(t.same) > 1 && t.writeJoined()
		for _, w := range t.same {
			if !joined {
				w.write(0)
			}
			w.request.partitionWritten()
		}
		clear(t.same)
		left, t.same = rest, t.same[:0]
	}
	clear(t.waiting)
	t.waiting, t.conn = t.waiting[:0], nil
	t.b.appendsPool.Put(t)
}

// maxJoinedBatch is the size above which copying a batch into a joined write costs more than
// writing it separately.
const maxJoinedBatch = 64 << 10

// writeJoined appends the batches in t.same with one write. It returns false, having written
// nothing, if the caller must append them one by one. That is the case if a batch exceeds
// maxJoinedBatch, or if the batches may need different results, for example because one is invalid
// or a duplicate.
func (t *postponedAppends) writeJoined() bool {
	first := t.same[0]
	t.joined = t.joined[:0]
	for _, w := range t.same {
		if w.request.Acks != first.request.Acks || t.conn.gaps.open.Load() > 0 || len(w.batch) > maxJoinedBatch || w.refusal != nil {
			return false
		}
		t.joined = append(t.joined, w.batch...)
	}
	info, err := first.part.AppendGuarded(t.joined, first.request.Acks, replica.NoEpoch, log.Client, 0)
	// If the log has refused the joined batches without writing them, return false so that they are
	// appended one by one. Do not retry after a disk error: the batches may already be in the log,
	// and would be duplicated. Each of them fails with the disk error instead.
	if info.Duplicate || err != nil && !logio.Retriable(err) && !errors.Is(err, log.ErrDirOffline) {
		return false
	}
	for _, w := range t.same {
		info.LastOffset = info.FirstOffset + int64(w.batch.NumRecords()) - 1
		w.written(info, err)
		info.FirstOffset = info.LastOffset + 1
	}
	return true
}
