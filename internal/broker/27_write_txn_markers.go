package broker

import (
	"context"
	"sync"
	"time"

	"gregor/internal/broker/response"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// WriteTxnMarkers: versions 0-2 (KIP-98, KIP-1228 transaction version in 2). A transaction
// coordinator sends it to the leaders of the transaction's partitions, which write the markers.
// Markers in __consumer_offsets go through the group coordinator, which then applies the
// transaction's offsets.
func (b *Broker) writeTxnMarkers(_ context.Context, r *server.Request) {
	b.WriteTxnMarkers(r.Body.(*kmsg.WriteTxnMarkersRequest), func(resp *kmsg.WriteTxnMarkersResponse) { r.Reply(resp) })
}

// WriteTxnMarkers writes the markers in req. It is exported so that this broker's own transaction
// coordinator can call it without a connection. The callback gets the response once all markers are
// committed, or after request.timeout.ms.
func (b *Broker) WriteTxnMarkers(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse)) {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	w := &writeMarkersState{b: b}
	w.waiting = newCountdown(func() {
		w.mu.Lock()
		if w.timer != nil {
			w.timer.Stop()
		}
		w.mu.Unlock()
		done(resp)
	})
	resp.Markers = response.AnswerAll(req.Markers, func(m *kmsg.WriteTxnMarkersRequestMarker) kmsg.WriteTxnMarkersResponseMarker {
		rm := kmsg.NewWriteTxnMarkersResponseMarker()
		rm.ProducerID = m.ProducerID
		rm.Topics = response.AnswerAll(m.Topics, func(t *kmsg.WriteTxnMarkersRequestMarkerTopic) kmsg.WriteTxnMarkersResponseMarkerTopic {
			rt := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			rt.Topic = t.Topic
			rt.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for i, p := range t.Partitions {
				rt.Partitions[i].Partition = p
				w.write(m, t, &rt.Partitions[i])
			}
			return rt
		})
		return rm
	})
	w.mu.Lock()
	w.timer = time.AfterFunc(b.config.Load().Millis("request.timeout.ms"), w.expire)
	w.mu.Unlock()
	w.waiting.end()
}

// writeMarkersState is a WriteTxnMarkers request with the state of its processing.
type writeMarkersState struct {
	b       *Broker
	waiting *countdown

	mu    sync.Mutex
	waits []markerWait
	timer *time.Timer
}

type markerWait struct {
	code   *int16
	cancel func() bool
}

// write appends the marker to one partition, and stores the error code in its response entry. The
// code must be stored before w.waiting.end is called, because that call may send the response.
func (w *writeMarkersState) write(
	m *kmsg.WriteTxnMarkersRequestMarker, t *kmsg.WriteTxnMarkersRequestMarkerTopic,
	answer *kmsg.WriteTxnMarkersResponseMarkerTopicPartition,
) {
	partition, code := answer.Partition, &answer.ErrorCode
	w.waiting.begin()
	part, err := w.b.replicas.Partition(t.Topic, partition)
	if id := metadata.UUID(txn.MarkedTopicID(t)); err == nil && !id.IsZero() && id != part.TopicID() {
		// The topic id in the request differs from the local replica's, so the topic name has been
		// reused. This error makes the coordinator check the metadata again.
		err = kerr.UnknownTopicOrPartition
	}
	marker := log.Marker{
		ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Commit: m.Committed,
		CoordinatorEpoch: m.CoordinatorEpoch, TransactionVersion: m.TransactionVersion,
	}
	if err == nil {
		err = part.CheckMarker(marker)
	}
	if err == nil && t.Topic == ident.OffsetsTopic {
		w.writeToGroups(m, part, answer)
		return
	}
	var info replica.Appended
	if err == nil {
		info, err = part.AppendMarker(marker, replica.NoEpoch)
	}
	if err != nil {
		*code = w.b.errorCode("WriteTxnMarkers", err)
		w.waiting.end()
		return
	}
	txn.ReportPosition(m, answer, txn.NewPosition(part.TopicID(), partition, info.LeaderEpoch, info.LastOffset))
	cancel := part.AwaitCommit(info.LastOffset, info.LeaderEpoch, func(err error) {
		*code = w.b.errorCode("WriteTxnMarkers", err)
		w.waiting.end()
	})
	if cancel != nil {
		w.mu.Lock()
		w.waits = append(w.waits, markerWait{code, cancel})
		w.mu.Unlock()
	}
}

// writeToGroups writes a marker to a partition of __consumer_offsets through the group coordinator,
// and then calls waiting.end.
func (w *writeMarkersState) writeToGroups(
	m *kmsg.WriteTxnMarkersRequestMarker, part *replica.Partition, answer *kmsg.WriteTxnMarkersResponseMarkerTopicPartition,
) {
	done := func(kafka *kerr.Error, err error) {
		switch {
		case kafka == kerr.CoordinatorNotAvailable, kafka == kerr.CoordinatorLoadInProgress, kafka == kerr.NotCoordinator:
			answer.ErrorCode = kerr.NotLeaderForPartition.Code // the sender of markers retries after this error
		case kafka != nil:
			answer.ErrorCode = kafka.Code
		case err != nil:
			answer.ErrorCode = w.b.errorCode("WriteTxnMarkers", err)
		}
		w.waiting.end()
	}
	end, err := part.LeaderEnd()
	if err != nil {
		done(nil, err)
		return
	}
	// The transaction coordinator needs a log position that lies after all offset commits of this
	// transaction. The marker is not written yet, so report the current log end.
	//
	// The position matters only if the producer keeps its epoch for its next transaction. Such a
	// producer has waited for its TxnOffsetCommit responses before ending this transaction, so the
	// commits are already in the log.
	txn.ReportPosition(m, answer, txn.NewPosition(part.TopicID(), answer.Partition, end.LeaderEpoch, end.Offset))
	w.b.groups.EndTransaction(answer.Partition, coordinator.Marker{
		ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Commit: m.Committed,
		CoordinatorEpoch: m.CoordinatorEpoch, TransactionVersion: m.TransactionVersion,
	}, done)
}

// expire sets REQUEST_TIMED_OUT for markers that are not committed in time. They stay in the log.
func (w *writeMarkersState) expire() {
	w.mu.Lock()
	waits := w.waits
	w.waits = nil
	w.mu.Unlock()
	for _, wait := range waits {
		if wait.cancel() {
			*wait.code = kerr.RequestTimedOut.Code
			w.waiting.end()
		}
	}
}
