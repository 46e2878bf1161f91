package create

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/internal/backup/archive"
)

func TestAJobCopiesWhatTheChainLacks(t *testing.T) {
	chainOf := func(bounds ...int64) *chain {
		var listed archive.Listed
		for i := 0; i < len(bounds); i += 2 {
			listed.Pieces = append(listed.Pieces, archive.Piece{Range: archive.Range{From: bounds[i], To: bounds[i+1]}, SizeBytes: 1100})
		}
		return sumUp(listed, "")
	}
	savedUpTo := func(end int64) *earlier { return &earlier{Partition: archive.Partition{End: end}, at: time.Now()} }
	for name, c := range map[string]struct {
		job      Job
		have     *chain
		was      *earlier
		logBytes int64
		want     string
	}{
		"the first run":             {want: "chain 0 [{10 30}]"},
		"new records":               {have: chainOf(0, 20), was: savedUpTo(20), want: "chain 0 [{20 30}] after a check"},
		"an interrupted run":        {have: chainOf(10, 15, 20, 25), want: "chain 0 [{15 20} {25 30}] after a check"},
		"an idle log":               {have: chainOf(0, 30), was: savedUpTo(30), want: "chain 0 [] after a check"},
		"a log that has shrunk":     {have: chainOf(0, 40), was: savedUpTo(40), want: "chain 0 [] after a check"},
		"retention has passed":      {have: chainOf(0, 5), was: savedUpTo(5), want: "chain 0 [{10 30}]"},
		"a lost piece":              {have: chainOf(20, 30), was: savedUpTo(30), want: "chain 0 [{10 20}] after a check"},
		"a lost compacted piece":    {job: Job{IsCompacted: true}, have: chainOf(20, 30), was: savedUpTo(30), want: "chain 1 [{10 30}]"},
		"all compacted pieces lost": {job: Job{IsCompacted: true}, was: savedUpTo(30), want: "chain 1 [{10 30}]"},
		"ten times the log":         {have: chainOf(0, 20), logBytes: 110, want: "chain 0 [{20 30}] after a check"},
		"eleven times the log":      {have: chainOf(0, 20), logBytes: 100, want: "chain 1 [{10 30}]"},
		"a newer chain has no piece": {have: chainOf(0, 20), was: &earlier{Partition: archive.Partition{Chain: 1}},
			want: "chain 1 [{10 30}]"},
	} {
		c.job.Wanted = archive.Range{From: 10, To: 30}
		got := "nothing"
		if c.job.plan(c.have, c.was, 1000, c.logBytes) {
			got = fmt.Sprint("chain ", c.job.Chain.Number, " ", c.job.Holes)
		}
		if len(c.job.Checks) > 0 {
			got += " after a check"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestPiecesOfTwoRunsAreBothComparedWithTheLog(t *testing.T) {
	old, rewritten := archive.Piece{Range: archive.Range{To: 20}, LastEpoch: 1}, archive.Piece{Range: archive.Range{To: 25}, LastEpoch: 2}
	have := sumUp(archive.Listed{Pieces: archive.Pieces{old, rewritten}}, "")
	if new(run).hasChecked(have) {
		t.Error("a generation may be written although nobody has looked at the older piece")
	}
	job := Job{Wanted: archive.Range{To: 30}}
	job.plan(have, nil, 0, 0)
	if !slices.Contains(job.Checks, old) {
		t.Errorf("the job checks %v, want also the older piece", job.Checks)
	}
}
