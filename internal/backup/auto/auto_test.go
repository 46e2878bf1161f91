package auto

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/backup/create"
	"gregor/internal/tiered/setup"
)

func TestTheScheduleFollowsTheNewestGeneration(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	const slack = 5 * time.Minute
	for _, c := range []struct {
		name   string
		newest archive.Entry
		isDue  bool
		tooOld time.Duration
	}{
		{"none", archive.Entry{}, true, 2*time.Hour + slack},
		{"a young one", archive.Entry{Checksum: "a", At: now.Add(-59 * time.Minute)}, false, 61*time.Minute + slack},
		{"one of the last interval", archive.Entry{Checksum: "a", At: now.Add(-time.Hour)}, true, time.Hour + slack},
		{"one from before a long stop", archive.Entry{Checksum: "a", At: now.AddDate(0, 0, -7)}, true, slack},
		{"one of the future", archive.Entry{Checksum: "a", At: now.AddDate(1, 0, 0)}, true, 2*time.Hour + slack},
	} {
		var st status
		for _, at := range []time.Time{now, now.Add(time.Minute)} { // Seeing the same again changes nothing.
			st.noteNeed(true, at)
			st.noteNewest(c.newest, at)
		}
		if isDue, tooOld := st.isDue(time.Hour, now), st.tooOldAt(time.Hour).Sub(now); isDue != c.isDue || tooOld != c.tooOld {
			t.Errorf("%s: due is %v and too old after %v, want %v and %v", c.name, isDue, tooOld, c.isDue, c.tooOld)
		}
	}
}

func TestALeaderRefusesJobsOfAnotherClusterOrAnotherStore(t *testing.T) {
	storage, err := setup.FromPropertiesAt(nil, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	store, err := NewStore(storage)
	if err != nil {
		t.Fatal(err)
	}
	s := New(Options{NodeID: 2, ClusterID: "ours", Store: store})
	defer s.Close()
	if err := store.mark(t.Context(), "ours", 1); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		coordinator    int32
		cluster, topic string
		want           string
	}{
		{1, "ours", "orders", ""},
		{3, "ours", "orders", "All brokers must share the store"},
		{1, "theirs", "orders", "names no partition of this cluster"},
		{1, "ours", "../orders", "names no partition of this cluster"},
	} {
		job := create.Job{Chain: archive.Chain{Log: archive.Log{Cluster: c.cluster, Topic: c.topic}}}
		_, err := s.copyFor(t.Context(), c.coordinator, []create.Job{job})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}
