package server

import "iter"

// Another node may ask for its responses in any order (docs/decisions, number 49). A request then
// takes its place in the queue when it is answered, and not when it is read. Until then its slot is
// in replyQueue.unplaced, so it holds up no other response. Requests are still handled in order,
// and they count against the same limits.

// unplacedBit marks the id of a slot that is in replyQueue.unplaced.
const unplacedBit slotID = 1 << 63

func (id slotID) isUnplaced() bool { return id&unplacedBit != 0 }

// AnswerInAnyOrder lets the responses to the connection's later requests leave as soon as they are
// finished. Only a handler may call it, and only if the client has asked for that.
func (c *Conn) AnswerInAnyOrder() { c.replies.allowAnyOrder() }

// AnswersInAnyOrder reports whether a late response holds up no other response on this connection.
func (c *Conn) AnswersInAnyOrder() bool {
	c.replies.mu.Lock()
	defer c.replies.mu.Unlock()
	return c.replies.unplaced != nil
}

func (q *replyQueue) allowAnyOrder() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unplaced == nil {
		q.unplaced = map[slotID]*slot{}
	}
}

// addUnplaced reserves a slot that has no place in the queue yet. The caller holds mu.
func (q *replyQueue) addUnplaced(parks bool) slotID {
	q.lastUnplaced++
	id := q.lastUnplaced | unplacedBit
	q.unplaced[id] = &slot{parks: parks}
	return id
}

// unplacedBefore counts the unplaced requests that were read before the request id. The caller
// holds mu.
func (q *replyQueue) unplacedBefore(id slotID) (n int) {
	for other := range q.unplaced {
		if other < id {
			n++
		}
	}
	return n
}

// unanswered returns the slot of a request, or nil if the request has been answered. The caller
// holds mu.
func (q *replyQueue) unanswered(id slotID) *slot {
	if id.isUnplaced() {
		return q.unplaced[id]
	}
	if q.closed || id < q.first || q.at(id).done {
		return nil
	}
	return q.at(id)
}

// pending yields the slots of all requests whose response is not sent yet. The caller holds mu.
func (q *replyQueue) pending() iter.Seq[*slot] {
	return func(yield func(*slot) bool) {
		for id := q.first; id < q.next; id++ {
			if !yield(q.at(id)) {
				return
			}
		}
		for _, s := range q.unplaced {
			if !yield(s) {
				return
			}
		}
	}
}

// countPending returns how many slots pending yields. The caller holds mu.
func (q *replyQueue) countPending() int { return int(q.next-q.first) + len(q.unplaced) }
