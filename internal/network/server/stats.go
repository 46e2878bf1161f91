package server

import (
	"sync/atomic"
	"time"

	"gregor/internal/base/timing"
)

// Stats contains the counters of a server since it started.
type Stats struct {
	APIs [maxCountedKey + 1]APIStats // indexed by API key; all private APIs share the last entry
	Send timing.Histogram            // durations of a sample of the socket writes

	// Received and Sent count bytes, and Responses counts responses. On a broker listener they
	// exclude the APIs that carry record data (those with [API.Pooled] set). On a controller
	// listener they include all APIs.
	Received, Sent, Responses atomic.Int64

	Throttled, ThrottledMs atomic.Int64 // the number of throttled responses, and their total delay
	FailedLogins           atomic.Int64

	// ConsumerFetches and FollowerFetches divide a broker's Fetch requests by their sender.
	ConsumerFetches, FollowerFetches FetchStats

	codes codeFinder
}

// FetchStats contains the counters of the Fetch requests from one kind of sender.
type FetchStats struct {
	Requests atomic.Int64
	Answered timing.Histogram
}

// CountFetch adds a Fetch request to the counters of its kind of sender.
func (r *Request) CountFetch(fromFollower bool) {
	r.fromFollower = fromFollower
	r.fetchStats().Requests.Add(1)
}

func (r *Request) fetchStats() *FetchStats {
	if r.fromFollower {
		return &r.Conn.server.stats.FollowerFetches
	}
	return &r.Conn.server.stats.ConsumerFetches
}

// APIStats contains the counters of one API. All durations are measured from the moment when the
// request was read.
type APIStats struct {
	Requests                   atomic.Int64
	Decoded, Handled, Answered timing.Histogram
	Errors                     ErrorCounts
}

const maxCountedKey = 100

// sampleEvery is the sampling interval for timing Produce and Fetch requests. Timing only one in 31
// saves clock reads. The number is prime, so that the samples do not always hit the same step of a
// client's repeating pattern.
const sampleEvery = 31

func (s *Stats) of(key int16) *APIStats { return &s.APIs[min(uint16(key), maxCountedKey)] }

// count adds a request to the counters. It returns the time since s.began if the request is sampled
// for timing, and otherwise 0.
func (s *Server) count(api *API, size int) time.Duration {
	n := s.stats.of(int16(api.Key)).Requests.Add(1)
	if !api.Pooled {
		s.stats.Received.Add(int64(size))
	} else if n%sampleEvery != 1 {
		return 0
	}
	return time.Since(s.began)
}

// recordStage adds the time that a sampled request has taken so far to a histogram. The began
// argument is the request's start time, as returned by Server.count.
func (s *Server) recordStage(stage *timing.Histogram, began time.Duration) {
	if began != 0 {
		stage.Add(time.Since(s.began) - began)
	}
}

// Stats returns the counters of the server.
func (s *Server) Stats() *Stats { return &s.stats }

// Connections returns the number of connections for each listener, and the number of throttled
// connections for each principal.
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
