package server

// A client often sends several requests at once. Their handler may postpone a part of its work until the reader has seen them
// all, and then do it once. Nothing waits for more requests: only those that are already in memory count.

// MayPostpone reports whether the handler may call Postpone, and whether that can be of use.
func (r *Request) MayPostpone() bool {
	c := r.Conn
	return (c.more || c.postponed != nil) && r.frame.Borrowed() && r.work == nil // measured work must be done by its own request
}

// Postpone has the reader run a task before it reads, waits, or calls the handler of another API. Body stays valid until then. A
// connection has one such task.
func (r *Request) Postpone(t Task) { r.Conn.postponed, r.Conn.postponedKey = t, r.Key }

// RunPostponed runs that task now, if there is one. Call it only on the reader's goroutine, which also runs the handlers.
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
