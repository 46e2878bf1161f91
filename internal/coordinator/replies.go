package coordinator

import "slices"

// replies tracks the unanswered requests of one coordinator partition. A request first waits for
// the state machine to produce its reply: a JoinGroup, for example, waits for the other members.
// The reply is then held until the records that it depends on are committed.
type replies[R any] struct {
	last            Token
	waiting         map[Token]func(R, error)
	held            []heldReply[R] // replies that wait for a commit, in log order
	withoutDeadline int            // number of replies at the end of held that have no deadline yet

	outgoing []outgoing[R] // messages to send after a commit, in log order
}

type outgoing[R any] struct {
	body     R
	position int64
}

// send queues an outgoing message, such as a request for transaction markers. It is delivered once
// the log is committed up to the given position.
func (p *replies[R]) send(body R, position int64) {
	p.outgoing = append(p.outgoing, outgoing[R]{body, position})
}

type heldReply[R any] struct {
	done     func(R, error)
	body     R
	position int64
	dueMs    int64
}

// open registers a request and returns its token.
func (p *replies[R]) open(done func(R, error)) Token {
	if p.waiting == nil {
		p.waiting = make(map[Token]func(R, error))
	}
	p.last++
	p.waiting[p.last] = done
	return p.last
}

func (p *replies[R]) take(t Token) func(R, error) {
	done := p.waiting[t]
	if done == nil {
		panic("coordinator: a request was answered twice")
	}
	delete(p.waiting, t)
	return done
}

// answer sends the reply to request t at once, without waiting for a commit.
func (p *replies[R]) answer(t Token, body R) { p.take(t)(body, nil) }

// fail answers a request now, with an error.
func (p *replies[R]) fail(t Token, err error) {
	var none R
	p.take(t)(none, err)
}

// hold queues the reply to request t until the record at position is committed.
func (p *replies[R]) hold(t Token, body R, position int64) {
	p.held = append(p.held, heldReply[R]{done: p.take(t), body: body, position: position})
	p.withoutDeadline++
}

// setDeadline sets the deadline of all replies held since the last call.
func (p *replies[R]) setDeadline(dueMs int64) {
	for i := len(p.held) - p.withoutDeadline; i < len(p.held); i++ {
		p.held[i].dueMs = dueMs
	}
	p.withoutDeadline = 0
}

// release sends the replies and messages whose records are now committed. The argument is the last
// committed position.
func (p *replies[R]) release(committed int64, send func(R)) {
	n := 0
	for n < len(p.outgoing) && p.outgoing[n].position <= committed {
		send(p.outgoing[n].body)
		n++
	}
	p.outgoing = slices.Delete(p.outgoing, 0, n)
	n = 0
	for n < len(p.held) && p.held[n].position <= committed {
		p.held[n].done(p.held[n].body, nil)
		n++
	}
	p.held = slices.Delete(p.held, 0, n)
}

// expire answers with ErrTimeout each request that has waited too long for its records to be
// committed.
//
// The records are not rolled back, and may still be committed later. So expire keeps p.outgoing,
// the messages to be sent after the commit. For example, a transaction's markers must be sent even
// if its EndTxn request has timed out.
func (p *replies[R]) expire(now int64) {
	var none R
	n := 0
	for n < len(p.held) && p.held[n].dueMs <= now {
		p.held[n].done(none, ErrTimeout)
		n++
	}
	p.held = slices.Delete(p.held, 0, n)
}

func (p *replies[R]) nextDue() (int64, bool) {
	if len(p.held) == 0 {
		return 0, false
	}
	return p.held[0].dueMs, true
}

func (p *replies[R]) dropAll(err error) {
	var none R
	for _, h := range p.held {
		h.done(none, err)
	}
	for _, done := range p.waiting {
		done(none, err)
	}
	*p = replies[R]{last: p.last}
}
