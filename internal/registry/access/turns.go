package access

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// maxWait is how long a password waits for its turn.
	maxWait = 20 * time.Second
	// A place rests restFactor times as long as a wrong password has used it, so wrong ones get a quarter of its time.
	restFactor = 3
	// maxRest keeps a stall of the machine from being multiplied.
	maxRest = 200 * time.Millisecond
)

var errBusy = errors.New("too many passwords are waiting to be checked")

// turns limits the hashing of passwords. With SCRAM the client does that work, but with Basic the broker does.
//
// A check passes three queues, each in the order of arrival: that of its name at its source, that of its source, and that of the places.
// The first two let one check through at a time. So however many wrong passwords a source sends, a check of another source waits for
// one of them, and likewise for the names of one source. Nothing counts failures, so no user is ever locked.
type turns struct {
	places chan struct{}

	mu     sync.Mutex
	queues map[string]*queue // only those in use
}

type queue struct {
	head  chan struct{}
	users int // guarded by turns.mu
}

func newTurns(places int) *turns {
	return &turns{places: make(chan struct{}, places), queues: map[string]*queue{}}
}

// take calls check when it is its turn. It returns the error of check, or errBusy.
func (t *turns) take(ctx context.Context, source, name string, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	ofName, leaveName := t.join(source + " " + name)
	defer leaveName()
	ofSource, leaveSource := t.join(source)
	defer leaveSource()
	for _, head := range []chan struct{}{ofName, ofSource, t.places} {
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
		time.Sleep(min(restFactor*time.Since(began), maxRest)) // also if the client has gone, or it would always go
	}
	return err
}

func (t *turns) join(key string) (head chan struct{}, leave func()) {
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
