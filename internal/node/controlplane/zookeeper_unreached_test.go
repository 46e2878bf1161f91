package controlplane

import (
	"testing"
	"time"
)

func TestControllerAsksBeforeTheOldestSessionEnds(t *testing.T) {
	const session = 9 * time.Second
	for _, heartbeat := range []time.Duration{2 * time.Second, session / 3, session * 2 / 5} {
		timeout := toleratedSilence(session, heartbeat)
		if latest := heartbeat + timeout + timeout/silentTicks; timeout <= heartbeat || latest >= session {
			t.Errorf("with a heartbeat every %v, the controller tolerates %v of silence, and asks %v into a session of %v",
				heartbeat, timeout, latest, session)
		}
	}
}

func TestControllerGivesWayOnlyOnce(t *testing.T) {
	s := silence{self: 1, leader: -1}
	for _, step := range []struct {
		what     string
		leader   int32
		heard    bool
		ticks    int
		givesWay bool
	}{
		{"brokers call", 1, true, settledTicks, false},
		{"they fall silent", 1, false, silentTicks, true},
		{"nobody reaches the next controller either", 2, false, 2 * silentTicks, false},
		{"the place comes back", 1, false, 2 * settledTicks, false},
		{"another controller stays", 2, false, 2 * settledTicks, false},
		{"the place comes back later", 1, false, 2 * silentTicks, true},
	} {
		got := false
		for range step.ticks {
			if s.tick(step.leader, step.heard) {
				got = true
				s.resigned = true
			}
		}
		if got != step.givesWay {
			t.Errorf("%s: gives way is %t, want %t", step.what, got, step.givesWay)
		}
	}
}
