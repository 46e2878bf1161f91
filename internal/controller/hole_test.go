package controller

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

func logWithHole(end, holeEnd int64) logreport.Log {
	l := logWith(0, end)
	l.HoleEnd = holeEnd
	return l
}

// A replica with missing segments must not be elected over a replica that still has those records.
func TestLogWithAHoleDoesNotWin(t *testing.T) {
	for name, c := range map[string]struct {
		first, second logreport.Log
		want          int32
	}{
		"a whole log":         {logWithHole(100, 10), logWith(0, 100), 2},
		"a smaller hole":      {logWithHole(100, 20), logWithHole(100, 10), 2},
		"the same hole":       {logWithHole(100, 10), logWithHole(90, 10), 1},
		"a lost log":          {logWithHole(100, 10), logIn(logreport.Lost), 1},
		"an empty log":        {logWithHole(100, 10), logWith(-1, 0), 1},
		"a shorter whole one": {logWithHole(100, 10), logWith(0, 90), metadata.NoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			inEachCluster(t, func(w *logsWorld) {
				w.create(1, 2)
				w.kill(2, 1)
				w.start(1, restart{}, c.first)
				w.start(2, restart{}, c.second)
				w.pass(sessionMs)
				w.wantLeader(c.want, "after both reports")
				if c.want != metadata.NoLeader {
					return
				}
				w.wantWarning("segments were removed", "gregor recover --bootstrap-server", "t-0")
				if err := w.force(); err != nil {
					w.t.Fatal(err)
				}
				w.wantLeader(1, "after an unclean election")
			})
		})
	}
}
