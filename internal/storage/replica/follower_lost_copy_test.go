package replica

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/storage/replica/fetcher"
)

func TestFollowerThatStartsOverSetsAsideRecordsWhoseCopyIsLost(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.fillTo(1, 3)
	w.settle()
	w.publish(elect("t", 1, 1))
	w.fillTo(1, 9)
	w.offloadTo(1, 6)
	w.tier.lostEnd = 2
	w.settle()
	w.wantOffsets(2, 0, 6, 9)
	if aside := w.brokers[2].setAside(); len(aside) != 1 {
		t.Errorf("set aside: %+v, want one log", aside)
	}
}

func TestNewReplicaSkipsNoRecordWhoseCopyIsLost(t *testing.T) {
	for _, lostEnd := range []int64{6, 8} {
		w, _ := offloadedWorld(t)
		w.copyTo(1, 8)
		w.tier.lostEnd = lostEnd
		w.addBroker(2, "/d")
		fetching := fetcher.DefaultConfig()
		fetching.FromLastTiered = true
		w.brokers[2].manager.o.Fetching = func() fetcher.Config { return fetching }
		w.settle()
		w.wantOffsets(2, 0, 4, w.partition(1, "t").Log().EndOffset())
	}
}

func TestReplicaThatIsMovedAwayStaysUntilItsCopiesAreSeen(t *testing.T) {
	for name, c := range map[string]struct {
		tier   fakeTier
		isAway bool
		kept   int
	}{
		"all copies exist":                       {},
		"a copy is lost":                         {tier: fakeTier{lostEnd: 2}, kept: 1},
		"a copy is lost, and the broker is away": {tier: fakeTier{lostEnd: 2}, isAway: true, kept: 1},
		"the store is down":                      {tier: fakeTier{err: errors.New("down")}, kept: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := tieredWorld(t)
			w.addBroker(2, "/d")
			w.fillTo(1, 3)
			w.settle()
			*w.tier = c.tier
			b := w.brokers[2]
			move := elect("t", 1, 1)
			move.Replicas = []int32{1}
			if c.isAway {
				w.stop(2)
				w.publish(move)
			} else {
				w.publish(move)
				b.wantSetAside(c.kept)
				w.stop(2)
			}
			b.start()
			b.passYears()
			b.wantSetAside(c.kept)
			*w.tier = fakeTier{}
			b.passYears()
			b.wantSetAside(0)
		})
	}
}

func TestFollowerWithAFullDiskTakesTheLogStartOfItsLeader(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.topic("t", 1, 2)
	w.produce(1, "t", AcksLeader, nil, "a", "b", "c")
	w.settle()
	disk := w.brokers[2].fs
	disk.SetLimit(disk.Used())
	w.produce(1, "t", AcksLeader, nil, strings.Repeat("d", 10_000))
	w.must(w.partition(1, "t").RaiseStart(2, NoEpoch))
	w.fetch(2, 1)
	w.wantOffsets(2, 2, 2, 3)
}
