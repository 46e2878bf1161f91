package kerberos

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"
)

// maxLogins limits the authenticators that Replays stores in one period, which lasts twice the
// permitted clock skew. Only logins with a valid ticket are stored.
const maxLogins = 1 << 20

// Replays remembers authenticators for as long as they are valid, so that a recorded login cannot
// be played again. The zero value is ready for use.
type Replays struct {
	mu sync.Mutex
	// began is when the current map was created.
	began             time.Time
	current, previous map[[16]byte]bool
}

// add records an authenticator, and returns an error if it was seen before. skew is the permitted
// clock skew.
func (r *Replays) add(authenticator []byte, now time.Time, skew time.Duration) error {
	sum := sha256.Sum256(authenticator)
	key := [16]byte(sum[:])
	r.mu.Lock()
	defer r.mu.Unlock()
	// Entries are kept in two maps. Once the current map is older than 2*skew, it becomes the
	// previous map, and the old previous map is dropped. So every entry is kept for at least
	// 2*skew. That is enough, because an authenticator is accepted only within the clock skew on
	// either side of its timestamp.
	if now.Sub(r.began) > 2*skew {
		r.began, r.current, r.previous = now, map[[16]byte]bool{}, r.current
	}
	switch {
	case r.current[key] || r.previous[key]:
		return errors.New("the login is a replay of an earlier one")
	// If the cache is full, refuse the login. Evicting an entry would allow its replay.
	case len(r.current) >= maxLogins:
		return fmt.Errorf("more than %d Kerberos logins in %v; clients should keep their connections", maxLogins, 2*skew)
	}
	r.current[key] = true
	return nil
}
