package node

import (
	"testing"
	"time"

	"gregor/internal/health"
	"gregor/test/kit"
	"gregor/test/problems"
)

func TestHangingDiskDelaysOnlyTheFirstQuestion(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		var s diskSearch
		defer s.close()
		results := make(chan []health.Problem, 1)
		defer close(results)
		look := func(report health.Report) { s.report(func() []health.Problem { return <-results }, report) }
		results <- []health.Problem{{Kind: health.SetAsideData, Subject: "/a"}}
		problems.Want(t, look, "set_aside_data /a")
		began := time.Now()
		for range 3 {
			problems.Want(t, look, "set_aside_data /a")
		}
		if waited := time.Since(began); waited != searchPatience {
			t.Errorf("three questions took %v, want %v", waited, searchPatience)
		}
	})
}
