package replica

import "slices"

// ack is a request that waits until one of these positions reaches an offset:
//   - The high watermark, for a Produce with acks=all.
//   - The flushed end of the log, for a Produce with acks=1.
//   - The replicas' log start offset, for a DeleteRecords.
type ack struct {
	id     uint64
	offset int64 // the offset that the request waits for
	done   func(error)
}

// ackQueue holds the requests that wait for their records to be acknowledged, sorted by offset.
// They arrive almost in order, so an insertion searches from the back.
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

// upTo removes and returns the requests that wait for the given offset or a lower offset.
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
