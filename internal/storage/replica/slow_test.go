package replica

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This test reproduces KAFKA-18723. A leader is replaced while it is still sending a fetch
// response. It truncates its log and replicates from the new leader, so the end of the response
// contains a record of the new epoch.
//
// The follower that receives the response does not know the new epoch yet, and must not append that
// record. The record would follow an old one that the new leader lacks, and comparing epochs would
// never reveal that the logs differ.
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
