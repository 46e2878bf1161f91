package raft

import (
	"log/slog"
	"testing"
)

// A node that the voters in its log do not name stays an engine until a candidate has asked for its
// vote again, which takes up to two election timeouts. Only then does it go back to observing.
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
