package replica

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// KAFKA-18723: a leader is deposed and follows its successor while it still sends a response, whose
// end is read from the rewritten log. The follower, which has not heard of the new epoch, must not
// take over a record of it: behind a record that the successor does not have, nothing would ever
// show that the logs differ.
func TestFollowerTakesNoRecordOfALaterEpochFromALateResponse(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.topic("t", 1, 2, 3)
	w.produce(1, "t", AcksLeader, nil, "common")
	w.settle()
	w.produce(1, "t", AcksLeader, nil, "old-1")
	w.produce(1, "t", AcksLeader, nil, "old-2")
	req := w.brokers[3].manager.NextFetch(1)
	slow := w.brokers[1].manager.Serve(serialized(t, req)).(*kmsg.FetchResponse)
	w.change(elect("t", 2, 1, 2, 3))
	w.deliver(1, 2)
	w.produce(2, "t", AcksLeader, nil, "new-1")
	w.produce(2, "t", AcksLeader, nil, "new-2")
	for range 5 {
		w.fetch(1, 2)
	}
	w.same("t", []string{"common@0", "new-1@1", "new-2@1"}, 1, 2)
	s, err := w.partition(1, "t").Log().Read(2, 3, 1000, true)
	if err != nil {
		t.Fatal(err)
	}
	newer, err := s.Bytes()
	s.Close()
	if err != nil {
		t.Fatal(err)
	}
	sent := slow.Topics[0].Partitions[0].RecordBatches
	copy(sent[len(sent)-len(newer):], newer)
	if err := w.brokers[3].manager.TakeFetched(1, slow); err != nil {
		t.Fatal(err)
	}
	w.same("t", []string{"common@0", "old-1@0"}, 3)
	w.settle()
	w.same("t", []string{"common@0", "new-1@1", "new-2@1"}, 1, 2, 3)
}
