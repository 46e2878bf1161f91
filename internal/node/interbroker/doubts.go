package interbroker

import (
	"slices"

	"gregor/internal/coordinator/txn"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SettleDoubts implements replica.Options.SettleDoubts.
func (t *Transactions) SettleDoubts(all []*replica.Doubt, done func()) {
	t.goCall(func() {
		defer done()
		// No question is asked about a transaction that has its marker, because it could abort the producer's next one.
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

// writeMarker takes the usual way, on which the group coordinator learns of the marker. The next round sees whether it was written, and
// need not wait for its replication: when this call returns, the marker is ahead of whatever its producer sends later.
func (t *Transactions) writeMarker(marker kmsg.WriteTxnMarkersRequestMarker) {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = append(req.Markers, marker)
	t.broker().WriteTxnMarkers(req, func(*kmsg.WriteTxnMarkersResponse) {})
}

// presentStint implements txn.Options.Stint.
func (t *Transactions) presentStint(name ident.TopicPartition) txn.Stint {
	image := t.image.Load()
	p := image.Partition(name.Topic, name.Partition)
	if p == nil {
		return txn.Stint{} // the first producer adds __consumer_offsets before that exists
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

// markerFor returns the marker for a commit or an abort, and tells the doubt which it is.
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
