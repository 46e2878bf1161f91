package write

import (
	"slices"

	"gregor/internal/protocol/record"
)

const (
	// WindowBytes limits the memory of a window, and thereby the size of a request.
	WindowBytes = 4 << 20
	// windowRounds limits the batches of one partition in a window, so that sending starts soon
	// even if the batches are compressed to a few bytes.
	windowRounds = 32
)

// Window holds the batches that wait to be sent.
type Window struct {
	queues    map[int32][]record.Batch // by partition; no queue is empty
	sizeBytes int
	rounds    int
}

// NewWindow returns an empty window.
func NewWindow() *Window { return &Window{queues: map[int32][]record.Batch{}} }

// Add appends a copy of a batch.
func (w *Window) Add(partition int32, b record.Batch) {
	w.queues[partition] = append(w.queues[partition], slices.Clone(b))
	w.sizeBytes += len(b)
	w.rounds = max(w.rounds, len(w.queues[partition]))
}

// IsFull reports whether the window should be sent before it gets more batches.
func (w *Window) IsFull() bool { return w.sizeBytes >= WindowBytes || w.rounds >= windowRounds }

func (w *Window) removeFirst(partition int32) {
	w.queues[partition] = w.queues[partition][1:]
	if len(w.queues[partition]) == 0 {
		delete(w.queues, partition)
	}
}
