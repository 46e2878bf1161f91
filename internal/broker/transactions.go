package broker

import (
	"sync/atomic"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// txnErrorCode returns the code of a transaction coordinator's error. Older clients do not know
// PRODUCER_FENCED, and get INVALID_PRODUCER_EPOCH instead (KIP-588).
func txnErrorCode(err *kerr.Error, older bool) int16 {
	switch {
	case err == nil:
		return 0
	case err == kerr.ProducerFenced && older:
		return kerr.InvalidProducerEpoch.Code
	}
	return err.Code
}

// offsetsPartition returns the partition of __consumer_offsets that stores a group's offsets.
func (b *Broker) offsetsPartition(groupID string) ident.TopicPartition {
	return ident.TopicPartition{Topic: ident.OffsetsTopic, Partition: b.groups.PartitionFor(groupID)}
}

// countdown is like a sync.WaitGroup that calls done() instead of blocking. Each operation calls
// begin() and later end(). The creator calls end() once more after it has started all operations.
type countdown struct {
	open atomic.Int32
	done func()
}

func newCountdown(done func()) *countdown {
	c := &countdown{done: done}
	c.open.Store(1)
	return c
}

func (c *countdown) begin() { c.open.Add(1) }

func (c *countdown) end() {
	if c.open.Add(-1) == 0 {
		c.done()
	}
}
