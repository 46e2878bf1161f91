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

// maxProofs bounds the memory of the proofs to a few MB. Only logins that have succeeded take room.
const maxProofs = 20_000

// proofs remembers logins, because each request of HTTP has one.
type proofs struct {
	salt string

	mu    sync.RWMutex
	byKey map[proofKey]proof
}

// proofKey is a hash of credentials and of the address that has sent them. A proof is found at once, while other passwords wait for
// their turn. Without the address, strangers could test guesses by that difference as fast as they can send them.
type proofKey [sha256.Size]byte

// proof is a login that has succeeded.
type proof struct {
	principal string
	token     string    // the id of a delegation token
	until     time.Time // zero: no end
	under     conditions
	first     bool // these credentials were not known from this address
}

// conditions are what a proof depends on. It counts only while they stay equal.
type conditions struct {
	password login.PasswordVersion
	policy   *policy // for tokens and certificates
}

func newProofs() *proofs { return &proofs{salt: rand.Text(), byKey: map[proofKey]proof{}} }

func (p *proofs) key(from netip.Addr, mechanism, name, secret string) proofKey {
	text := make([]byte, 0, 256)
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

// findOrMake calls check if there is no proof that still counts.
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

// add forgets a random proof if there is no room.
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
