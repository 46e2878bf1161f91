package storetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"gregor/internal/base/clock"
)

// Errors of the faults of a Memory.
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
	Key            string   // the prefix of a listing; the first key of a deletion
	Keys           []string // of a deletion
	Offset, Length int64
}

// Fault is what goes wrong with one request. With the zero value nothing does.
type Fault struct {
	Delay time.Duration   // passes before anything else happens
	Until <-chan struct{} // if not nil, the request then waits until this is closed
	Hang  bool            // the request waits until its context ends
	Err   error           // the request fails, and has no effect

	// LoseAnswer lets the request have its effect, and then fail with ErrAnswerLost.
	LoseAnswer bool
	// Late, with LoseAnswer, has a write or a deletion take effect only so long after it has failed.
	Late time.Duration
	// Cut ends the request in the middle, with ErrCut. A body has its first half, a Put leaves an unfinished upload, and a Delete removes
	// the second half of its keys.
	Cut bool
	// Corrupt inverts one byte of a body: the one at CorruptAt, modulo the length. The stored object stays intact.
	Corrupt   bool
	CorruptAt int
}

// SetFaults has a function decide about each request; nil ends that. The function is called without a lock on the goroutine of the
// request, before the request has any effect. So it may wait, and use the store.
func (m *Memory) SetFaults(faults func(Request) Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.faults = faults
}

// SetDown makes every request fail with an error, such as ErrDown or objstore.ErrRefused; nil ends that.
func (m *Memory) SetDown(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = err
}

// SetLatency adds a time to every request.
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

// Count returns the number of requests of some kinds, or of all kinds if none is named. Those that failed count too.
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

// BytesRead returns how many bytes have been read from bodies.
func (m *Memory) BytesRead() int64 {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	return m.bucket.read
}

// Unfinished returns the number of uploads that were cut, and that nobody has aborted.
func (m *Memory) Unfinished() int {
	m.bucket.mu.Lock()
	defer m.bucket.mu.Unlock()
	return len(m.bucket.uploads)
}

// begin counts a request, and lets the part of its fault happen that comes before its effect.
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

// apply lets a write or a deletion have its effect, and returns what the caller learns of it.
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

// damage returns what arrives of a body, and the error that follows it.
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
