package dump

import "gregor/internal/protocol/record"

const (
	// windowBytes limits the memory of a window, and thereby the size of a request.
	windowBytes = 4 << 20
	// windowRounds limits the batches of one partition in a window, so that sending starts soon
	// even if the batches are compressed to a few bytes.
	windowRounds = 32
)

// window holds the batches that wait to be sent.
type window struct {
	queues    map[int32][]record.Batch // by partition; no queue is empty
	sizeBytes int
	rounds    int
}

func newWindow() *window { return &window{queues: map[int32][]record.Batch{}} }

func (w *window) add(partition int32, b record.Batch) {
	w.queues[partition] = append(w.queues[partition], b)
	w.sizeBytes += len(b)
	w.rounds = max(w.rounds, len(w.queues[partition]))
}

func (w *window) isFull() bool { return w.sizeBytes >= windowBytes || w.rounds >= windowRounds }

func (w *window) removeFirst(partition int32) {
	w.queues[partition] = w.queues[partition][1:]
	if len(w.queues[partition]) == 0 {
		delete(w.queues, partition)
	}
}
