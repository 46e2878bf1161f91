package raft

import (
	"strings"
	"testing"

	"gregor/internal/controller/journal"
)

func TestManyObserversCostWhatTheyFetch(t *testing.T) {
	const batches = 20
	e, f, next := start(t, Options{Dir: t.TempDir()})
	for range batches {
		next = put(t, e, f, next, strings.Repeat("x", 1000))
	}
	e.Describe() // waits until the event loop has finished its current iteration
	var size int
	var first *byte
	from := journal.FetchPosition{LastEpoch: -1}
	read := func() {
		r, err := e.ReadLog(from, journal.MaxBatchBytes)
		if err != nil {
			t.Fatal(err)
		}
		size, first = len(r.Records), &r.Records[0]
	}
	readAnew := func() {
		from.Offset = 1 - from.Offset // Alternate the start, so that the previous buffer is not reused.
		read()
	}
	if got := testing.AllocsPerRun(10, readAnew); got > batches/4 || size < batches*1000 {
		t.Errorf("a read has %d bytes and takes %.0f allocations, want all %d batches in one buffer", size, got, batches)
	}
	previous := first
	read()
	if first != previous {
		t.Error("two readers of the same batches have a buffer each, want one for both")
	}

	longPoll := make(chan struct{})
	e.shared.mu.Lock()
	e.shared.changed = longPoll
	e.shared.mu.Unlock()
	for id := range int32(maxObservers) {
		e.ObserverFetched(id+1, journal.DirectoryID{}, next, 1)
	}
	select {
	case <-longPoll:
		t.Error("the fetch of an observer has woken the long polls of the others")
	default:
	}

	read()
	if want := observersBytes / maxObservers; size > want {
		t.Errorf("each of %d observers gets %d bytes, want up to %d", maxObservers, size, want)
	}
}
