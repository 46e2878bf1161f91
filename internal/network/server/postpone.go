package server

// A client often pipelines several requests. Their handler may postpone part of its work until the
// reader has dispatched all of them, and then do that work in one batch. This adds no waiting,
// because only requests that are already in memory are batched.

// MayPostpone reports whether the handler may call Postpone, to do the work of several pipelined
// requests in one batch. It returns false if the connection has no other request for the batch.
func (r *Request) MayPostpone() bool {
	c := r.Conn
	// If r.work is set, the request is being timed for the request_percentage quota. Do not
	// postpone its work, because that time would not be counted.
	return (c.more || c.postponed != nil) && r.frame.Borrowed() && r.work == nil
}

// Postpone schedules t to run on the goroutine that reads the connection. That goroutine runs t
// before it next reads from the socket, blocks, or handles a request of a different API. r.Body
// stays valid until t has run. A connection has at most one postponed task.
func (r *Request) Postpone(t Task) { r.Conn.postponed, r.Conn.postponedKey = t, r.Key }

// RunPostponed runs the task that was passed to Postpone, if there is one. Call it only on the
// reader's goroutine, which also runs the handlers.
func (c *Conn) RunPostponed() {
	t := c.postponed
	if t == nil {
		return
	}
	c.postponed = nil
	defer func() {
		if p := recover(); p != nil {
			c.close(c.panicked(c.postponedKey, p).Error())
		}
	}()
	t.Run()
}
