package access

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"sync"
	"time"

	"gregor/internal/auth/login"
)

// maxProofs bounds the cache of logins to a few MB. Failed logins are not cached.
const maxProofs = 20_000

// proofs caches successful logins, because HTTP clients send their credentials with every request.
type proofs struct {
	salt string

	mu    sync.RWMutex
	byKey map[proofKey]proof
}

// proofKey is a salted hash of the credentials and the client's address.
//
// The address prevents a timing attack. A cached password is accepted at once, while any other
// password waits in a queue. If the cache were shared between addresses, an attacker could
// recognize the right guess by its fast response, and so bypass the limit on password checks.
type proofKey [sha256.Size]byte

// proof is the cached result of a successful login.
type proof struct {
	principal string
	token     string // the id of the delegation token used for the login, if any
	// until is when the cached login expires. Zero means never.
	until time.Time
	under conditions
	first bool // true for the first login with these credentials from this address
}

// conditions is the broker state under which a login was verified. The cached login is valid only
// while that state is unchanged.
type conditions struct {
	password login.PasswordVersion
	policy   *policy // set only for bearer tokens and certificates
}

func newProofs() *proofs { return &proofs{salt: rand.Text(), byKey: map[proofKey]proof{}} }

func (p *proofs) key(from netip.Addr, mechanism, name, secret string) proofKey {
	text := make([]byte, 0, 256)
	// The length prefixes keep different credentials, such as ("ab", "c") and ("a", "bc"), from
	// having the same key.
	for _, part := range []string{p.salt, mechanism, name, secret} {
		text = binary.AppendUvarint(text, uint64(len(part)))
		text = append(text, part...)
	}
	return sha256.Sum256(from.AppendTo(text))
}

func (p *proofs) find(key proofKey, under conditions) (proof, bool) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	found, ok := p.byKey[key]
	return found, ok && found.under == under && (found.until.IsZero() || time.Now().Before(found.until))
}

// findOrMake returns the cached login for key if it is still valid. Otherwise it calls check to
// verify the credentials, and caches a successful result.
func (p *proofs) findOrMake(key proofKey, under conditions, check func() (proof, error)) (proof, error) {
	if found, ok := p.find(key, under); ok {
		return found, nil
	}
	made, err := check()
	if err != nil {
		return proof{}, err
	}
	made.under = under
	made.first = p.add(key, made)
	return made, nil
}

// add caches a successful login, and reports whether its key is new. If the cache is full, it
// evicts a random entry.
func (p *proofs) add(key proofKey, made proof) (first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, known := p.byKey[key]
	if !known && len(p.byKey) >= maxProofs {
		for other := range p.byKey {
			delete(p.byKey, other)
			break
		}
	}
	p.byKey[key] = made
	return !known
}
