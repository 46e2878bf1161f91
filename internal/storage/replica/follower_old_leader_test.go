package replica

import "testing"

// rollBackLeader simulates downgrading broker 1 to a release without tiered storage. The log start
// offset of topic t then moves up to the first local segment.
func (w *world) rollBackLeader() {
	p := w.partition(1, "t")
	w.must(p.Log().SetStartOffset(p.Log().LocalStartOffset()))
	w.brokers[2].manager.fetchers.Machine(1).Connected(true)
}

func TestTieredFollowerTakesTheRecordsOfAnOldLeaderButNotItsStart(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.topic("local", 1, 2)
	w.produce(1, "local", AcksLeader, nil, "a", "b")
	w.fillTo(1, 7)
	w.settle()
	w.offloadTo(1, 4)

	w.rollBackLeader()
	w.must(w.partition(1, "local").Log().SetStartOffset(1))
	w.fillTo(1, 9)
	w.settle()
	w.wantOffsets(2, 0, 0, 9)
	if got := w.partition(2, "local").Log().StartOffset(); got != 1 {
		t.Errorf("the follower of a topic without tiering starts at %d, want the leader's start 1", got)
	}
}

func TestTieredFollowerDoesNotContinueAtTheStartOfAnOldLeader(t *testing.T) {
	w := tieredWorld(t)
	w.fillTo(1, 9)
	w.offloadTo(1, 4)
	w.addBroker(2, "/d")
	w.deliver(1, 2)

	w.rollBackLeader()
	w.settle()
	w.wantOffsets(2, 0, 0, 0)

	w.brokers[2].manager.fetchers.Machine(1).Connected(false)
	w.settle()
	w.wantOffsets(2, 4, 4, 9)
}
