package txn

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cluster lets the coordinator find partition leaders and send them transaction markers.
type Cluster interface {
	// Leader returns the leader of a partition, or -1 if it has none. exists is false if the
	// partition was deleted. Leader must not block.
	Leader(p ident.TopicPartition) (broker int32, exists bool)
	// HandlesManyAtOnce reports whether a broker begins to handle a request before it has answered
	// the earlier ones of the connection. Apache Kafka does not. HandlesManyAtOnce must not block.
	HandlesManyAtOnce(broker int32) bool
	// WriteMarkers sends a request to a broker. done is called once, in any goroutine, possibly
	// before WriteMarkers returns.
	WriteMarkers(broker int32, req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse, error))
}

const (
	minRetry = 50 * time.Millisecond
	maxRetry = 2 * time.Second
	// maxMarkers is the maximum number of markers in flight to one broker.
	maxMarkers = 5000
	// maxRequests is the maximum number of requests in flight to one broker. A broker stops reading
	// a connection that has 1,024 unanswered requests. It could then read a marker long after the
	// connection has timed out, when a repeated marker has ended the transaction. In transaction
	// version 1, that would end the producer's next transaction.
	maxRequests = 512
)

// sender delivers commit and abort markers to the leaders of the transactions' partitions. It sends
// markers at once, without waiting for the responses to earlier requests. It retries until each
// partition has its marker or is deleted. It has no goroutine: responses and a timer drive it.
//
// The order of requests and responses does not matter. The markers of one producer are ordered by
// the coordinator, which begins no transaction until all markers of the previous one are answered.
// And a marker is never sent again while the request that carries it is unanswered. In transaction
// version 1, a duplicate marker that arrives late could end the producer's next transaction.
type sender struct {
	cluster Cluster
	trash   Trash
	clock   coordinator.Clock
	logger  *slog.Logger
	written func(partition int32, e *markersWritten, done func(error))

	mu      sync.Mutex
	closed  bool
	pending map[senderKey]*markerDelivery
	queues  map[int32]*brokerQueue
	retries []marker
	pauses  backoff.Backoff
	cancel  func() // stops the timer; nil if it is not set
	calls   []func()
}

type senderKey struct {
	partition int32 // the coordinator's partition of __transaction_state
	id        string
}

// markerDelivery tracks the delivery of the markers of one transaction.
type markerDelivery struct {
	key       senderKey
	epoch     int32 // coordinator epoch
	markers   *Markers
	remaining map[ident.TopicPartition]struct{}
	positions []Position
	dropped   bool

	// The last error of each undelivered marker; nil before the first failure.
	failures     map[ident.TopicPartition]string
	failingSince time.Time
}

// marker is the commit or abort marker of a transaction for one partition.
//
// The retry queue may also contain a marker without a partition. It means that all markers are
// written, and that only the notification of the coordinator must be retried.
type marker struct {
	delivery *markerDelivery
	to       ident.TopicPartition
	topicID  [16]byte // the topic's id when the marker was routed; zero if unknown
}

type brokerQueue struct {
	broker   int32
	inFlight int // the number of markers in unanswered requests
	requests int // the number of unanswered requests
	waiting  []marker
}

func newSender(c Cluster, clock coordinator.Clock, logger *slog.Logger, written func(int32, *markersWritten, func(error))) *sender {
	return &sender{
		cluster: c, trash: noTrash{}, clock: clock, logger: logger, written: written,
		pending: map[senderKey]*markerDelivery{}, queues: map[int32]*brokerQueue{},
		pauses: backoff.Backoff{First: minRetry, Max: maxRetry},
	}
}

// do runs f with s.mu held, unless s is closed. After unlocking, it runs the functions that f has
// added to s.calls.
func (s *sender) do(f func()) {
	s.mu.Lock()
	if !s.closed {
		f()
	}
	calls := s.calls
	s.calls = nil
	s.mu.Unlock()
	for _, call := range calls {
		call()
	}
}

// send starts to deliver the markers of a transaction.
func (s *sender) send(partition, epoch int32, m *Markers) {
	s.do(func() {
		key := senderKey{partition, m.TransactionalID}
		if old := s.pending[key]; old != nil {
			if old.epoch == epoch && len(old.remaining) > 0 {
				// The coordinator has reloaded its state within the same epoch, and asks again for
				// markers that are still being sent. They belong to the same transaction, because
				// the next one cannot begin until all markers are written.
				//
				// Do not send a second set of markers. One set could complete the transaction while
				// a marker of the other set is still in flight. Only store m, because the reloaded
				// coordinator expects that pointer in the markersWritten event.
				old.markers = m
				return
			}
			old.dropped = true
		}
		x := &markerDelivery{key: key, epoch: epoch, markers: m, remaining: make(map[ident.TopicPartition]struct{}, len(m.Partitions))}
		s.pending[key] = x
		for _, p := range m.Partitions {
			x.remaining[p] = struct{}{}
		}
		for _, p := range m.Partitions {
			s.route(marker{delivery: x, to: p})
		}
		if len(m.Partitions) == 0 {
			s.report(x)
		}
	})
}

