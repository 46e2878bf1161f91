package fetch

import (
	"slices"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stream is the part of a follower's session that lets several requests wait
// (docs/decisions/0047-replication-as-a-stream.md). A request's positions count when it arrives.
// The requests then take turns: only the oldest reads, polls and replies. The session's mutex
// guards the fields.
type stream struct {
	service    *Service
	connection uint64

	// These fields come from the newest request.
	depth     int
	roundTrip time.Duration
	maxWait   time.Duration
	idleWait  time.Duration
	arrived   time.Time

	active  *Call   // the request whose turn it is, or nil
	waiting []*Call // the requests behind it, the oldest first
	dueUpTo int     // the requests up to this number must be answered without waiting
	// mustRead is set if a request has changed the session in a way that only a read can follow.
	mustRead bool

	window    window
	lastReply time.Time
	pause     *streamPause // nil unless the next turn is delayed

	positionReports
	heldBack heldBack
	field    []byte // the memory for the stream's field of the active request's response

	// These are methods of the session. They are stored so that a request allocates no closures.
	hurry, end func()
}

// streamPause delays the next turn of a stream.
type streamPause struct {
	until time.Time
	timer Timer
}

// startStream makes a new session a stream on the connection of its first request.
func (s *session) startStream(c *Call) {
	s.stream = &stream{service: c.service, connection: c.follower.Connection, hurry: s.answerWaiting}
	s.stream.end = func() { c.service.sessions.drop(s.id) }
}

// noteRequest adopts the parameters of the newest request. The caller holds s.mu.
func (s *session) noteRequest(c *Call, terms *fetchstream.Request) {
	st := s.stream
	st.depth = terms.Depth
	st.roundTrip = terms.RoundTrip
	st.maxWait = c.maxWait
	st.idleWait = terms.IdleWait
	st.arrived = st.service.Now()
	st.window.handledBefore(c.requestNo - terms.Unanswered)
	st.dueUpTo = max(st.dueUpTo, c.requestNo-terms.Depth)
	if len(s.partitions) == 0 {
		st.dueUpTo = c.requestNo
	}
}

// joinStream records the positions of a request that its session has accepted, and queues the
// request for its turn.
func (c *Call) joinStream() {
	s := c.session
	st := s.stream
	c.request.Release()
	c.request.OnOtherRequest(st.hurry)
	c.reportPositions()
	if c.superseded {
		c.dropSuperseded(nil)
		return
	}
	// Register before the request is in the queue. From then on another goroutine may start its
	// long poll, which registers callbacks of its own.
	c.request.OnEnd(st.end, st.end)
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		c.replySessionClosed()
		return
	}
	st.waiting = append(st.waiting, c)
	outdated := s.outdatedPoll()
	next := s.nextTurn()
	isAlone := next == c && st.depth == 1
	s.mu.Unlock()
	outdated.end(woken)
	// With several requests on the way, this goroutine must go back to reading them. So it leaves
	// the response to a worker, because writing a large one takes as long as the link needs.
	if isAlone {
		c.takeTurn()
	} else {
		next.resumeTurn()
	}
}

// outdatedPoll returns the waiting long poll if it must end now, and otherwise nil. The caller
// holds s.mu.
func (s *session) outdatedPoll() *poll {
	if s.parked != nil && s.stream.mayWait(s.parked.call) {
		return nil
	}
	return s.parked
}

// mayWait reports whether the active request may be in a long poll.
func (st *stream) mayWait(c *Call) bool { return !st.mustRead && c.requestNo > st.dueUpTo }

// answerWaiting makes the stream answer all requests that have arrived.
func (s *session) answerWaiting() {
	s.mu.Lock()
	s.stream.dueUpTo = s.requestNo
	outdated := s.outdatedPoll()
	next := s.nextTurn()
	s.mu.Unlock()
	outdated.end(woken)
	next.resumeTurn()
}

// endTurn passes the turn on, after the active request has been answered.
func (s *session) endTurn() {
	s.mu.Lock()
	s.stream.active = nil
	next := s.nextTurn()
	s.mu.Unlock()
	next.resumeTurn()
}

// nextTurn gives the turn to the oldest waiting request, and returns that request for the caller to
// run. It returns nil if there is none, if another request is active, or if the stream must pause
// first. The caller holds s.mu.
func (s *session) nextTurn() *Call {
	st := s.stream
	if st.active != nil || len(st.waiting) == 0 {
		return nil
	}
	if gap := st.gap(); gap > 0 {
		until := st.lastReply.Add(gap)
		if left := until.Sub(st.service.Now()); left > 0 {
			s.pauseUntil(until, min(left, gap))
			return nil
		}
	}
	return st.activate()
}

