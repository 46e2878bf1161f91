package records

import (
	"sync"

	"gregor/internal/admin/records/write"
)

// queue holds the lines between the reader of the input and the sender, up to about one window.
type queue struct {
	mu        sync.Mutex
	changed   sync.Cond
	lines     []*line
	sizeBytes int
	isClosed  bool
}

func newQueue() *queue {
	q := new(queue)
	q.changed.L = &q.mu
	return q
}

// add waits until there is room, or until the queue is closed.
func (q *queue) add(l *line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.sizeBytes >= write.WindowBytes && !q.isClosed {
		q.changed.Wait()
	}
	q.lines = append(q.lines, l)
	q.sizeBytes += write.MaxEncodedBytes(&l.Record)
	q.changed.Broadcast()
}

// takeAll waits for a line. It returns none when the queue is closed and empty.
func (q *queue) takeAll() []*line {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) == 0 && !q.isClosed {
		q.changed.Wait()
	}
	lines := q.lines
	q.lines = nil
	q.sizeBytes = 0
	q.changed.Broadcast()
	return lines
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isClosed = true
	q.changed.Broadcast()
}
