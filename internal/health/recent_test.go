package health_test

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/health"
	"gregor/test/kit"
	"gregor/test/problems"
)

func TestFailureIsAProblemWhileItRecurs(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		var r health.Recent
		r.Note(health.ReplicationFailed, "t-0", "first")
		time.Sleep(time.Minute)
		problems.Want(t, r.Report) // it is older than the patience, but has happened only once
		r.Note(health.ReplicationFailed, "t-0", "second")
		problems.Want(t, r.Report, "replication_failed t-0: second")
		r.Clear(health.ReplicationFailed, "t-0")
		problems.Want(t, r.Report)

		r.Note(health.DiskFull, "/a", "no patience")
		problems.Want(t, r.Report, "disk_full /a")
		r.Note(health.ReplicationFailed, "t-0", "third")
		time.Sleep(3 * time.Minute)
		r.Note(health.ReplicationFailed, "t-0", "this has nothing to do with the third")
		problems.Want(t, r.Report)
	})
}

func TestRecentFailuresAreLimited(t *testing.T) {
	var r health.Recent
	for i := range 5000 {
		r.Note(health.DeadLettersLost, fmt.Sprint("group ", i), "")
	}
	n := 0
	r.Report(func(health.Problem) { n++ })
	if n != 1000 {
		t.Errorf("%d failures are kept, want 1000", n)
	}
}
