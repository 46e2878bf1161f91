package upkeep

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/spec"
	"gregor/internal/backup/archive"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"
)

// fixture is an archive in memory. It calls afterDeletion once.
type fixture struct {
	objstore.Store
	t             *testing.T
	archive       *archive.Archive
	afterDeletion func()
	locksPieces   bool
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Store: storetest.NewMemory(), t: t}
	f.archive = kit.MustGet(archive.New(setup.Storage{Store: f}))
	return f
}

func (f *fixture) Delete(ctx context.Context, keys ...string) error {
	if f.locksPieces && strings.Contains(strings.Join(keys, " "), "/records/") {
		return inventory.Final(errors.New("the object is locked"))
	}
	if happen := f.afterDeletion; happen != nil {
		f.afterDeletion = nil
		defer happen()
	}
	return f.Store.Delete(ctx, keys...)
}

func (f *fixture) piece(cluster, topic string, chain int32, from, to int64) {
	c := archive.Chain{Log: archive.Log{Cluster: cluster, Topic: topic}, Number: chain}
	kit.MustGet(f.archive.Put(f.t.Context(), c, archive.Piece{Range: archive.Range{From: from, To: to}}, nil, nil))
}

func (f *fixture) generation(age time.Duration, cluster, topic string, p archive.Partition) {
	saved := &archive.Topic{Topic: spec.Topic{Name: topic, Partitions: 1}, Logs: []archive.Partition{p}}
	kit.MustGet(f.archive.Write(f.t.Context(), &archive.Generation{ClusterID: cluster, At: time.Now().Add(-age),
		Topics: []*archive.Topic{saved}}, kit.MustGet(f.archive.NextNumber(f.t.Context()))))
}

func (f *fixture) wantAfter(o PruneOptions, want string) {
	f.t.Helper()
	o.Execute = true
	kit.MustGet(Prune(f.t.Context(), f.archive, o))
	var left []string
	for listed, err := range f.archive.Chains(f.t.Context(), "") {
		kit.Must(f.t, err)
		for _, p := range listed.Pieces {
			left = append(left, fmt.Sprintf("%s/%d:%d-%d", listed.Topic, listed.Number, p.From, p.To))
		}
	}
	if got := strings.Join(left, " "); got != want {
		f.t.Errorf("the prune has left %q, want %q", got, want)
	}
}

func TestAPruneSparesWhatARunningBackupMayNeed(t *testing.T) {
	f := newFixture(t)
	f.piece("c", "a", 0, 0, 50)
	for from := int64(0); from < 40; from += 10 {
		f.piece("c", "a", 1, from, from+10)
	}
	f.piece("c", "a", 2, 0, 10)
	f.piece("c", "new", 0, 0, 10)
	f.generation(3*time.Hour, "c", "a", archive.Partition{End: 50})
	f.generation(time.Minute, "c", "a", archive.Partition{Chain: 1, Start: 15, End: 25})
	f.wantAfter(PruneOptions{Before: time.Now().Add(-time.Hour)}, "a/1:10-20 a/1:20-30 a/1:30-40 a/2:0-10 new/0:0-10")
}

func TestTheLastGenerationOfALostClusterStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for _, cluster := range []string{"lost", "running"} {
			f.piece(cluster, cluster, 0, 0, 10)
			f.generation(time.Hour, cluster, cluster, archive.Partition{End: 10})
		}
		time.Sleep(2 * uploadAge)
		// This is also what a clock does that is years ahead.
		future := time.Now().AddDate(10, 0, 0)
		f.wantAfter(PruneOptions{Before: future}, "lost/0:0-10 running/0:0-10")
		f.wantAfter(PruneOptions{Before: future, OnlyNewest: true}, "running/0:0-10")
	})
}

func TestAShortPeriodSparesTheNewTopicOfARunningBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.piece("c", "deleted", 0, 0, 10)
		time.Sleep(time.Minute)
		f.generation(0, "c", "a", archive.Partition{})
		time.Sleep(time.Minute)
		f.piece("c", "new", 0, 0, 10)
		time.Sleep(time.Minute)
		f.wantAfter(PruneOptions{Before: time.Now()}, "new/0:0-10")
	})
}

func TestAPruneNoticesAGenerationThatEndsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.piece("c", "resumed", 0, 0, 10)
		f.generation(time.Hour, "c", "a", archive.Partition{})
		time.Sleep(2 * uploadAge)
		f.afterDeletion = func() { f.generation(0, "c", "resumed", archive.Partition{End: 10}) }
		f.wantAfter(PruneOptions{Before: time.Now()}, "resumed/0:0-10")
	})
}

func TestTheAnnouncementsOfFailingPrunesDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.piece("c", "a", 0, 0, 10)
		f.generation(0, "c", "a", archive.Partition{Start: 10, End: 10})
		f.locksPieces = true
		for range 3 {
			time.Sleep(2 * uploadAge)
			if _, err := Prune(t.Context(), f.archive, PruneOptions{Before: time.Now(), Execute: true}); err == nil {
				t.Fatal("a prune has deleted a locked object")
			}
		}
		chain := archive.Chain{Log: archive.Log{Cluster: "c", Topic: "a"}}
		if announced := kit.MustGet(f.archive.Announced(t.Context()))[chain]; len(announced) != 1 {
			t.Errorf("the piece is announced %d times, want once", len(announced))
		}
	})
}

func TestGenerationsAreInTheOrderOfTheirCuts(t *testing.T) {
	f := newFixture(t)
	write := func(name string, minute int, number int64) {
		g := &archive.Generation{ClusterID: name, At: time.Date(2030, 1, 1, 0, minute, 0, 0, time.UTC)}
		kit.MustGet(f.archive.Write(t.Context(), g, number))
	}
	write("ahead", 50, 1) // Its clock is wrong.
	write("first", 1, 2)
	write("second", 2, 3)
	write("fourth", 4, 3)
	write("third", 3, 2) // It has waited long for its cut, and is overtaken.
	write("fifth", 5, 5)
	write("seventh", 7, 5) // It has waited long for its cut too, but overtakes the next one.
	write("sixth", 6, 6)
	var got []string
	for _, e := range kit.MustGet(f.archive.Entries(t.Context())) {
		got = append(got, e.Cluster)
	}
	if want := "seventh sixth fifth fourth third second first ahead"; strings.Join(got, " ") != want {
		t.Errorf("got the generations %q, want %q", got, want)
	}
}
