package server

import (
	"sync/atomic"
	"time"

	"gregor/internal/base/timing"
)

// Stats is what a server has done since its start.
type Stats struct {
	APIs [maxCountedKey + 1]APIStats // by key; the last one is for all private APIs
	Send timing.Histogram            // writes to sockets, a sample

	// Bytes and responses of the APIs that are not pooled: on a controller listener, of all.
	Received, Sent, Responses atomic.Int64

	Throttled, ThrottledMs atomic.Int64 // responses that told a client to wait
	FailedLogins           atomic.Int64

	codes codeFinder
}

// APIStats is what a server has done for one API. All times begin when the request has been read.
type APIStats struct {
	Requests                   atomic.Int64
	Decoded, Handled, Answered timing.Histogram
	Errors                     ErrorCounts
}

const maxCountedKey = 100

// sampleEvery is how many requests of the data path share one reading of the clock. It is prime, so that it meets all steps of a client's
// cycle.
const sampleEvery = 31

func (s *Stats) of(key int16) *APIStats { return &s.APIs[min(uint16(key), maxCountedKey)] }

// count counts a request. It returns the time if the request is one whose stages are measured, otherwise 0.
func (s *Server) count(api *API, size int) time.Duration {
	n := s.stats.of(int16(api.Key)).Requests.Add(1)
	if !api.Pooled {
		s.stats.Received.Add(int64(size))
	} else if n%sampleEvery != 1 {
		return 0
	}
	return time.Since(s.began)
}

// reached counts the time of a stage. began is the result of count.
func (s *Server) reached(stage *timing.Histogram, began time.Duration) {
	if began != 0 {
		stage.Add(time.Since(s.began) - began)
	}
}

// Stats returns the counters of the server.
func (s *Server) Stats() *Stats { return &s.stats }

// Connections returns how many connections each listener has, and how many of each principal wait because of a quota.
func (s *Server) Connections() (byListener, muted map[string]int) {
	byListener, muted = map[string]int{}, map[string]int{}
	now := int64(time.Since(s.began))
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range s.listeners {
		byListener[name] = 0
	}
	for c := range s.conns {
		byListener[c.listener]++
		if c.mutedUntil.Load() > now {
			muted[*c.mutedAs.Load()]++
		}
	}
	return byListener, muted
}
