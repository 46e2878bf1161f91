package fetch

import "gregor/internal/wire"

// serveFollower answers a request within a follower's session.
//
// A new request ends the long poll of the previous one: usually the follower adds partitions, and the new response cannot be sent before
// the previous one.
func (c *Call) serveFollower() {
	s := c.session
	c.requestNo = s.endPrevious()
	p := &followerPoll{call: c}
	for {
		answers, ready := c.readChanged()
		if ready || c.maxWait == 0 {
			c.reply(answers)
			return
		}
		closeRecords(answers)
		c.request.Release()
		if s.park(p) {
			break
		}
	}
	onClose := func() {
		p.end(closed)
		c.service.sessions.drop(s.id) // the follower creates a new session on its next connection
	}
	c.request.OnEnd(onClose, func() { p.end(draining) })
	timer := c.service.AfterFunc(c.maxWait, func() { p.end(timedOut) })
	if p.start(timer) {
		p.goOn()
	}
}

// readChanged reads the changed partitions of the session.
func (c *Call) readChanged() (answers []wire.FetchPartition, ready bool) {
	c.gatherChanged()
	found := c.read()
	c.keepChanged(found.answers)
	return found.answers, found.ready
}

// gatherChanged selects only the changed partitions of the session.
func (c *Call) gatherChanged() {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	s.woken = false
	c.parts = c.parts[:0]
	if len(s.changed) == 1 {
		c.parts = c.memory.part[:0]
	}
	later := 0 // changes for the next request, which arrived while this one's long poll was ending
	for _, p := range s.changed {
		if p.requestNo > c.requestNo {
			s.changed[later] = p
			later++
			continue
		}
		p.isChanged = false
		if !s.has(p) || p.recordsSent {
			continue
		}
		s.watchCurrent(p)
		c.add(p.key, p.position, p)
		added := &c.parts[len(c.parts)-1]
		added.positions = p.positions
		added.options.Replica.Again = !p.newPosition
		p.newPosition = false
	}
	clear(s.changed[later:])
	s.changed = s.changed[:later]
}

// keepChanged marks partitions as changed again if the response does not contain their changes: because it is full, or
// because a higher high watermark alone does not end a long poll.
func (c *Call) keepChanged(answers []wire.FetchPartition) {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range answers {
		answer := &answers[i]
		if answer.ErrorCode != 0 || answer.Diverging != nil || answer.Records != nil {
			continue
		}
		p := &c.parts[i]
		if p.inSession.offsetsAreNews(answer) || p.replica.IsReadable(&p.options) {
			s.markChanged(p.inSession)
		}
	}
}

// followerPoll is the long poll in a follower's session. The session waits on the partitions for it.
type followerPoll struct {
	poll
	call *Call
}

func (p *followerPoll) end(why ending) {
	if p.finish(why) {
		p.goOn()
	}
}

// goOn is called once, when the poll has ended.
func (p *followerPoll) goOn() {
	c := p.call
	c.session.unpark(p)
	if p.ending == superseded { // the next request gets the changes
		c.request.ReplyFetch(c.emptyResponse())
		return
	}
	c.resume(p)
}

// Run implements [Task]. It reads the changed partitions again and answers.
func (p *followerPoll) Run() {
	c := p.call
	if p.ending == closed {
		c.request.Drop()
		return
	}
	c.request.AllowBlocking()
	answers, _ := c.readChanged()
	c.reply(answers)
}
