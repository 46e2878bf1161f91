package zk

import (
	"errors"
	"testing"

	"gregor/internal/controller/journal"
	"gregor/test/kit"
)

func TestARebuilderReplacesOnlyTheLogThatItHasRead(t *testing.T) {
	w := newWorld(t)
	r, err := OpenRebuilder(t.Context(), w.options(newLink()))
	w.succeeds(err)
	defer r.Close()
	read := func() (st Stored, batches int) {
		st, err := r.Read(t.Context(), func(journal.Snapshot) error { return nil }, func(journal.Batch) { batches++ })
		w.succeeds(err)
		return st, batches
	}
	next := Rebuilt{
		ClusterID: "recovered", Snapshot: journal.Snapshot{LastOffset: 1 << 40, Epoch: 5000, Values: values("state")}, GeneratedIDs: 3,
	}
	empty, _ := read()

	first := w.join(1)
	w.settled(first)
	running, batches := read()
	if len(running.Running) != 1 || batches == 0 {
		t.Errorf("got %+v and %d batches, want the controller and its log", running, batches)
	}
	if err := r.Replace(t.Context(), running, next); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v beside a controller, want %v", err, ErrChanged)
	}
	first.close()
	var stopped Stored
	kit.Until(t, "the controller is gone", func() bool {
		stopped, _ = read()
		return len(stopped.Running) == 0
	})
	if err := r.Replace(t.Context(), empty, next); !errors.Is(err, ErrChanged) {
		t.Errorf("got %v for a log that was not read, want %v", err, ErrChanged)
	}

	w.succeeds(r.Replace(t.Context(), stopped, next))
	second := w.join(2)
	w.settled(second)
	now, _ := read()
	generated, err := second.client.GenerateBrokerID(t.Context(), 1000)
	if err != nil || generated != 1004 || now.ClusterID != "recovered" || now.End <= 1<<40 || now.Epoch <= 5000 {
		t.Errorf("got %+v and broker id %d (%v), want the new log and id 1004", now, generated, err)
	}
}
