package logdirs

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

// testTrash is a fake list of deleted topics that can still be restored. It contains the topics
// whose ids start with the byte 1 or 2. Topic 1 was deleted first.
type testTrash struct{ givenUp []byte }

func (*testTrash) Deleted(id [16]byte) (string, int64, bool) { return "t", int64(id[0]), id[0] <= 2 }

func (t *testTrash) GaveUp(id [16]byte, _ int32) { t.givenUp = append(t.givenUp, id[0]) }

func TestOnlyTheTrashGivesWayAndItDoesBeforeARecordIsRefused(t *testing.T) {
	f := newSteppedFixture(t)
	f.o.Paths = []string{"/a"}
	f.o.Reserve = func() int64 { return 40_000 }
	d := f.open()
	trash := &testTrash{}
	d.SetTrash(trash)
	for _, id := range []byte{3, 2, 1} {
		l, err := d.Create("t", [16]byte{id}, 0, [16]byte{}, nil)
		f.must(err)
		_, err = appendLeader(l, logtest.Batch(strings.Repeat("x", 100_000)), 0, log.Coordinator)
		f.must(err)
		f.must(d.MoveToTrash(topicT))
	}
	l := f.create(d, "live", 0)
	f.disk.SetLimit(f.disk.Used() + 100_000)
	d.watchSpace(d.dirs[0])
	fill := func(kilobytes int) (err error) {
		for ; kilobytes > 0 && err == nil; kilobytes-- {
			_, err = appendLeader(l, logtest.Batch(strings.Repeat("x", 930)), 0, log.Client)
		}
		return err
	}
	for _, want := range [][]byte{{1}, {1, 2}} {
		f.must(fill(100))
		if !slices.Equal(trash.givenUp, want) {
			t.Fatalf("the topics %v have given way, want %v", trash.givenUp, want)
		}
	}
	if err := fill(100); !errors.Is(err, log.ErrNoSpace) || !d.HasStray([16]byte{3}, 0) {
		t.Errorf("without a trash the appends give %v, want a refusal that spares the log which is no longer in the trash", err)
	}
}

func TestAnEmptyLogComesBackFromTheTrashAfterAPowerFailure(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	f.committed(d, "/a", 0)
	f.must(d.MoveToTrash(topicT))
	f.powerFails()
	d = f.open()
	f.must(d.Restore(ident.TopicPartition{Topic: "u", Partition: 0}, idOfT))
	if d.Get("u", 0) == nil {
		t.Fatal("the log has not come back, so its partition would count as lost")
	}
}
