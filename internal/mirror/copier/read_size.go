package copier

import (
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/memory"
)

const (
	// usualReadBytes is what an ordinary consumer asks for.
	usualReadBytes = 1 << 20
	leastReadBytes = 64 << 10
	mostReadBytes  = 48 << 20
	// firstBacklogBytes lets the first reads of all backlog lanes cross a link of 2 Mbit/s in time.
	firstBacklogBytes  = 128 << 10
	allReadsUsualBytes = 256 << 20

	roundTripsPerRead = 16
	longestRead       = 4 * time.Second
	// staysSmall is how long reads do not grow after the source has given one up.
	staysSmall = 30 * time.Second
)

// Budget shares the memory for reads among the lanes of all mirrors. The zero value is ready.
type Budget struct{ lanes atomic.Int64 }

func (b *Budget) share() int {
	return memory.Fit(allReadsUsualBytes) / int(max(b.lanes.Load(), 1))
}

// readSize is the size of a lane's reads. It grows until the round trip is a small part of the time
// of a read, and shrinks if a read takes long. Small reads stay in the processor's cache, and do
// not time out on a slow link.
type readSize struct {
	bytes     int
	givenUpAt time.Time
}

// noteFull adapts the size after a read that has brought about as much as it could.
func (s *readSize) noteFull(took, roundTrip time.Duration, now time.Time) {
	isQuick := took < min(roundTripsPerRead*roundTrip, longestRead/4) && now.Sub(s.givenUpAt) > staysSmall
	switch {
	case took > longestRead:
		s.bytes = max(s.bytes/2, leastReadBytes)
	case isQuick, s.bytes < usualReadBytes:
		s.bytes = min(s.bytes*4, mostReadBytes)
	}
}

// noteGivenUp adapts the size after a read that has brought nothing, although the source has
// batches. Apache Kafka reads the whole size from tiered storage in one piece. If that takes longer
// than remote.fetch.max.wait.ms, it drops what it has read, and reports no error.
func (s *readSize) noteGivenUp(now time.Time) {
	if s.bytes > usualReadBytes {
		s.bytes = max(s.bytes/4, usualReadBytes)
		s.givenUpAt = now
	}
}

// SharedSize is the size of requests that several goroutines send over one link. Its zero value is
// ready, and begins with a size that suits a slow link.
type SharedSize struct {
	mu sync.Mutex
	readSize
}

// Bytes returns how much the next request may move.
func (s *SharedSize) Bytes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.bytes, leastReadBytes)
}

// Note adapts the size after a request that was allowed wantedBytes. One that has failed has moved
// nothing. The new size follows from that of the request, so that several together count as one.
func (s *SharedSize) Note(wantedBytes, movedBytes int, began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch took := time.Since(began); {
	case took > longestRead:
		s.bytes = min(s.bytes, wantedBytes/2)
	case movedBytes == 0:
		s.bytes = min(s.bytes, wantedBytes)
		s.noteGivenUp(time.Now())
	case movedBytes >= wantedBytes/2 && took < longestRead/4 && time.Since(s.givenUpAt) > staysSmall:
		s.bytes = max(s.bytes, min(wantedBytes*4, mostReadBytes))
	}
}
