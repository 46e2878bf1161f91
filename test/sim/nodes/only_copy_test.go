package nodes

import (
	"context"
	"maps"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"
)

// With default settings, a power failure of one broker loses no record of acks=all, no committed
// offset and no transaction, even if that broker has the only copy.
func TestPowerFailureOfTheOnlyCopyLosesNothing(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	for _, l := range []layout{
		{name: "one replica", roles: []string{combined}},
		{name: "an ISR that has shrunk to one", roles: []string{"controller", "broker", "broker"}},
	} {
		t.Run(l.name, func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, *firstSeed)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(*firstSeed, optionsFromFlags(t))
				defer w.close()
				w.cutPowerOfOnlyCopy(l)
				if err := context.Cause(w.failed); err != nil {
					t.Errorf("%v\n%v", err, w.history)
				}
			})
		})
	}
}

func (w *world) cutPowerOfOnlyCopy(l layout) {
	defer recoverAbort()
	w.build(l)
	for _, m := range w.nodes() {
		maps.Copy(m.settings, w.applicationSettings())
		m.diskFault.Store(&diskFault{dir: dataRoot, affects: syncs, longest: 20 * time.Millisecond, random: newRandom(w.random.Uint64())})
	}
	w.startNewCluster()
	t := &topic{name: "t", minISR: 1, replicas: [][]int32{nodeIDs(w.brokers())}}
	w.createTopic(t)
	w.startApplication(newRandom(w.random.Uint64()), false)
	last, name := w.brokers()[0], t.partitions()[0]
	for range 6 {
		w.stop(without(w.brokers(), last)...)
		w.application.awaitCommit()
		w.write()
		owed := len(w.ledger.owed(name))
		w.cutPower(last)
		if left := len(w.ledger.owed(name)); left < owed {
			w.fail("%d of %d acknowledged records are left", left, owed)
		}
		w.startInAnyOrder()
		w.awaitService()
	}
	w.checkRecords()
	w.application.finish()
}
