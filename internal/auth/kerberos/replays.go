package kerberos

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"
)

// maxLogins limits the logins that are remembered for one period. Only those with a valid ticket count.
const maxLogins = 1 << 20

// Replays remembers authenticators for as long as they are valid, so that a recorded login cannot be played again. The zero value is
// ready for use.
type Replays struct {
	mu                sync.Mutex
	began             time.Time // of the current period
	current, previous map[[16]byte]bool
}

// add returns an error if the authenticator was seen before. It is valid from skew before its time to skew after it.
func (r *Replays) add(authenticator []byte, now time.Time, skew time.Duration) error {
	sum := sha256.Sum256(authenticator)
	key := [16]byte(sum[:])
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.began) > 2*skew {
		r.began, r.current, r.previous = now, map[[16]byte]bool{}, r.current
	}
	switch {
	case r.current[key] || r.previous[key]:
		return errors.New("the login is a replay of an earlier one")
	case len(r.current) >= maxLogins:
		return fmt.Errorf("more than %d Kerberos logins in %v; clients should keep their connections", maxLogins, 2*skew)
	}
	r.current[key] = true
	return nil
}
