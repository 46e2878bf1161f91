package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stall simulates a blocked coordinator: it advances the clock without running any timer, and then
// runs the timers that have become due.
func (w *world) stall(ms int64) {
	w.now += ms
	w.pass(0)
}

func TestDeadMemberIsRemovedAlthoughTheLoopAlwaysStalls(t *testing.T) {
	for _, pauseMs := range []int64{0, 400, 999, 1000, 2000} { // the time between two stalls
		s := &scenario{world: newWorld()}
		s.given(t, "stable", false)
		w, members := s.world, s.world.m.groups["g"].live.members
		const sessionMs = 10_000
		for turn := 0; members["c-2"] != nil; turn++ {
			if turn > sessionMs/clockCheckMs+1 {
				t.Fatalf("with %d ms between stalls the dead member is still there after %d of them", pauseMs, turn)
			}
			// The live member sends a heartbeat only before every second stall. A real client can
			// be that slow: it gets its response when one stall ends, and the next may begin before
			// it sends again.
			if turn%2 == 0 {
				w.ask(Caller{}, &kmsg.HeartbeatRequest{Group: "g", MemberID: "c-1", Generation: 1})
			}
			w.stall(3 * sessionMs)
			w.pass(pauseMs)
		}
		if members["c-1"] == nil {
			t.Errorf("with %d ms between stalls the member that sends heartbeats was removed", pauseMs)
		}
	}
}

func TestMachineWithoutMembersSleepsAndLosesNoTime(t *testing.T) {
	w := newWorld()
	w.decide(commitEvent(1))
	at, _ := w.m.Deadline()
	if got, want := at-w.time().MonotonicMs, w.config.OffsetsRetentionCheckMs; got != want {
		t.Errorf("the machine asks for a tick in %d ms, want %d", got, want)
	}
	w.pass(w.config.OffsetsRetentionMs)
	if len(w.m.groups) != 0 {
		t.Error("the offset has not expired after its retention time")
	}
}

func TestStallsDoNotExtendTheRetentionOfOffsets(t *testing.T) {
	s := &scenario{world: newWorld()}
	s.given(t, "stable", false)
	w := s.world
	w.token++
	w.decide(commitEvent(1))
	w.stall(w.config.OffsetsRetentionMs)
	w.pass(w.config.OffsetsRetentionCheckMs)
	if len(w.m.offsets) != 0 {
		t.Error("the offset has not expired after its retention time")
	}
}
