package raft

import (
	"log/slog"
	"testing"
)

// A newly added voter may not find itself in the voter set of its own log yet. It must stay ready
// to vote for more than two election timeouts, so that a candidate can repeat its vote request.
// Only then may it become an observer again.
func TestNewVoterOutwaitsACandidate(t *testing.T) {
	removed := false
	e, err := OpenStepped(Options{
		Dir: t.TempDir(), NodeID: 2, ClusterID: "c", Follow: true, Logger: slog.New(slog.DiscardHandler),
		Removed: func() { removed = true },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	if err := e.Start(new(keeper)); err != nil {
		t.Fatal(err)
	}
	ticks := 0
	for ; !removed && ticks < 10*electionTicks; ticks++ {
		e.Tick()
		e.Step()
	}
	if !removed || ticks <= 2*electionTicks {
		t.Errorf("removed is %v after %d ticks, want true after more than %d", removed, ticks, 2*electionTicks)
	}
}
