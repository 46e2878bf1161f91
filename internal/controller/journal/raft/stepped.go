package raft

import "gregor/internal/controller/journal"

// Stepped is an Engine without a goroutine, timers or connections, for deterministic simulations.
// It is not safe for concurrent use. The caller must:
//   - call Step after calling any of the other methods
//   - call Tick ten times per election timeout
//   - deliver the messages that Outgoing returns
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

// Step runs the queued work of the event loop. It returns false if there was no work.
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

// Tick advances the engine's timers by a tenth of the election timeout.
func (e *Stepped) Tick() { e.enqueue((*eventLoop).tick) }

// Outgoing removes and returns the pending messages to other voters.
func (e *Stepped) Outgoing() []*MessageRequest {
	out := e.out
	e.out = nil
	return out
}

// Joining reports whether this voter must catch up before it votes.
func (e *Stepped) Joining() bool { return e.join != nil }

// WantedPart returns the leader, snapshot and file position for the next request of a snapshot
// download. ok is false if no download is running.
func (e *Stepped) WantedPart() (leader int32, id journal.SnapshotID, position int64, ok bool) {
	if e.fetch == nil {
		return -1, id, 0, false
	}
	return e.fetch.leader, e.fetch.c.ID(), e.fetch.pos, true
}

// TakePart passes one chunk of a snapshot download to the engine, or the error from fetching it.
// WantedPart says which chunk to fetch from the leader.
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
