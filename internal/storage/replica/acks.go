package replica

import "slices"

// ack is a request that waits: with acks=all for the high watermark, with acks=1 for the disk.
type ack struct {
	id     uint64
	offset int64 // done when the high watermark, or the log's end, reaches this offset
	done   func(error)
}

// ackQueue holds acknowledgements by offset. Appends come almost in that order: two consecutive ones may be queued in reverse.
type ackQueue struct {
	waiting []ack
	next    uint64
}

func (q *ackQueue) len() int { return len(q.waiting) }

func (q *ackQueue) add(offset int64, done func(error)) uint64 {
	q.next++
	at := len(q.waiting)
	for at > 0 && q.waiting[at-1].offset > offset {
		at--
	}
	q.waiting = slices.Insert(q.waiting, at, ack{q.next, offset, done})
	return q.next
}

// upTo removes and returns the requests that are done at a high watermark, or at a log end.
func (q *ackQueue) upTo(offset int64) []ack {
	n := 0
	for n < len(q.waiting) && q.waiting[n].offset <= offset {
		n++
	}
	due := slices.Clone(q.waiting[:n])
	q.waiting = slices.Delete(q.waiting, 0, n)
	return due
}

func (q *ackQueue) all() []ack {
	due := q.waiting
	q.waiting = nil
	return due
}

func (q *ackQueue) remove(id uint64) bool {
	for i := range q.waiting {
		if q.waiting[i].id == id {
			q.waiting = slices.Delete(q.waiting, i, i+1)
			return true
		}
	}
	return false
}
