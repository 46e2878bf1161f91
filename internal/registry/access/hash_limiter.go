package access

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// maxWait is how long a password check may wait in the queues.
	maxWait = 20 * time.Second
	// After a failed check, its slot stays occupied for penaltyFactor times the duration of the
	// check. Wrong passwords can therefore keep a processor busy for only a quarter of the time.
	penaltyFactor = 3
	// maxPenalty caps the pause after a failed password check. The pause is a multiple of the
	// check's duration, which can be very long if the machine stalls.
	maxPenalty = 200 * time.Millisecond
)

var errBusy = errors.New("too many passwords are waiting to be checked")

// hashLimiter limits the processor time spent on hashing passwords. With SCRAM the client does the
// hashing, but with HTTP Basic the broker does.
//
// A password check passes through three FIFO queues:
//  1. The queue for its source address and user name, which admits one check at a time.
//  2. The queue for its source address, which also admits one check at a time.
//  3. The queue for all sources, which limits how many checks run at once.
//
// So a source that sends many wrong passwords delays another source by at most one check. Likewise,
// one user name delays another name from the same source by at most one check. Failures are not
// counted, so an attacker cannot lock a user out.
type hashLimiter struct {
	slots chan struct{}

	mu     sync.Mutex
	queues map[string]*queue // contains only the queues that have a waiting or running check
}

type queue struct {
	head  chan struct{}
	users int // the number of checks in the queue; guarded by hashLimiter.mu
}

func newHashLimiter(slots int) *hashLimiter {
	return &hashLimiter{slots: make(chan struct{}, slots), queues: map[string]*queue{}}
}

// take waits for a free slot, calls check, and returns its error. It returns errBusy if the wait
// times out or ctx ends.
func (t *hashLimiter) take(ctx context.Context, source, name string, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	ofName, leaveName := t.join(source + " " + name)
	defer leaveName()
	ofSource, leaveSource := t.join(source)
	defer leaveSource()
	for _, head := range []chan struct{}{ofName, ofSource, t.slots} {
		select {
		case head <- struct{}{}:
			defer func() { <-head }()
		case <-ctx.Done():
			return errBusy
		}
	}
	began := time.Now()
	err := check()
	if err != nil {
		// The pause ignores ctx. Otherwise an attacker could skip it by disconnecting.
		time.Sleep(min(penaltyFactor*time.Since(began), maxPenalty))
	}
	return err
}

func (t *hashLimiter) join(key string) (head chan struct{}, leave func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[key]
	if q == nil {
		q = &queue{head: make(chan struct{}, 1)}
		t.queues[key] = q
	}
	q.users++
	return q.head, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		q.users--
		if q.users == 0 {
			delete(t.queues, key)
		}
	}
}
