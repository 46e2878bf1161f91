package log_test

import (
	"math/rand/v2"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/test/kit"
)

// afterEachStep runs an operation, and simulates a power failure before each of its disk changes
// and after its end. For each failure it starts a node on the surviving data and calls check. The
// done argument is true if the operation had finished.
func afterEachStep(n *tieredNode, operation func(), check func(after *tieredNode, done bool)) {
	random := rand.New(rand.NewPCG(1, 2))
	var disks []*vfstest.Mem
	fail := func() {
		disks = append(disks, n.disk.Crash(nil))
		for range kit.Size(3, 40) {
			disks = append(disks, n.disk.Crash(random))
		}
	}
	n.hook = func(op vfs.Op, _ string) error {
		if op.Changes() {
			fail()
		}
		return nil
	}
	operation()
	n.hook = nil
	during := len(disks)
	if during == 0 {
		n.t.Fatal("the operation has changed nothing")
	}
	fail()
	for i, disk := range disks {
		after := &tieredNode{t: n.t, clock: n.clock, disk: disk}
		after.start()
		check(after, i >= during)
		after.stop()
	}
}

// settle puts the records and the checkpoints on disk.
func (n *tieredNode) settle() *tieredNode {
	n.must(n.l.Flush(n.l.EndOffset()))
	n.must(n.d.Checkpoint())
	return n
}

func TestPowerFailureDuringLocalRetentionKeepsStartEpochsAndProducers(t *testing.T) {
	for name, prepare := range map[string]func(*tieredNode){
		"never flushed":     func(*tieredNode) {},
		"flushed":           func(n *tieredNode) { n.settle() },
		"for a second time": func(n *tieredNode) { n.moveToRemote(2).settle() },
		"without snapshots": func(n *tieredNode) { n.must(n.settle().l.RemoveAllSnapshots()) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill()
			prepare(n)
			afterEachStep(n, func() { n.moveToRemote(8) }, func(after *tieredNode, done bool) {
				if after.l == nil || after.l.LocalStartOffset() == 0 && after.l.EndOffset() < 8 {
					if name != "never flushed" || done {
						t.Fatal("flushed records are lost")
					}
					return
				}
				after.l.SetConfig(tieredConfig())
				after.l.SetHighWatermark(8)
				after.wantStarts(0, after.l.LocalStartOffset())
				if done {
					after.wantStarts(0, 8)
				}
				for offset := range after.l.EndOffset() {
					if got := after.l.EpochForOffset(offset); got != int32(offset/2) {
						t.Fatalf("offset %d has epoch %d; the epochs are %v", offset, got, after.l.Epochs())
					}
				}
				after.wantNoGap()
				after.wantOpenTransaction()
			})
		})
	}
}

func TestPowerFailureDuringContinueAfterLeavesTheOldLogOrTheNewOne(t *testing.T) {
	state, err := newTieredNode(t).fill().moveToRemote(8).l.RemoteState()
	if err != nil {
		t.Fatal(err)
	}
	for name, prepare := range map[string]func(*tieredNode){
		"empty":              func(*tieredNode) {},
		"with records":       func(n *tieredNode) { n.must(n.fill().l.TruncateTo(7)) },
		"with a remote part": func(n *tieredNode) { n.must(n.fill().moveToRemote(2).l.TruncateTo(7)) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t)
			prepare(n)
			local := n.settle().l.LocalStartOffset()
			afterEachStep(n, func() { n.must(n.l.ContinueAfter(state)) }, func(after *tieredNode, done bool) {
				if after.l == nil && name == "empty" && !done {
					return
				}
				after.l.SetConfig(tieredConfig())
				after.wantNoGap()
				switch end := after.l.EndOffset(); {
				case done || end == 8:
					after.wantStarts(0, 8)
					after.wantEpochs("[{0 0} {1 2} {2 4} {3 6}]")
					after.wantOpenTransaction()
				case end == 0:
					after.wantStarts(0, 0)
					after.wantEpochs("[]")
				default:
					after.wantStarts(0, local)
				}
			})
		})
	}
}

func TestPowerFailureDuringATruncationBelowTheLocalStartKeepsTheLogStart(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(6)
	n.must(n.l.SetStartOffset(1))
	afterEachStep(n.settle(), func() { n.must(n.l.TruncateAndKeep(4, "test")) }, func(after *tieredNode, done bool) {
		after.l.SetConfig(tieredConfig())
		after.wantNoGap()
		if done || after.l.EndOffset() < 6 {
			after.wantStarts(1, 1)
		} else {
			after.wantStarts(1, 6)
		}
	})
}

func TestPowerFailureWhileTheStartRisesLeavesEpochsFromTheStartOn(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8).settle()
	afterEachStep(n, func() { n.must(n.l.SetStartOffset(5)) }, func(after *tieredNode, done bool) {
		if done || after.l.StartOffset() > 0 {
			after.wantStarts(5, 8)
			after.wantEpochs("[{2 5} {3 6} {4 8} {5 10}]")
		} else {
			after.wantEpochs(filledEpochs)
		}
	})
}

func TestPowerFailureWhileTieringIsSwitchedOffLeavesALogThatFinishesIt(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8).settle()
	afterEachStep(n, func() { n.l.SetConfig(tieredConfig(switchedOff)) }, func(after *tieredNode, done bool) {
		if done {
			after.l.SetConfig(tieredConfig(settingsLost))
		} else {
			after.l.SetConfig(tieredConfig(switchedOff))
		}
		after.wantStarts(8, 8)
		after.wantEpochs("[{4 8} {5 10}]")
	})
}
