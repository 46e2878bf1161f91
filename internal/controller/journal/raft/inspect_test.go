package raft

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
)

// Inspect distinguishes a freshly formatted metadata directory from one that has been used. It also
// finds the log end offset, and looks up a batch by its offset, epoch and timestamp (a
// journal.Mark).
func TestInspectDistinguishesFormattedUsedAndDamagedLogs(t *testing.T) {
	disk := vfstest.NewMem(time.Now)
	inspect := func(mark journal.Mark) metalog.Summary {
		t.Helper()
		s, err := metalog.Inspect(disk, "/m", mark)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	if s := inspect(journal.Mark{}); s.Used || s.EndOffset != 0 {
		t.Errorf("got %+v without a directory, want nothing", s)
	}
	self := journal.Voter{ID: 1, DirectoryID: [16]byte{1}, Endpoints: []journal.Endpoint{{Name: "C", Host: "h", Port: 1}}}
	if err := metalog.Format(disk, "/m", []journal.Voter{self}, nil, 1); err != nil {
		t.Fatal(err)
	}
	if s := inspect(journal.Mark{}); s.Used || len(s.Voters) != 1 {
		t.Errorf("got %+v after the format step, want an unused log with one voter", s)
	}

	e, f, offset := start(t, Options{FS: disk, Dir: "/m", NodeID: 1, ClusterID: "c", DirectoryID: self.DirectoryID})
	end := put(t, e, f, offset, "a", "b")
	epoch := e.Status().Epoch
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	s := inspect(journal.Mark{})
	if !s.Used || s.Damaged || s.Contradicts || s.EndOffset != end || s.LastEpoch != epoch || !slices.Equal(s.LastVoters, []int32{1}) {
		t.Errorf("got %+v, want a log of voter 1 that ends at offset %d of epoch %d", s, end, epoch)
	}
	if s := inspect(journal.Mark{Offset: end - 1, Epoch: epoch, TimestampMs: -7}); !s.Contradicts {
		t.Errorf("got %+v for a batch of another time, want a contradiction", s)
	}
	if err := vfs.WriteFile(disk, "/m/"+metalog.TopicDir+"/"+metalog.QuorumStateFile, []byte("{"), vfs.Unsynced); err != nil {
		t.Fatal(err)
	}
	if s := inspect(journal.Mark{}); !s.Used || !s.Damaged {
		t.Errorf("got %+v with a damaged quorum-state, want a used and damaged log", s)
	}
}
