package health_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/test/kit/problems"
)

func TestFailureIsAProblemWhileItRecurs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r health.Recent
		r.Note(health.ReplicationFailed, "t-0", "first")
		time.Sleep(time.Minute)
		// A failure that happened only once is not reported, even after the grace period.
		problems.Want(t, r.Report)
		r.Note(health.ReplicationFailed, "t-0", "second")
		problems.Want(t, r.Report, "replication_failed t-0: second")
		r.Clear(health.ReplicationFailed, "t-0")
		problems.Want(t, r.Report)

		r.Note(health.DiskFull, "/a", "no grace period")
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
		r.Note(health.RetentionFailed, fmt.Sprint("group ", i), "")
	}
	r.Note(health.DiskFull, "/a", "")
	kept := map[health.Kind]int{}
	r.Report(func(p health.Problem) { kept[p.Kind]++ })
	if kept[health.RetentionFailed] != 1000 || kept[health.DiskFull] != 1 {
		t.Errorf("%v are kept, want 1000 of the frequent kind and the one of the other", kept)
	}
}

// The subject of a health problem becomes a metric label. It can be a very long group name, chosen
// by a client. Such subjects are shortened, but must remain distinct.
func TestLongSubjectsAreShortenedAndStayDifferent(t *testing.T) {
	long := strings.Repeat("ä", 16_000)
	var r health.Recent
	var b health.Board
	b.Watch(r.Report)
	b.Set(health.RetentionFailed, long+"1", "")
	r.Note(health.RetentionFailed, long+"2", "")
	r.Note(health.RetentionFailed, long+"3", "")
	r.Clear(health.RetentionFailed, long+"3")
	examples := b.Found()[0].Examples
	if len(examples) != 2 || examples[0].Subject == examples[1].Subject {
		t.Fatalf("got %.100v, want two different subjects", examples)
	}
	for _, e := range examples {
		if len(e.Subject) > 400 {
			t.Errorf("a subject has %d bytes", len(e.Subject))
		}
	}
}
