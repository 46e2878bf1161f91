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
	mu                sync.Mutex
	began             time.Time // start of the current period
	current, previous map[[16]byte]bool
}

// add records an authenticator, and returns an error if it was seen before. skew is the permitted
// clock skew.
func (r *Replays) add(authenticator []byte, now time.Time, skew time.Duration) error {
	sum := sha256.Sum256(authenticator)
	key := [16]byte(sum[:])
	r.mu.Lock()
	defer r.mu.Unlock()
	// An authenticator is valid from skew before its timestamp to skew after it, so for 2*skew in
	// total. Each period lasts longer than that, and an entry survives one whole further period in
	// r.previous. So no entry is forgotten while it could still be replayed.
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
