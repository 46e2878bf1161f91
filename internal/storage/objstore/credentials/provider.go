package credentials

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// rereadInterval is how long keys without an expiry time are used before their source is read
	// again.
	rereadInterval = 10 * time.Second
	// renewalMargin is how long before their expiry keys are renewed. EC2 provides new keys five
	// minutes before the expiry.
	renewalMargin = 4 * time.Minute
	// shortestInterval is the minimum time between two requests to a source.
	shortestInterval = time.Second
	fetchTimeout     = 10 * time.Second
)

// ErrUnusable marks errors that persist until the configuration is changed.
var ErrUnusable = errors.New("no usable credentials")

func unusable(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrUnusable, fmt.Errorf(format, args...))
}

// Keys holds the credentials for signing requests to the object store. They are empty only for
// anonymous access.
type Keys struct {
	Access, Secret, Token string
	Expires               time.Time // Expires is zero if the keys have no known expiry time.
	Origin                string    // Origin names the source in messages, such as "the environment".
}

// String describes the origin of the keys, without any secret.
func (k Keys) String() string { return "the keys from " + k.Origin }

// SameAs reports whether both values contain the same access key, secret key and token.
func (k Keys) SameAs(other Keys) bool {
	return k.Access == other.Access && k.Secret == other.Secret && k.Token == other.Token
}

// Provider caches the current keys. It fetches keys from their source only on demand, with at most
// one fetch in flight.
type Provider struct {
	sources sources
	ctx     context.Context // ctx is cancelled by Close.
	cancel  context.CancelFunc

	mu       sync.Mutex
	keys     *Keys         // nil until the source has answered once
	err      error         // err is the result of the last fetch.
	asked    time.Time     // asked is when the last fetch ended.
	renewAt  time.Time     // renewAt is when the next fetch is due.
	fetching chan struct{} // fetching is closed when the running fetch ends, and nil if none runs.
}

// New validates the options and returns a Provider. It reads no file and sends no request.
func New(o Options, host Host) (*Provider, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Provider{sources: sources{Options: o, Host: host}, ctx: ctx, cancel: cancel}, nil
}

// Get returns the current keys. It does not block while they are valid: the renewal runs in the
// background, and its failures are ignored until the keys expire.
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

// Renew fetches keys from the source ahead of schedule, after the store has rejected the current
// keys. The result may be the same keys.
func (p *Provider) Renew(ctx context.Context) (Keys, error) {
	p.mu.Lock()
	if time.Since(p.asked) >= shortestInterval {
		p.startFetch()
	}
	fetching := p.fetching
	p.mu.Unlock()
	return p.await(ctx, fetching)
}

// Close cancels a running fetch, and does not wait for it.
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