// drop stops sending markers for the transactions of a __transaction_state partition. It is called
// when this broker no longer leads that partition.
func (s *sender) drop(partition, epoch int32) {
	s.do(func() {
		for key, x := range s.pending {
			if key.partition == partition && x.epoch <= epoch {
				s.forget(x)
			}
		}
	})
}

func (s *sender) forget(x *markerDelivery) {
	x.dropped = true
	if s.pending[x.key] == x {
		delete(s.pending, x.key)
	}
}

func (s *sender) close() {
	s.do(func() {
		s.closed = true
		clear(s.pending)
		s.retries, s.queues = nil, nil
		if s.cancel != nil {
			s.cancel()
		}
	})
}

// route adds a marker to the queue of its broker. The caller must hold mu.
func (s *sender) route(p marker) {
	broker, exists := s.cluster.Leader(p.to)
	present, wait := s.trash.StoreEnd(p.delivery.key.partition, p.delivery.markers, p.to)
	p.topicID = present
	switch {
	// Retry in two cases:
	//   - The topic is deleted but restorable, and the commit or abort is not yet stored in the
	//     metadata.
	//   - s.cluster.Leader did not find the topic, but s.trash.StoreEnd did. The topic may have
	//     been restored between the two calls.
	case wait, !exists && present != [16]byte{}:
		s.retryBecause(p, "the topic was deleted, and the controller has yet to store the end of the transaction")
	case !exists:
		s.logger.Info("no transaction marker needed: the partition was deleted",
			"topic", p.to.Topic, "partition", p.to.Partition, "transactional_id", p.delivery.key.id)
		s.delivered(p)
	case broker < 0:
		s.retryBecause(p, "the partition has no leader")
	default:
		q := s.queues[broker]
		if q == nil {
			q = &brokerQueue{broker: broker}
			s.queues[broker] = q
		}
		q.waiting = append(q.waiting, p)
		if len(q.waiting) == 1 {
			// Send the request later, so that the other markers being queued now can share it.
			s.calls = append(s.calls, func() { s.do(func() { s.flush(q) }) })
		}
	}
}

// flush sends as many queued markers to a broker as may be in flight. The caller must hold mu.
func (s *sender) flush(q *brokerQueue) {
	n := min(len(q.waiting), maxMarkers-q.inFlight)
	// A broker that handles one request at a time would commit pipelined markers one after the
	// other. It is faster to collect them for one request.
	if n == 0 || q.requests == maxRequests || q.requests > 0 && !s.cluster.HandlesManyAtOnce(q.broker) {
		return
	}
	batch := make([]marker, 0, n)
	for _, p := range q.waiting[:n] {
		if !p.delivery.dropped {
			batch = append(batch, p)
		}
	}
	q.waiting = append([]marker(nil), q.waiting[n:]...)
	if len(batch) == 0 {
		s.flush(q)
		return
	}
	q.inFlight += len(batch)
	q.requests++
	req := markersRequest(batch)
	s.calls = append(s.calls, func() {
		s.cluster.WriteMarkers(q.broker, req, func(resp *kmsg.WriteTxnMarkersResponse, err error) {
			s.do(func() {
				q.inFlight -= len(batch)
				q.requests--
				s.handleResponse(q, batch, resp, err)
				s.flush(q)
			})
		})
	})
}

// markersRequest returns one request for the markers of several transactions.
func markersRequest(batch []marker) *kmsg.WriteTxnMarkersRequest {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	at := map[*markerDelivery]int{}
	for _, p := range batch {
		i, ok := at[p.delivery]
		if !ok {
			i = len(req.Markers)
			at[p.delivery] = i
			m := kmsg.NewWriteTxnMarkersRequestMarker()
			m.ProducerID, m.ProducerEpoch, m.Committed =
				p.delivery.markers.Producer.ID, p.delivery.markers.Producer.Epoch, p.delivery.markers.Commit
			// Send the coordinator epoch, so that a delayed marker from a deposed coordinator
			// cannot end a later transaction. The partition's leader refuses the marker if it
			// already has one for this producer with a higher coordinator epoch.
			m.CoordinatorEpoch, m.TransactionVersion = p.delivery.epoch, int8(p.delivery.markers.TransactionVersion)
			req.Markers = append(req.Markers, m)
		}
		m := &req.Markers[i]
		if n := len(m.Topics); n == 0 || m.Topics[n-1].Topic != p.to.Topic || MarkedTopicID(&m.Topics[n-1]) != p.topicID {
			t := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
			t.Topic = p.to.Topic
			MarkTopicID(&t, p.topicID)
			m.Topics = append(m.Topics, t)
		}
		t := &m.Topics[len(m.Topics)-1]
		t.Partitions = append(t.Partitions, p.to.Partition)
	}
	return req
}

