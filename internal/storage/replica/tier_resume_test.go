package replica

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
)

// staleLeaderWorld returns a cluster in which broker 2 has won an unclean election with only two
// records. The remote tier has six records, and the previous leader, broker 1, has nine.
func staleLeaderWorld(t *testing.T) (*world, *Partition) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.fillTo(1, 2)
	w.settle()
	w.publish(elect("t", 1, 1))
	w.fillTo(1, 9)
	w.partition(1, "t").Log().SetHighWatermark(9)
	w.offloadTo(1, 6)
	w.publish(electUncleanly("t", 2))
	return w, w.partition(2, "t")
}

func TestUncleanLeaderServesNobodyUntilItHasTheRemoteRecords(t *testing.T) {
	w, p := staleLeaderWorld(t)
	w.settle()
	// Elect broker 2 once more, as would happen after its restart.
	w.publish(elect("t", 2))
	w.settle()
	_, err := p.Append(batch("x"), AcksLeader, NoEpoch, log.Client)
	wantErr(t, "an append", err, ErrNotLeader)
	_, err = p.EndOffsetForEpoch(1, NoEpoch)
	wantErr(t, "the question of a follower", err, ErrNotLeader)
	w.wantOffsets(1, 0, 6, 9)

	state, err := w.tier.StateAt(t.Context(), nil, 5, 1)
	w.must(err)
	w.must(p.Resume(log.Resumption{After: &state, KeepFrom: 2}, p.Waits().Epoch))
	w.fillTo(2, 7)
	w.settle()
	w.wantOffsets(1, 0, 6, 7)
	w.wantSameHistory()
	w.wantRecords(2, 0, 7)

	w.publish(elect("t", 1))
	if w.partition(1, "t").Waits() != nil {
		t.Error("the leader of a clean election waits")
	}
}

func TestRestoredPartitionWaitsAlthoughItsSettingIsRemoved(t *testing.T) {
	w := newWorld(t)
	w.tier = &fakeTier{}
	w.addBroker(1, "/d")
	w.addBroker(2, "/d")
	w.publish(
		&metadata.TopicRecord{Name: "t", TopicID: id("t")},
		setting("t", "remote.storage.enable", "true"),
		setting("t", "remote.log.restore", "yes"),
		&metadata.PartitionRecord{TopicID: id("t"), Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 5},
	)
	w.publish(setting("t", "remote.log.restore", ""))
	for _, leader := range []int32{1, 2} {
		_, err := w.partition(leader, "t").Append(batch("x"), AcksLeader, NoEpoch, log.Client)
		wantErr(t, "an append at offset 0", err, ErrNotLeader)
		w.publish(elect("t", 2))
	}
}

func TestStartInDoubtIsNotPassedOn(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.fillTo(1, 6)
	w.settle()
	p := w.partition(1, "t")
	w.must(p.Log().SetStartOffset(4))
	w.must(p.Log().DoubtStart())
	w.fillTo(1, 7)
	w.settle()
	w.wantOffsets(2, 0, 0, 7)
	w.wantRecords(1, 4, 7)
	_, err := p.Read(clientRead(3))
	wantErr(t, "a read below the start", err, ErrTierUnavailable)
	_, err = p.ListOffset(request.Earliest, ReadAll, NoEpoch)
	wantErr(t, "the question for the start", err, ErrTierUnavailable)
}
