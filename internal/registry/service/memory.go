package service

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/registry/access"
	"gregor/internal/registry/rest"
)

const (
	// ownBytes is the memory that every request gets for its body, and again for its response.
	// Anything more counts against sharedBytes.
	ownBytes = 32 << 10
	// sharedBytes is the size of the two shared budgets for data beyond ownBytes: one for all
	// request bodies, and one for all responses.
	sharedBytes = 64 << 20
	// minSharedBytes leaves room for two of the largest bodies under any memory limit.
	minSharedBytes = 2 * rest.MaxBodyBytes
)

// memoryBudget counts the bytes that requests hold in memory, up to sharedBytes.
type memoryBudget struct{ used atomic.Int64 }

// take reserves bytes, and reports whether they fit. If the budget is otherwise unused, any size
// fits, so that even the largest response can eventually be sent.
func (r *memoryBudget) take(bytes int) bool {
	used := r.used.Add(int64(bytes))
	if used > max(memory.Fit[int64](sharedBytes), minSharedBytes) && used != int64(bytes) {
		r.free(bytes)
		return false
	}
	return true
}

func (r *memoryBudget) free(bytes int) { r.used.Add(-int64(bytes)) }

// limitMemory wraps a handler, and responds with 503, which clients retry, if a request body or
// response exceeds the memory budget. A body is counted as it arrives, so a large Content-Length
// alone reserves nothing. A response is counted until the client has read it.
func limitMemory(next http.Handler) http.Handler {
	var bodies, answers memoryBudget
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e := &exchange{ResponseWriter: w, body: r.Body, bodies: &bodies, answers: &answers, status: http.StatusOK}
		if r.ContentLength < 0 || r.ContentLength > ownBytes {
			defer func() { bodies.free(e.takenBytes) }()
			// Replace the body in a copy of the request, because net/http inspects the original
			// body after the handler returns.
			r = r.WithContext(r.Context())
			r.Body = io.NopCloser(e)
		}
		next.ServeHTTP(e, r)
		e.finish()
	})
}

// exchange wraps the body and the ResponseWriter of one request, to count their memory.
type exchange struct {
	http.ResponseWriter
	body            io.Reader
	bodies, answers *memoryBudget

	readBytes  int
	takenBytes int // the bytes reserved from the bodies budget
	status     int // the HTTP status, held back until the response is known to fit
	begun      bool
	overBudget bool
}

func (e *exchange) Read(b []byte) (int, error) {
	n, err := e.body.Read(b)
	e.readBytes += n
	if e.readBytes <= ownBytes || n == 0 {
		return n, err
	}
	if !e.bodies.take(n) {
		e.overBudget = true
		return 0, http.ErrAbortHandler
	}
	e.takenBytes += n
	return n, err
}

func (e *exchange) WriteHeader(status int) { e.status = status }

func (e *exchange) Write(b []byte) (int, error) {
	large := len(b) > ownBytes
	e.overBudget = e.overBudget || large && !e.answers.take(len(b))
	if e.overBudget {
		return 0, http.ErrAbortHandler
	}
	if large {
		defer e.answers.free(len(b))
		_ = http.NewResponseController(e.ResponseWriter).SetWriteDeadline(time.Now().Add(transferTimeout))
	}
	e.begin()
	return e.ResponseWriter.Write(b)
}

func (e *exchange) begin() {
	if !e.begun {
		e.begun = true
		e.ResponseWriter.WriteHeader(e.status)
	}
}

func (e *exchange) finish() {
	switch {
	case !e.overBudget:
		e.begin()
	case e.begun:
		// Abort the connection, so that the client does not mistake the truncated response for a
		// complete response.
		panic(http.ErrAbortHandler)
	default:
		clear(e.Header())
		e.Header().Set("Retry-After", "1")
		access.Refuse(e.ResponseWriter, http.StatusServiceUnavailable, "Too many large requests and answers are in transfer. Try again.")
	}
}
