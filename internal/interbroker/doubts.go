package interbroker

import (
	"maps"
	"slices"
	"sync"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SettleDoubts implements replica.Options.SettleDoubts.
func (t *Transactions) SettleDoubts(doubts []*replica.Doubt, done func()) {
	t.goCall(func() {
		questions := make([]txn.Doubt, len(doubts))
		for i, d := range doubts {
			questions[i] = txn.Doubt{
				Producer:    txn.Producer{ID: d.Producer.ProducerID, Epoch: d.Producer.ProducerEpoch},
				Partition:   txn.TopicPartition{Topic: d.WrittenAs, Partition: d.Partition.Index()},
				Renamed:     d.WrittenAs != d.Partition.Topic(),
				RecoveredMs: d.RecoveredMs,
			}
		}
		markers := kmsg.NewPtrWriteTxnMarkersRequest()
		for i, ruling := range rulingsOn(questions, t.image.Load(), t.inquire) {
			markers.Markers = append(markers.Markers, follow(doubts[i], ruling)...)
		}
		// The markers take the usual way, on which the group coordinator learns of them. The next round sees which were written.
		t.broker().WriteTxnMarkers(markers, func(*kmsg.WriteTxnMarkersResponse) { done() })
	})
}

// follow settles a doubt if it can, or returns the marker that a ruling calls for.
func follow(d *replica.Doubt, ruling txn.Ruling) []kmsg.WriteTxnMarkersRequestMarker {
	if ruling == txn.RuledRunning {
		d.Settle()
		return nil
	}
	if !d.NeedsMarker() || ruling == txn.RuledNothing {
		return nil
	}
	topic := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: d.Partition.Topic(), Partitions: []int32{d.Partition.Index()}}
	txn.MarkTopicID(&topic, d.Partition.TopicID())
	marker := kmsg.WriteTxnMarkersRequestMarker{
		ProducerID: d.Producer.ProducerID, ProducerEpoch: d.Producer.ProducerEpoch, CoordinatorEpoch: max(d.Producer.CoordinatorEpoch, 0),
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{topic},
	}
	if ruling == txn.RuledCommit {
		marker.Committed = true
		marker.ProducerEpoch++
		marker.TransactionVersion = 2
	} else {
		d.WarnOfAbort()
	}
	return []kmsg.WriteTxnMarkersRequestMarker{marker}
}

// rulingsOn asks all coordinators. A doubt gets txn.RuledNothing while one that may have its producer has not answered.
func rulingsOn(doubts []txn.Doubt, image *metadata.Image, ask func(broker int32, q txn.Inquiry) txn.Answer) []txn.Ruling {
	shards, anyOlder := coordinatorsIn(image)
	answers := make([]txn.Answer, len(shards))
	var asking sync.WaitGroup
	for i, broker := range slices.Sorted(maps.Keys(shards)) {
		if broker != metadata.NoLeader {
			asking.Go(func() { answers[i] = ask(broker, txn.Inquiry{Shards: shards[broker], Doubts: doubts}) })
		}
	}
	asking.Wait()
	found := map[int]txn.Ruling{}
	allHaveAnswered := true
	for _, a := range answers {
		maps.Copy(found, a.Rulings)
		allHaveAnswered = allHaveAnswered && a.Complete
	}
	rulings := make([]txn.Ruling, len(doubts))
	for i, d := range doubts {
		switch {
		case found[i] != txn.RuledNothing, !allHaveAnswered:
			rulings[i] = found[i]
		case anyOlder && d.RecoveredMs != 0: // nothing shows that a marker was missed, and no answer will come
			rulings[i] = txn.RuledRunning
		default:
			rulings[i] = txn.RuledAbort
		}
	}
	return rulings
}

// coordinatorsIn returns the partitions of __transaction_state by their leaders. It leaves out those on Apache Kafka or an older release.
func coordinatorsIn(image *metadata.Image) (shards map[int32][]int32, anyOlder bool) {
	topic := image.Topic(txn.Topic)
	if topic == nil {
		return nil, false
	}
	shards = map[int32][]int32{}
	for i, p := range topic.Partitions {
		if b := image.Broker(p.Leader); b != nil && !metadata.HasTrash(b.Features) {
			anyOlder = true
		} else {
			shards[p.Leader] = append(shards[p.Leader], int32(i))
		}
	}
	return shards, anyOlder
}

// inquire takes a lane, because the answer may wait for a slow coordinator. After a failure the answer is empty.
func (t *Transactions) inquire(broker int32, q txn.Inquiry) (answer txn.Answer) {
	links, release := t.lanes.take(broker, maxLanes)
	if links == nil {
		return answer
	}
	defer release()
	resp, err := t.addPartitions(links, broker, q.Request())
	if err == nil {
		answer, err = txn.AnswerIn(resp)
	}
	if err != nil {
		t.logger.Debug("cannot ask a coordinator about transactions that may have missed their markers, retrying", "broker", broker, "error", err)
		return txn.Answer{}
	}
	return answer
}
