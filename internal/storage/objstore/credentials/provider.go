package credentials

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// rereadInterval is how long keys without an end are used before their source is read again.
	rereadInterval = 10 * time.Second
	// renewalMargin is how long before their end keys are renewed. An instance has its next keys five minutes before.
	renewalMargin = 4 * time.Minute
	// shortestInterval is the least time between two questions to a source.
	shortestInterval = time.Second
	fetchTimeout     = 10 * time.Second
)

// ErrUnusable marks the errors that last until somebody changes the set-up.
var ErrUnusable = errors.New("no usable credentials")

func unusable(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrUnusable, fmt.Errorf(format, args...))
}

// Keys sign requests. They are empty only for the source Anonymous.
type Keys struct {
	Access, Secret, Token string
	Expires               time.Time // zero if no end is known
	Origin                string    // completes "the keys from ..."
}

// String leaves the secrets out.
func (k Keys) String() string { return "the keys from " + k.Origin }

// SameAs tells whether two sets of keys sign alike.
func (k Keys) SameAs(other Keys) bool {
	return k.Access == other.Access && k.Secret == other.Secret && k.Token == other.Token
}

// Provider has the current keys. It only asks their source when they are needed, and one question at a time.
type Provider struct {
	sources sources
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc

	mu       sync.Mutex
	keys     *Keys         // nil until the source has answered once
	err      error         // of the last question
	asked    time.Time     // when the last question ended
	renewAt  time.Time     // when to ask next
	fetching chan struct{} // closed when the open question ends; nil if there is none
}

// New checks the options. It reads no file and asks no service.
func New(o Options, around Surroundings) (*Provider, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Provider{sources: sources{Options: o, Surroundings: around}, ctx: ctx, cancel: cancel}, nil
}

// Get returns the keys. While they are valid it never waits: their renewal runs beside it, and may fail until they expire.
func (p *Provider) Get(ctx context.Context) (Keys, error) {
	p.mu.Lock()
	if !time.Now().Before(p.renewAt) {
		p.startFetch()
	}
	keys, err := p.current()
	fetching := p.fetching
	p.mu.Unlock()
	if err == nil || fetching == nil {
		return keys, err
	}
	return p.await(ctx, fetching)
}

// Renew asks the source at once, because the store has rejected keys. It returns the same keys if there are no others.
func (p *Provider) Renew(ctx context.Context) (Keys, error) {
	p.mu.Lock()
	if time.Since(p.asked) >= shortestInterval {
		p.startFetch()
	}
	fetching := p.fetching
	p.mu.Unlock()
	return p.await(ctx, fetching)
}

// Close ends an open question. It does not wait for one that hangs in a file system.
func (p *Provider) Close() { p.cancel() }

func (p *Provider) await(ctx context.Context, fetching <-chan struct{}) (Keys, error) {
	if fetching != nil {
		select {
		case <-fetching:
		case <-ctx.Done():
			return Keys{}, context.Cause(ctx)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current()
}

func (p *Provider) current() (Keys, error) {
	switch {
	case p.keys != nil && (p.keys.Expires.IsZero() || time.Now().Before(p.keys.Expires)):
		return *p.keys, nil
	case p.err != nil:
		return Keys{}, p.err
	case p.keys != nil:
		return Keys{}, fmt.Errorf("%s expired at %s; check their source and the clock of this machine",
			p.keys, p.keys.Expires.UTC().Format(time.RFC3339))
	}
	return Keys{}, errors.New("the credentials have not been read yet")
}

func (p *Provider) startFetch() {
	if p.fetching != nil {
		return
	}
	p.fetching = make(chan struct{})
	go p.fetch()
}

func (p *Provider) fetch() {
	ctx, cancel := context.WithTimeout(p.ctx, fetchTimeout)
	defer cancel()
	keys, err := p.sources.fetch(ctx)

	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = err
	p.asked = time.Now()
	p.renewAt = p.asked.Add(shortestInterval)
	if err == nil {
		p.keys = &keys
		p.renewAt = p.asked.Add(usePeriod(keys, p.asked))
	}
	close(p.fetching)
	p.fetching = nil
}

// usePeriod returns how long new keys are used before their source is asked again.
func usePeriod(keys Keys, now time.Time) time.Duration {
	if keys.Expires.IsZero() {
		return rereadInterval
	}
	left := keys.Expires.Sub(now)
	return max(left-renewalMargin, left/2, shortestInterval)
}