// handleResponse handles the response to a batch. The caller must hold mu.
func (s *sender) handleResponse(q *brokerQueue, batch []marker, resp *kmsg.WriteTxnMarkersResponse, err error) {
	if err != nil {
		s.logger.Info("cannot send transaction markers, retrying", "broker", q.broker, "markers", len(batch), "error", err)
		cause := fmt.Sprintf("cannot reach broker %d: %v", q.broker, err)
		for _, p := range batch {
			s.retryBecause(p, cause)
		}
		return
	}
	type place struct {
		producerID int64
		to         ident.TopicPartition
	}
	answers := make(map[place]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(batch))
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				answers[place{m.ProducerID, ident.TopicPartition{Topic: t.Topic, Partition: p.Partition}}] = p
			}
		}
	}
	progress := false
	for _, p := range batch {
		answer, ok := answers[place{p.delivery.markers.Producer.ID, p.to}]
		code := answer.ErrorCode
		if p.delivery.dropped {
			continue
		}
		if ok && code == 0 {
			progress = true
			p.delivery.positions = append(p.delivery.positions, positionIn(&answer)...)
			s.delivered(p)
			continue
		}
		log := s.logger.With("topic", p.to.Topic, "partition", p.to.Partition,
			"transactionalId", p.delivery.key.id, "producerId", p.delivery.markers.Producer.ID,
			"epoch", p.delivery.markers.Producer.Epoch, "error", kerr.ErrorForCode(code))
		switch {
		case code == kerr.TransactionCoordinatorFenced.Code:
			log.Info("another coordinator has taken over the transaction", "coordinator_epoch", p.delivery.epoch)
			s.forget(p.delivery)
		case code == kerr.InvalidProducerEpoch.Code:
			// The partition already has a write from this producer with a later producer epoch. The
			// producer got that epoch only after this transaction had ended. So the transaction is
			// no longer open in the partition, and needs no marker.
			log.Warn(
				"no transaction marker written: the partition has a later epoch of the producer, so the transaction has already ended there")
			s.delivered(p)
		case code == kerr.PolicyViolation.Code:
			// The topic was reversed, and follows another cluster now. The transaction's records
			// are set aside, or the marker that the other cluster has written for them is mirrored.
			log.Warn("no transaction marker written: the partition has become the copy of a mirror, and has the other cluster's result")
			s.delivered(p)
		case code == kerr.UnsupportedForMessageFormat.Code, code == kerr.UnsupportedVersion.Code:
			log.Warn(
				"the partition does not support transaction markers; the transaction stays open there and blocks read_committed consumers")
			s.delivered(p)
		default:
			log.Debug("transaction marker not written, retrying")
			s.retryBecause(p, fmt.Sprintf("broker %d refuses the marker: %v", q.broker, kerr.ErrorForCode(code)))
		}
	}
	if progress {
		s.pauses.Reset()
	}
}

// delivered records that a marker no longer needs to be sent. After a transaction's last marker, it
// notifies the coordinator. The caller must hold mu.
func (s *sender) delivered(p marker) {
	delete(p.delivery.remaining, p.to)
	delete(p.delivery.failures, p.to)
	if len(p.delivery.remaining) == 0 {
		s.report(p.delivery)
	}
}

// report tells the coordinator's state machine that all markers of a transaction are written. It
// retries until the event has been handled, or this broker is no longer the coordinator. The caller
// must hold mu.
func (s *sender) report(x *markerDelivery) {
	if x.dropped {
		return
	}
	event := &markersWritten{x.markers, x.positions}
	s.calls = append(s.calls, func() {
		s.written(x.key.partition, event, func(err error) {
			s.do(func() {
				if err == nil || errors.Is(err, coordinator.ErrNotCoordinator) {
					s.forget(x)
				} else {
					s.retry(marker{delivery: x})
				}
			})
		})
	})
}

// retry sends a marker again later. The caller must hold mu.
func (s *sender) retry(p marker) {
	s.retries = append(s.retries, p)
	if s.cancel == nil {
		s.cancel = s.clock.AfterFunc(s.pauses.Next(), func() { s.do(s.resend) })
	}
}

// retryNow resets the backoff, and immediately resends the markers that wait for a retry.
func (s *sender) retryNow() {
	s.do(func() {
		if s.cancel != nil {
			s.cancel()
			s.pauses.Reset()
			s.resend()
		}
	})
}

// resend sends the markers that are waiting for a retry. The caller must hold mu.
func (s *sender) resend() {
	s.cancel = nil
	waiting := s.retries
	s.retries = nil
	for _, p := range waiting {
		switch {
		case p.delivery.dropped:
		case len(p.delivery.remaining) == 0:
			s.report(p.delivery)
		default:
			s.route(p)
		}
	}
}
