package node

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/test/kit/problems"
)

func TestHangingDiskDelaysOnlyTheFirstQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s diskSearch
		defer s.close()
		results := make(chan []setAside, 1)
		defer close(results)
		look := func(report health.Report) { s.report(func() []setAside { return <-results }, report) }
		results <- []setAside{{path: "/a", directories: 2, bytes: 7}}
		problems.Want(t, look, "set_aside_data /a")
		began := time.Now()
		for range 3 {
			problems.Want(t, look, "set_aside_data /a")
		}
		if directories, bytes := s.total(); directories != 2 || bytes != 7 {
			t.Errorf("the gauges have %d directories and %d bytes, want 2 and 7", directories, bytes)
		}
		if waited := time.Since(began); waited != searchTimeout {
			t.Errorf("three questions took %v, want %v", waited, searchTimeout)
		}
	})
}
