package storetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"gregor/internal/base/clock"
)

// The errors that injected faults return.
var (
	ErrDown       = errors.New("the store cannot be reached (injected)")
	ErrThrottled  = errors.New("the store answers 503 SlowDown (injected)")
	ErrCut        = errors.New("the connection was closed in the middle (injected)")
	ErrAnswerLost = errors.New("the answer of the store was lost (injected)")
)

// Op is a kind of request.
type Op string

// The kinds of requests, named after the methods of objstore.Store.
const (
	OpPut          Op = "put"
	OpGet          Op = "get"
	OpList         Op = "list"
	OpDelete       Op = "delete"
	OpLoad         Op = "load"
	OpSwap         Op = "swap"
	OpAbortUploads Op = "abort-uploads"
)

// Request is a request to a Memory.
type Request struct {
	Op             Op
	Key            string   // Key is the object's key, a listing's prefix, or a deletion's first key.
	Keys           []string // Keys lists all keys of a deletion.
	Offset, Length int64
}

// Fault describes how one request fails. The zero value lets the request succeed.
type Fault struct {
	Delay time.Duration   // the request first sleeps for this long
	Until <-chan struct{} // if not nil, the request then waits until this is closed
	Hang  bool            // the request waits until its context ends
	Err   error           // the request fails, and has no effect

	// LoseAnswer lets the request have its effect, and then fail with ErrAnswerLost.
	LoseAnswer bool
	// Late, together with LoseAnswer, delays the effect of a write or deletion until this long
	// after the request has failed.
	Late time.Duration
	// Cut interrupts the request with ErrCut. A read returns the first half of the body, a Put
	// leaves an unfinished upload, and a Delete removes only the second half of its keys.
	Cut bool
	// Corrupt inverts one byte of a body: the one at CorruptAt, modulo the length. The stored
	// object stays intact.
	Corrupt   bool
	CorruptAt int
}

// SetFaults installs a function that chooses the Fault for each request, or removes it if faults is
// nil. The function runs on the request's goroutine without a lock, before the request takes
// effect, so it may block and may use the store.
func (m *Memory) SetFaults(faults func(Request) Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.faults = faults
}

// SetDown makes every request fail with err, such as ErrDown or objstore.ErrRefused. SetDown(nil)
// restores normal operation.
func (m *Memory) SetDown(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = err
}

// SetLatency delays every request by the given duration.
func (m *Memory) SetLatency(latency time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latency = latency
}

// SetPageSize sets how many keys one request lists or deletes. It is 1,000 at first.
func (m *Memory) SetPageSize(keys int) {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	m.bucket.pageSize = keys
}

// Count returns the number of requests of the given kinds, or of all kinds if none is given. Failed
// requests are included.
func (m *Memory) Count(ops ...Op) int {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	sum := 0
	for _, op := range ops {
		sum += m.bucket.counts[op]
	}
	if len(ops) == 0 {
		for _, count := range m.bucket.counts {
			sum += count
		}
	}
	return sum
}

// BytesRead returns how many bytes of object data have been downloaded.
func (m *Memory) BytesRead() int64 {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	return m.bucket.read
}

// Unfinished returns the number of uploads that [Fault.Cut] has interrupted and nobody has aborted.
func (m *Memory) Unfinished() int {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	return len(m.bucket.uploads)
}

// begin counts a request, chooses its fault, and applies the delays and errors that precede the
// request's effect.
func (m *Memory) begin(ctx context.Context, request Request) (Fault, error) {
	if ctx.Err() != nil {
		return Fault{}, context.Cause(ctx)
	}
	m.bucket.mu.Lock()
	m.bucket.counts[request.Op]++
	m.bucket.mu.Unlock()

	m.mu.Lock()
	faults := m.faults
	down := m.down
	latency := m.latency
	m.mu.Unlock()

	var fault Fault
	if faults != nil {
		fault = faults(request)
	}
	if delay := latency + fault.Delay; delay > 0 {
		clock.Sleep(ctx, delay)
	}
	if fault.Hang || fault.Until != nil {
		select {
		case <-fault.Until:
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return fault, context.Cause(ctx)
	}
	if down != nil {
		return fault, down
	}
	return fault, fault.Err
}

// apply performs a write or deletion, and returns the result that the caller sees under this fault.
func (f Fault) apply(effect func() error) error {
	if !f.LoseAnswer {
		return effect()
	}
	if f.Late > 0 {
		time.AfterFunc(f.Late, func() { _ = effect() })
	} else {
		_ = effect()
	}
	return ErrAnswerLost
}

// damage applies the fault to a download. It returns the bytes that the reader gets, and the error
// that follows them: ErrCut or io.EOF.
func (f Fault) damage(content []byte) ([]byte, error) {
	if f.Corrupt && len(content) > 0 {
		content = bytes.Clone(content)
		content[f.CorruptAt%len(content)] ^= 0xff
	}
	if f.Cut {
		return content[:len(content)/2], ErrCut
	}
	return content, io.EOF
}
