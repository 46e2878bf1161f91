package server

import (
	"sync"

	"gregor/internal/protocol/wire"
)

// These constants limit the pending responses of one connection. At a limit, the server stops
// reading the connection's requests, for example if the client does not read its responses.
const (
	maxPending = 1024 // requests whose response is not sent yet
	// maxPendingBytes limits the memory of finished responses. File ranges do not count, but
	// records from tiered storage do, because they are in memory.
	maxPendingBytes = 4 << 20
)

// outgoing is an encoded response. In a Fetch response, the encoded bytes may alternate with ranges
// of segment files, which hold the records.
type outgoing struct {
	buf []byte // pooled buffer that holds head and the bytes in parts
	// head is the beginning of the encoded response, which is sent before the elements of parts. It
	// is empty if there is no response.
	head  []byte
	parts []wire.Part
}

// slot holds the response of one request. Guarded by replyQueue.mu.
type slot struct {
	out     outgoing
	done    bool
	parks   bool   // the request may wait for other clients, so a shutdown does not wait for it
	onClose func() // called once if the connection closes before the response is finished
	onDrain func() // called once if the server shuts down before the response is finished
}

// slotID is the number of a request on its connection.
type slotID uint64

// replyQueue sends the responses of a connection in the order of the requests. The goroutine that
// reads the requests adds a slot for each. Any goroutine may put a response into its slot, in any
// order. Another node may waive the order of the responses; see replies_any_order.go.
//
// One goroutine at a time writes the finished responses at the front of the queue:
//   - The reading goroutine does so before it waits for more requests.
//   - If a response is finished during that wait, a worker writes until nothing is ready.
type replyQueue struct {
	pool        *wire.Pool
	mu          sync.Mutex
	slots       []slot // ring buffer whose length is a power of two
	first, next slotID // slots in [first, next) are pending
	bytes       int
	taken       int // bytes of the responses that are being written
	closed      bool
	// unplaced has the slots of the unanswered requests if responses may leave in any order.
	// Otherwise it is nil.
	unplaced     map[slotID]*slot
	lastUnplaced slotID
	// These flags track the connection's activity:
	//   - corked: the reading goroutine is processing requests. It will write the finished
	//     responses itself before it waits for more.
	//   - writing: a goroutine is writing responses, so no other may.
	//   - draining: a graceful shutdown has begun.
	corked, writing, draining bool

	room sync.Cond // signalled when the reader may continue, or when the queue closes
	// idle wakes the goroutines that wait for all responses to be sent, or for the queue to close.
	idle sync.Cond
}

func (q *replyQueue) init(pool *wire.Pool) {
	q.pool = pool
	q.room.L = &q.mu
	q.idle.L = &q.mu
}

func (q *replyQueue) at(id slotID) *slot { return &q.slots[id&slotID(len(q.slots)-1)] }

// add reserves the next slot for a request's response. Only the goroutine that reads requests calls
// add. From then on, that goroutine is responsible for writing finished responses, until it calls
// uncork. It must call uncork before it blocks.
func (q *replyQueue) add(parks bool) slotID {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return q.next
	}
	q.corked = true
	if q.unplaced != nil {
		return q.addUnplaced(parks)
	}
	return q.push(parks)
}

// push adds a slot at the end of the queue. The caller holds mu.
func (q *replyQueue) push(parks bool) slotID {
	if int(q.next-q.first) == len(q.slots) {
		q.grow()
	}
	id := q.next
	q.next++
	*q.at(id) = slot{parks: parks}
	return id
}

func (q *replyQueue) grow() {
	old := q.slots
	q.slots = make([]slot, max(1, 2*len(old)))
	for id := q.first; id < q.next; id++ {
		*q.at(id) = old[id&slotID(len(old)-1)]
	}
}

// shrink frees the ring buffer if it has grown and no response is pending.
func (q *replyQueue) shrink() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.first == q.next && len(q.slots) > 2 {
		q.slots = nil
	}
}

// finish stores the response of a request. If kept is false, the connection is already closed, and
// the caller must free the response. If write is true, the caller has become the connection's only
// writer, and must call Conn.write.
func (q *replyQueue) finish(id slotID, out outgoing) (kept, write bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false, false
	}
	if q.unanswered(id) == nil {
		panic("server: a request was answered twice")
	}
	if id.isUnplaced() {
		delete(q.unplaced, id)
		id = q.push(false)
	}
	s := q.at(id)
	s.done, s.out = true, out
	s.onClose, s.onDrain = nil, nil
	q.bytes += out.memory()
	if q.draining {
		q.idle.Broadcast()
	}
	// The caller must write this response, unless another goroutine is sure to do so:
	//   - An earlier response is pending. This response is then written together with that one.
	//   - The reading goroutine is still processing requests (q.corked). It writes before it waits.
	//   - A goroutine is writing. Before it stops, it looks for more responses under this lock.
	if id == q.first && !q.corked && !q.writing {
		q.writing, write = true, true
	}
	return true, write
}

// uncork records that the goroutine that reads requests is about to wait. The results tell that
// goroutine what to do:
//   - write: responses are ready, and it must first send them with Conn.write. No other goroutine
//     will write meanwhile.
//   - full: too many responses are pending, so it must not read more requests.
func (q *replyQueue) uncork() (write, full bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.corked = false
	if q.draining {
		q.idle.Broadcast()
	}
	if !q.closed && !q.writing && q.frontDone() {
		q.writing, write = true, true
	}
	return write, q.full()
}

func (q *replyQueue) frontDone() bool { return q.first < q.next && q.at(q.first).done }

