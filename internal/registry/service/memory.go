package service

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"gregor/internal/registry/access"
)

const (
	// ownBytes of its body and of its answer are what each request may have in memory, whatever the others do.
	ownBytes = 32 << 10
	// sharedBytes is the room for what goes beyond that: once for all bodies, and once for all answers.
	sharedBytes = 64 << 20
)

// room counts bytes in memory.
type room struct{ used atomic.Int64 }

// take succeeds for any size if nobody else uses the room, so that there is no answer that can never be sent.
func (r *room) take(bytes int) bool {
	used := r.used.Add(int64(bytes))
	if used > sharedBytes && used != int64(bytes) {
		r.free(bytes)
		return false
	}
	return true
}

func (r *room) free(bytes int) { r.used.Add(-int64(bytes)) }

// limitMemory answers 503, which clients retry, to requests whose body or answer finds no room. A body counts as it arrives, so announcing
// one takes nothing. An answer counts while its client has not read it.
func limitMemory(next http.Handler) http.Handler {
	var bodies, answers room
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e := &exchange{ResponseWriter: w, body: r.Body, bodies: &bodies, answers: &answers, status: http.StatusOK}
		if r.ContentLength < 0 || r.ContentLength > ownBytes {
			defer func() { bodies.free(e.takenBytes) }()
			r = r.WithContext(r.Context()) // a copy, because the server looks at its own body afterwards
			r.Body = io.NopCloser(e)
		}
		next.ServeHTTP(e, r)
		e.finish()
	})
}

// exchange is the body and the answer of one request.
type exchange struct {
	http.ResponseWriter
	body            io.Reader
	bodies, answers *room

	readBytes  int
	takenBytes int // of bodies
	status     int // held back until it is known that the answer has room
	begun      bool
	noRoom     bool
}

func (e *exchange) Read(b []byte) (int, error) {
	n, err := e.body.Read(b)
	e.readBytes += n
	if e.readBytes <= ownBytes || n == 0 {
		return n, err
	}
	if !e.bodies.take(n) {
		e.noRoom = true
		return 0, http.ErrAbortHandler
	}
	e.takenBytes += n
	return n, err
}

func (e *exchange) WriteHeader(status int) { e.status = status }

func (e *exchange) Write(b []byte) (int, error) {
	large := len(b) > ownBytes
	e.noRoom = e.noRoom || large && !e.answers.take(len(b))
	if e.noRoom {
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
	case !e.noRoom:
		e.begin()
	case e.begun:
		panic(http.ErrAbortHandler) // closes the connection, so that the client does not take a part for the whole
	default:
		clear(e.Header())
		e.Header().Set("Retry-After", "1")
		access.Refuse(e.ResponseWriter, http.StatusServiceUnavailable, "Too many large requests and answers are in transfer. Try again.")
	}
}
