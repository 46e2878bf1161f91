package raft

import "gregor/internal/controller/journal"

// Stepped is an Engine without a goroutine, timers or connections, for deterministic simulations.
// The caller plays the event loop's goroutine: it calls Step after every other method, calls Tick
// ten times per election timeout, and delivers the messages that Outgoing returns. A Stepped engine
// is not safe for concurrent use.
type Stepped struct{ *eventLoop }

// OpenStepped is like Open, but returns an engine that the caller drives.
func OpenStepped(o Options) (*Stepped, error) {
	o.setDefaults()
	l, err := openVoterLog(&o)
	if err != nil {
		return nil, err
	}
	loop, err := newEventLoop(o, l)
	if err != nil {
		return nil, err
	}
	e := &Stepped{loop}
	e.startLoop = func() { loop.begin() }
	e.stepLoop = e.Step
	return e, nil
}

func (e *Engine) isStepped() bool { return e.stepLoop != nil }

// Step runs one turn if there is work, and reports whether there was.
func (e *Stepped) Step() bool {
	select {
	case <-e.wake:
		if !e.ended {
			e.turn()
		}
		return true
	default:
		return false
	}
}

// Tick reports that a tenth of the election timeout has passed.
func (e *Stepped) Tick() { e.enqueue((*eventLoop).tick) }

// Outgoing returns the messages to other voters.
func (e *Stepped) Outgoing() []*MessageRequest {
	out := e.out
	e.out = nil
	return out
}

// Joining reports whether this voter must catch up before it votes.
func (e *Stepped) Joining() bool { return e.join != nil }

// WantedPart returns the next part to fetch: the snapshot, the position, and the leader to ask. ok is false if there is none.
func (e *Stepped) WantedPart() (leader int32, id journal.SnapshotID, position int64, ok bool) {
	if e.fetch == nil {
		return -1, id, 0, false
	}
	return e.fetch.leader, e.fetch.c.ID(), e.fetch.pos, true
}

// TakePart handles the answer for a part that WantedPart returned.
func (e *Stepped) TakePart(id journal.SnapshotID, position int64, data []byte, sizeBytes int64, err error) {
	f := e.fetch
	if f == nil || f.c.ID() != id || f.pos != position {
		return
	}
	done := false
	if err == nil {
		done, err = f.writePart(data, sizeBytes)
	}
	if done || err != nil {
		e.enqueue(func(loop *eventLoop) error { return loop.endFetch(f, err) })
	}
}
