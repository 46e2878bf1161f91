package interbroker

import (
	"slices"

	"gregor/internal/coordinator/txn"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SettleDoubts implements replica.Options.SettleDoubts. It asks the coordinators about transactions
// that may have missed their markers, and writes the markers of the transactions that have ended.
func (t *Transactions) SettleDoubts(all []*replica.Doubt, done func()) {
	t.goCall(func() {
		defer done()
		// Skip the transactions that have received their marker by now. Their producer may have
		// begun a new transaction, and asking the coordinator about the old one could abort the new
		// one.
		doubts := slices.DeleteFunc(slices.Clone(all), func(d *replica.Doubt) bool { return !d.Review() })
		if len(doubts) == 0 {
			return
		}
		var questions []txn.Doubt
		for _, d := range doubts {
			questions = append(questions, questionAbout(d))
		}
		h := hear(questions, t.image.Load(), t.inquire)
		maxTimeout := t.live.Load().Millis("transaction.max.timeout.ms")
		for i, d := range doubts {
			switch ruling := h.rulingOn(i, questions[i], d.Age() > maxTimeout); {
			case ruling == txn.RuledRunning:
				d.Settle()
			case ruling != txn.RuledNothing && d.Review():
				t.writeMarker(markerFor(d, ruling))
			}
		}
	})
}

// writeMarker writes a transaction marker through this broker's WriteTxnMarkers handler, which also
// notifies the group coordinator.
//
// It does not wait for the result. If the write fails, the next call of SettleDoubts finds that the
// marker is still missing. Replication need not be awaited, because the local append already puts
// the marker before the producer's later records.
func (t *Transactions) writeMarker(marker kmsg.WriteTxnMarkersRequestMarker) {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = append(req.Markers, marker)
	t.broker().WriteTxnMarkers(req, func(*kmsg.WriteTxnMarkersResponse) {})
}

// presentStint implements txn.Options.Stint. Its result changes whenever the partition leaves the
// metadata and comes back, as when a deleted topic is restored. The partition gets no transaction
// markers while it is away, so a change means that it may have missed some.
func (t *Transactions) presentStint(name ident.TopicPartition) txn.Stint {
	image := t.image.Load()
	p := image.Partition(name.Topic, name.Partition)
	if p == nil {
		// A producer may add __consumer_offsets to its transaction before that topic exists.
		return txn.Stint{}
	}
	return txn.NewStint(image.Topic(name.Topic).ID, p.PresentSince())
}

func questionAbout(d *replica.Doubt) txn.Doubt {
	return txn.Doubt{
		Producer:     txn.Producer{ID: d.Producer.ProducerID, Epoch: d.Producer.ProducerEpoch},
		Partition:    ident.TopicPartition{Topic: d.WrittenAs, Partition: d.Partition.Index()},
		Renamed:      d.WrittenAs != d.Partition.Topic(),
		FromTrash:    d.FromTrash,
		MayBeSkipped: d.MayBeSkipped,
		First:        txn.NewPosition(d.Partition.TopicID(), d.Partition.Index(), d.FirstEpoch, d.Producer.CurrentTxnStartOffset),
	}
}

// markerFor builds a replacement for a transaction marker that never reached the log. ruling says
// whether to commit or abort.
//
// For an abort, markerFor also logs a warning. For a commit under transaction version 1, it tells
// the partition leader to accept the marker.
func markerFor(d *replica.Doubt, ruling txn.Ruling) kmsg.WriteTxnMarkersRequestMarker {
	topic := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: d.Partition.Topic(), Partitions: []int32{d.Partition.Index()}}
	txn.MarkTopicID(&topic, d.Partition.TopicID())
	marker := kmsg.WriteTxnMarkersRequestMarker{
		ProducerID: d.Producer.ProducerID, ProducerEpoch: d.Producer.ProducerEpoch, CoordinatorEpoch: max(d.Producer.CoordinatorEpoch, 0),
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{topic},
	}
	switch ruling {
	case txn.RuledCommit:
		marker.Committed = true
		marker.ProducerEpoch++
		marker.TransactionVersion = 2
	case txn.RuledCommitV1:
		marker.Committed = true
		d.AllowCommit()
	case txn.RuledAbort:
		d.WarnOfAbort()
	}
	return marker
}