// gap returns the least time between the last response and the next turn.
func (st *stream) gap() time.Duration {
	next := st.waiting[0]
	switch {
	case next.requestNo <= st.dueUpTo:
		return 0
	case st.window.isFull(next.maxBytes):
		// The next request of the follower makes room. If none comes, an empty response keeps the
		// connection from timing out.
		return st.maxWait
	case len(st.waiting) <= st.depth/2:
		// At this pace, two thirds of the requests are used in a round trip. The rest is a reserve
		// for round trips that take longer than measured.
		return st.roundTrip * 3 / time.Duration(2*st.depth)
	}
	return 0
}

// pauseUntil starts the next turn after the time d, unless it has begun by then. The caller holds
// s.mu.
func (s *session) pauseUntil(until time.Time, d time.Duration) {
	st := s.stream
	if st.pause != nil && st.pause.until.Equal(until) {
		return
	}
	st.stopPause()
	pause := &streamPause{until: until}
	st.pause = pause
	pause.timer = st.service.AfterFunc(d, func() {
		var next *Call
		s.mu.Lock()
		if st.pause == pause {
			next = st.activate()
		}
		s.mu.Unlock()
		next.resumeTurn()
	})
}

func (st *stream) stopPause() {
	if st.pause != nil {
		st.pause.timer.Stop()
		st.pause = nil
	}
}

// activate gives the turn to the oldest waiting request. The request gets the newest parameters,
// because it may have arrived long ago.
func (st *stream) activate() *Call {
	st.stopPause()
	c := st.waiting[0]
	st.waiting = slices.Delete(st.waiting, 0, 1)
	st.active = c
	c.maxWait = st.maxWait
	c.idleWait = st.idleWait
	if c.requestNo <= st.dueUpTo {
		c.maxWait = 0
	}
	c.windowIsFull = st.window.isFull(c.maxBytes)
	c.maxBytes = st.window.room(c.maxBytes, st.depth)
	c.minBytes = min(c.minBytes, int64(c.maxBytes))
	c.isEager = st.depth > 1 || st.service.Replicas.SendsToNearest()
	return c
}

// streamTurn is the [Task] that runs the turn of a request.
type streamTurn Call

// resumeTurn runs the turn of a request on a worker. It does nothing if c is nil.
func (c *Call) resumeTurn() {
	if c != nil && !c.request.Resume((*streamTurn)(c)) {
		c.request.Drop()
	}
}

// Run implements [Task]. It reads only when the earlier responses are in the socket. Otherwise the
// copy of a large partition would queue a whole window in front of the new records of the others.
func (t *streamTurn) Run() {
	c := (*Call)(t)
	c.request.AwaitTurn()
	c.request.AllowBlocking()
	c.request.RestartTiming()
	c.takeTurn()
}

func (c *Call) takeTurn() {
	if c.windowIsFull {
		c.reply(nil)
		return
	}
	found := c.readSession()
	c.replyOrWait(&found)
}

// beginField starts the stream's field of the active request's response. The caller holds s.mu, and
// keeps it until the answers are chosen, so that they reflect exactly the requests that it counts.
func (s *session) beginField(c *Call) {
	st := s.stream
	st.lastReply = st.service.Now()
	st.field = fetchstream.AppendResponse(st.field[:0], s.requestNo-c.requestNo, st.lastReply.Sub(st.arrived))
}

// firstField returns the stream's field of the response that creates the session.
func (c *Call) firstField() []byte {
	field := fetchstream.AppendResponse(nil, 0, 0)
	for i := range c.parts {
		field = fetchstream.AppendFrom(field, c.parts[i].options.Offset)
	}
	return field
}

// takeWaiting removes the waiting requests of a session that is closed. The caller holds the
// session's mutex.
func (st *stream) takeWaiting() []*Call {
	if st == nil {
		return nil
	}
	st.stopPause()
	waiting := st.waiting
	st.waiting = nil
	return waiting
}

func (c *Call) replySessionClosed() {
	c.request.ReplyFetch(&wire.FetchResponse{Version: c.version, ErrorCode: kerr.FetchSessionIDNotFound.Code})
}

// endRefusedStream closes the stream that a refused request names, if the stream is on the same
// connection. Otherwise the refusal would queue behind the waiting requests, which would still get
// records.
func (c *Call) endRefusedStream(body *kmsg.FetchRequest) {
	if c.follower == nil {
		return
	}
	cache := c.service.sessions
	if s := cache.use(body.SessionID); s != nil && s.stream != nil && s.stream.connection == c.follower.Connection {
		cache.drop(s.id)
	}
}
