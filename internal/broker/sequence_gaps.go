package broker

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
)

// sequenceGaps remembers, for one connection, which batches of idempotent producers were refused
// and will be sent again.
//
// A producer has up to five requests in flight. Suppose that the first is refused with a retriable
// error, for example because the disk is full. gregor then gives the same error to the following
// batches, until the first batch is sent again. The producer thus retries all of them in order.
//
// That avoids two problems that Apache Kafka has with the following batches:
//   - Normally Kafka answers them with OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then starts a new
//     producer epoch, and resends records that other brokers have already written.
//   - If Kafka does not know the producer, it writes them. The first batch can then never be
//     written.
//
// Tracking each connection separately is enough: a producer has one connection per broker, and
// after reconnecting it resends its batches in order.
type sequenceGaps struct {
	open atomic.Int32 // number of gaps; usually 0, and then no lock is needed

	mu     sync.Mutex
	byPart map[producerPartition]sequenceGap
}

// gaps returns the record of refused batches for the request's connection.
func (p *produceState) gaps() *sequenceGaps { return &p.conn().gaps }

// producerPartition is the map key for one producer in one partition. It identifies the topic by id
// or by name, whichever the request uses.
type producerPartition struct {
	ident.PartitionKey
	producerID int64
}

// sequenceGap is a range of refused records of one producer. Their sequence numbers are missing in
// the log.
type sequenceGap struct {
	epoch int16
	next  int32 // first missing sequence number: its batch must be written before the others
	last  int32 // last refused sequence number
	// seen is the last sequence number of the most recently arrived batch. If a batch at or below
	// this number arrives, the producer has gone back and is resending.
	seen int32
	err  error
}

// maxSequenceGaps limits how many gaps one connection tracks, to bound its memory. A producer has
// at most one gap in each partition.
const maxSequenceGaps = 10_000

// sequenceAfter reports whether sequence number a comes after b. Sequence numbers run from 0 to
// 2^31-1 and then start at 0 again.
func sequenceAfter(a, b int32) bool {
	distance := (a - b) & math.MaxInt32
	return distance > 0 && distance < 1<<30
}

// precedes reports whether batch b must wait for an earlier, refused batch of the same producer
// epoch.
func (g *sequenceGap) precedes(b record.Batch) bool {
	return b.ProducerEpoch() == g.epoch && sequenceAfter(b.BaseSequence(), g.next)
}

// isFilledBy reports whether batch b contains the first missing sequence number of the gap.
func (g *sequenceGap) isFilledBy(b record.Batch) bool {
	return b.ProducerEpoch() == g.epoch && !sequenceAfter(b.BaseSequence(), g.next) && !sequenceAfter(g.next, b.LastSequence())
}

// check keeps an idempotent producer from skipping a batch that this broker has refused. If b has a
// later sequence number than the refused batch, check returns the error that the refused batch got.
// Otherwise it returns nil, and the log checks the sequence number as usual.
func (s *sequenceGaps) check(k ident.PartitionKey, b record.Batch) error {
	if s.open.Load() == 0 || !b.HasProducerID() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := producerPartition{k, b.ProducerID()}
	g, ok := s.byPart[key]
	if !ok || !g.precedes(b) {
		return nil
	}
	// This batch is a retry, but the producer has not retried the earlier batch that the broker
	// refused. So the producer has given up on the earlier batch. Stop waiting for it, and let the
	// log check the sequence number.
	if !sequenceAfter(b.LastSequence(), g.seen) {
		s.close(key)
		return nil
	}
	return g.err
}

// noteRefused records that batch b was refused with err. If err is retriable, the producer's later
// batches are refused until it resends b. Otherwise the producer will not resend b, so its later
// batches go through the log's usual sequence check.
func (s *sequenceGaps) noteRefused(k ident.PartitionKey, b record.Batch, err error) {
	if !b.HasProducerID() || b.IsControl() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := producerPartition{k, b.ProducerID()}
	old, ok := s.byPart[key]
	if !isRetriable(errorCode(err)) {
		if ok && old.isFilledBy(b) {
			s.close(key)
		}
		return
	}
	g := sequenceGap{epoch: b.ProducerEpoch(), next: b.BaseSequence(), last: b.LastSequence(), seen: b.LastSequence(), err: err}
	switch {
	case ok && old.precedes(b):
		g.next, g.err = old.next, old.err
		fallthrough
	case ok && old.epoch == g.epoch:
		if sequenceAfter(old.last, g.last) {
			g.last = old.last
		}
	case !ok && len(s.byPart) >= maxSequenceGaps:
		return
	case s.byPart == nil:
		s.byPart = make(map[producerPartition]sequenceGap)
	}
	key.Topic = strings.Clone(key.Topic) // do not keep the request's memory
	s.byPart[key] = g
	s.open.Store(int32(len(s.byPart)))
}

// noteWritten records that batch b is in the log. If b was refused earlier, the producer's gap
// shrinks. The gap is deleted once all refused batches have been written.
func (s *sequenceGaps) noteWritten(k ident.PartitionKey, b record.Batch) {
	if s.open.Load() == 0 || !b.HasProducerID() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := producerPartition{k, b.ProducerID()}
	g, ok := s.byPart[key]
	switch {
	case !ok:
	case b.ProducerEpoch() > g.epoch, g.isFilledBy(b) && !sequenceAfter(g.last, b.LastSequence()):
		s.close(key)
	case g.isFilledBy(b):
		g.next, g.seen = (b.LastSequence()+1)&math.MaxInt32, b.LastSequence()
		s.byPart[key] = g
	}
}

// close removes a gap. The caller holds s.mu.
func (s *sequenceGaps) close(key producerPartition) {
	delete(s.byPart, key)
	s.open.Store(int32(len(s.byPart)))
}

// isRetriable reports whether a producer retries after this error.
func isRetriable(code int16) bool {
	k, ok := kerr.ErrorForCode(code).(*kerr.Error)
	return ok && k.Retriable
}