// take moves finished responses to dst, until dst is full or their size exceeds limit. The caller
// must have sent the responses from its previous call, which now stop counting against the memory
// limit.
//
// If nothing is ready or the connection is closed, ok is false. The caller must then stop writing,
// because another goroutine may take over.
func (q *replyQueue) take(dst []outgoing, limit int) (_ []outgoing, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= q.taken
	q.taken = 0
	if q.closed || !q.frontDone() {
		q.writing = false
		q.room.Signal()
		q.idle.Broadcast()
		return dst, false
	}
	// Take responses only from the front, and stop at the first unfinished slot. Clients rely on
	// getting responses in request order.
	for len(dst) < cap(dst) && q.frontDone() && q.taken <= limit {
		s := q.at(q.first)
		q.first++
		out := s.out
		*s = slot{}
		q.taken += out.memory()
		if out.head == nil {
			continue
		}
		if n := len(dst); n > 0 && len(out.parts) == 0 && dst[n-1].join(out.head) {
			out.free(q.pool)
			continue
		}
		dst = append(dst, out)
		if len(out.parts) > 0 {
			break // a response with ranges of files must be the last one of a write
		}
	}
	if q.first == q.next && len(q.slots) > 64 {
		q.slots = nil // release the large ring after a burst of requests
	}
	q.room.Signal()
	return dst, true
}

// onEnd registers functions for a slot that is not finished: close is called once if the connection
// closes, drain once if the server shuts down. If that has already happened, onEnd calls the
// function at once. Either may be nil.
func (q *replyQueue) onEnd(id slotID, close, drain func()) {
	q.mu.Lock()
	var now func()
	switch s := q.unanswered(id); {
	case q.closed:
		now = close
	case s == nil:
	case q.draining && drain != nil:
		s.onClose, now = close, drain
	default:
		s.onClose, s.onDrain = close, drain
	}
	q.mu.Unlock()
	if now != nil {
		now()
	}
}

// ahead returns how many pending responses precede the slot id, which must not be finished yet.
func (q *replyQueue) ahead(id slotID) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countAhead(id)
}

func (q *replyQueue) countAhead(id slotID) int {
	if id.isUnplaced() {
		return int(q.next-q.first) + q.unplacedBefore(id)
	}
	return int(id - min(id, q.first))
}

// awaitTurn blocks until all responses before the unfinished slot id are sent, or the queue is
// closed. The writer stops at that slot, and then signals q.idle.
func (q *replyQueue) awaitTurn(id slotID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed && (q.countAhead(id) > 0 || q.writing) {
		q.idle.Wait()
	}
}

func (q *replyQueue) full() bool {
	return q.countPending() >= maxPending || q.bytes > maxPendingBytes
}

// waitForRoom blocks the reader while too many responses are pending. It returns false if the
// connection closes.
func (q *replyQueue) waitForRoom() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed && q.full() {
		q.room.Wait()
	}
	return !q.closed
}

// drain is called at shutdown. It asks unanswered requests, such as long polls, to finish, and
// returns when all responses are sent or the connection is closed. It does not wait for requests
// that depend on other clients, such as JoinGroup.
//
// The caller must already have told the connection to stop reading requests.
func (q *replyQueue) drain() {
	q.mu.Lock()
	q.draining = true
	var callbacks []func()
	for s := range q.pending() {
		if !s.done && s.onDrain != nil {
			callbacks = append(callbacks, s.onDrain)
			s.onDrain = nil
		}
	}
	q.mu.Unlock()
	for _, f := range callbacks {
		f()
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed && q.busy() {
		q.idle.Wait()
	}
}

// busy reports whether a graceful shutdown must keep waiting for this connection, because requests
// are still being read, handled or answered. Requests that wait for other clients, such as
// JoinGroup, do not count.
func (q *replyQueue) busy() bool {
	if q.corked || q.writing || q.frontDone() {
		return true
	}
	for s := range q.pending() {
		if !s.done && !s.parks {
			return true
		}
	}
	return false
}

// waitUntilClosed returns when the queue is closed and no goroutine writes.
func (q *replyQueue) waitUntilClosed() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.closed || q.writing {
		q.idle.Wait()
	}
}

// allSent reports whether no request waits for its response, and no response is being written.
func (q *replyQueue) allSent() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countPending() == 0 && !q.writing
}

// close wakes all waiting goroutines, calls the onClose callbacks of unanswered requests, and frees
// the unsent responses. It does not free the unanswered requests, because their handlers may still
// use them.
func (q *replyQueue) close() {
	q.mu.Lock()
	var callbacks []func()
	for s := range q.pending() {
		if s.done {
			s.out.free(nil)
		} else if s.onClose != nil {
			callbacks = append(callbacks, s.onClose)
		}
	}
	q.closed, q.slots, q.first = true, nil, q.next
	clear(q.unplaced)
	q.room.Broadcast()
	q.idle.Broadcast()
	q.mu.Unlock()
	for _, f := range callbacks {
		f()
	}
}

// memory returns the bytes of memory that the response uses. Records that are still in files do not
// count.
func (o *outgoing) memory() int {
	size := len(o.buf)
	for i := range o.parts {
		if records := o.parts[i].Range; records.InMemory() {
			size += records.Len()
		}
	}
	return size
}

// join appends another encoded response to o.head. It returns false if o.head lacks the capacity,
// or if o has ranges of segment files to send after o.head.
func (o *outgoing) join(head []byte) bool {
	if len(o.parts) > 0 || len(head) > cap(o.head)-len(o.head) {
		return false
	}
	o.head = append(o.head, head...)
	return true
}

func (o *outgoing) free(pool *wire.Pool) {
	for i := range o.parts {
		o.parts[i].Range.Close()
	}
	if pool != nil {
		pool.Put(o.buf)
		pool.PutParts(o.parts)
	}
	*o = outgoing{}
}
