package backup

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

var (
	noon   = time.Date(2000, 1, 1, 12, 0, 0, 0, time.UTC)
	orders = Topic{Name: "orders", ID: ID{1: 1}, Partitions: 1, Replicas: 3, Tiered: true}
)

// fileAt returns the backup file of a broker that leads orders, and coordinates a group with an
// offset in that topic.
func fileAt(at time.Time, epoch int32, offset int64) *File {
	group := Group{ID: "g", Offsets: []Offset{{Topic: orders.ID, Offset: offset, Metadata: []byte{0xff}}}}
	return &File{
		Version:        fileVersion,
		At:             at,
		MetadataOffset: int64(epoch),
		Topics:         []Topic{orders},
		Logs:           []Log{{Topic: orders.ID, LeaderEpoch: epoch, At: at, End: offset}},
		Shards:         []Shard{{LeaderEpoch: epoch, At: at, Groups: []Group{group}}},
	}
}

func observationOf(f *File) *Observation {
	return &Observation{
		File: *f, LogLedElsewhere: func(ID, int32) bool { return false }, ShardLedElsewhere: func(int32) bool { return false },
	}
}

func wantOffset(t *testing.T, what string, b *Backup, want int64) {
	t.Helper()
	saved := b.Topics[metadata.UUID(orders.ID)]
	if saved == nil || len(saved.Groups) != 1 || saved.Groups[0].Offsets[0].Offset != want || saved.Logs[0].End != want {
		t.Errorf("%s: the backup has %+v, want the group and the log at %d", what, saved, want)
	}
}

func TestMergeTakesWhatTheLastLeaderKnew(t *testing.T) {
	restoring := fileAt(noon.Add(time.Minute), 200, 0)
	restoring.Topics[0].Settings = map[string]string{metadata.RestoreKey: "set"}
	of := func(files ...*File) *Cluster { return &Cluster{Files: files} }
	for name, clusters := range map[string][]*Cluster{
		"a broker that is cut off writes last": {of(fileAt(noon.Add(time.Minute), 1, 10), fileAt(noon, 2, 20))},
		"epochs were rebuilt long ago":         {of(fileAt(noon.Add(-48*time.Hour), 9, 10), fileAt(noon, 2, 20))},
		"the new owner has no topic yet":       {of(&File{At: noon.Add(time.Minute)}), of(fileAt(noon, 2, 20))},
		"the new owner is still restoring":     {of(restoring), of(fileAt(noon, 2, 20))},
		"the restored cluster has gone on":     {of(fileAt(noon, 0, 20)), of(fileAt(noon.Add(-time.Minute), 5, 10))},
	} {
		wantOffset(t, name, Merge(clusters), 20)
	}
}

func TestADeletedTopicIsRemembered(t *testing.T) {
	before := fileAt(noon, 1, 10)
	after := next(before, observationOf(&File{At: noon.Add(time.Minute), MetadataOffset: 2}))
	for name, files := range map[string][]*File{
		"by the broker that saw it go":        {after},
		"if a broker that lags still has it":  {after, fileAt(noon.Add(2*time.Minute), 1, 10)},
		"if only a stopped broker has had it": {before, {At: noon.Add(time.Minute), MetadataOffset: 2}},
	} {
		if saved := Merge([]*Cluster{{Files: files}}).Topics[metadata.UUID(orders.ID)]; saved == nil || saved.Deleted.IsZero() {
			t.Errorf("%s: the backup has %+v, want a deleted topic", name, saved)
		}
	}
}

func TestAGroupThatCannotBeReadKeepsItsOffsets(t *testing.T) {
	now := fileAt(noon, 1, 10)
	now.Shards[0].Groups = []Group{{ID: "g", Unread: true}}
	wantOffset(t, "afterwards", Merge([]*Cluster{{Files: []*File{next(fileAt(noon, 1, 10), observationOf(now))}}}), 10)
}

func TestABrokerThatLeadsNothingYetKeepsItsBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		board := &health.Board{}
		var refusal error
		runFor := func(d time.Duration, f *File) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			NewWriter(Options{
				Bucket:   layout.New(store, layout.Options{}),
				Interval: time.Minute,
				Cluster:  func() owner.Cluster { return owner.Cluster{MetadataTopic: metadata.UUID{1: 9}} },
				Allow:    func(context.Context) error { return refusal },
				Observe:  func(context.Context) *Observation { return observationOf(f) },
				Board:    board,
			}).Run(ctx)
		}
		refusal = owner.ErrNotOwner
		runFor(time.Hour, fileAt(noon, 1, 10))
		if store.Count() > 0 {
			t.Fatalf("a cluster that is not the owner has made %d requests", store.Count())
		}
		refusal = nil
		runFor(10*time.Minute-time.Second, fileAt(noon, 1, 10))
		if got := store.Count(); got != 17 {
			t.Errorf("ten intervals have cost %d requests, want one each, and seven at the start", got)
		}

		blind := &File{At: noon.Add(72 * time.Hour), Topics: []Topic{orders}}
		store.SetDown(storetest.ErrDown)
		runFor(time.Hour, blind)
		if problems := board.Problems(); len(problems) != 1 || problems[0].Kind != health.RemoteBackupFailing {
			t.Errorf("while the store is down the problems are %v", problems)
		}
		store.SetDown(nil)
		runFor(time.Hour, blind)
		b, _, err := Read(t.Context(), store, "")
		if err != nil || !b.At.Equal(blind.At) || len(board.Problems()) > 0 {
			t.Fatalf("the backup is %+v, %v, and the problems are %v", b, err, board.Problems())
		}
		wantOffset(t, "after the start", b, 10)
	})
}

func TestADamagedObjectIsNeverTakenForABackup(t *testing.T) {
	want := fileAt(noon, 1, 10)
	content, err := want.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for i := range content {
		content[i] ^= 0x10
		got, err := Decode(content)
		if !errors.Is(err, ErrUnreadable) && !reflect.DeepEqual(got, want) {
			t.Errorf("with a wrong byte at %d the object is read as %+v, %v", i, got, err)
		}
		content[i] ^= 0x10
	}
}

func FuzzDecode(f *testing.F) {
	content, _ := fileAt(noon, 1, 10).Encode()
	f.Add(content)
	f.Fuzz(func(t *testing.T, content []byte) {
		file, err := Decode(content)
		if err == nil && len(Merge([]*Cluster{{Files: []*File{file}}}).Topics) > len(file.Topics) {
			t.Error("the backup has more topics than its object")
		}
	})
}
