package oauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/userfile"
	"gregor/internal/base/vfs"
)

const (
	// maxFetchWait is how long a login waits for a JWKS request that another login has started.
	maxFetchWait = 2 * time.Second
	// minPause is the shortest time between two scheduled JWKS requests, regardless of the
	// settings.
	minPause = 50 * time.Millisecond
	// maxReported limits how many skipped keys of one JWKS are reported.
	maxReported = 10
)

var (
	errNotAnswered = errors.New("the provider has not answered yet")
	errNoUsableKey = errors.New("it has no key that can verify tokens")
)

// keys holds an identity provider's JWKS, and keeps it up to date from a URL or a file.
//
// One goroutine fetches a URL periodically, and a login fetches it on demand if no known key
// verifies the token. A file is read again when a login finds that it has changed. Every set that
// can be parsed replaces the previous set, even if it is empty, so that removed keys stop working.
// After any other failure the previous set stays in use.
//
// A login whose key is known takes no lock that is held during an HTTP request, so neither the
// provider nor other logins can stall it.
type keys struct {
	address  *url.URL
	client   *http.Client // nil for a file
	warnings []string     // warnings about the TLS settings
	timing   timing
	// id is a fingerprint of the settings. A new Checker with the same id reuses these keys.
	id  string
	log *slog.Logger

	ctx       context.Context // canceled by close
	cancel    context.CancelFunc
	started   sync.Once
	following sync.WaitGroup

	current atomic.Pointer[keySet] // nil until the first set is read
	hadKeys atomic.Bool            // a usable key has been loaded at least once
	reading sync.Mutex             // one read at a time, so that an old answer never replaces a newer one
	// fileBeingRead becomes file only when the read has ended, so that other logins wait for the
	// new keys. It is guarded by reading.
	fileBeingRead vfs.Stamp

	mu          sync.Mutex // guards the fields below, and is never held during a request
	failed      error      // why the last read gave no usable key
	failedSince time.Time  // zero unless reads fail
	file        vfs.Stamp  // the JWKS file's state just before the last read
	// A token with an unknown key triggers an on-demand read of the keys. The demanded channel is
	// closed when that read ends, and is nil if none is running.
	demanded      chan struct{}
	nextDemand    time.Time       // earliest time for the next on-demand read
	demandRetries backoff.Backoff // pauses after failed on-demand reads
}

type keySet struct {
	usable  []key
	skipped []error
}

// timing contains the refresh interval and the retry backoff for JWKS requests.
type timing struct {
	refresh    time.Duration
	backoff    time.Duration // pause after the first failure
	maxBackoff time.Duration
}

// retries returns a new backoff for the pauses after failed requests.
func (t timing) retries() backoff.Backoff {
	return backoff.Backoff{First: t.backoff, Max: t.maxBackoff}
}

func newKeys(s Settings, options map[string]string) (*keys, error) {
	address, err := s.address(keysURL)
	if err != nil {
		return nil, err
	}
	k := &keys{address: address, log: slog.New(slog.DiscardHandler), failed: errNotAnswered}
	if k.timing.refresh, err = s.milliseconds("sasl.oauthbearer.jwks.endpoint.refresh.ms"); err != nil {
		return nil, err
	}
	if k.timing.backoff, err = s.milliseconds("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"); err != nil {
		return nil, err
	}
	if k.timing.maxBackoff, err = s.milliseconds("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"); err != nil {
		return nil, err
	}
	k.timing.backoff = max(k.timing.backoff, time.Millisecond) // doubling zero would never increase the pause
	k.demandRetries = k.timing.retries()
	k.id = fmt.Sprint(address, k.timing)
	if !isFile(address) {
		if k.client, k.warnings, err = newHTTP(s, options); err != nil {
			return nil, err
		}
		k.id += fmt.Sprintf("%v %q", k.client.Timeout, options)
	}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	return k, nil
}

// start starts the periodic refresh of a JWKS URL, unless it is already running.
func (k *keys) start() {
	if !isFile(k.address) {
		k.started.Do(func() { k.following.Go(k.follow) })
	}
}

func (k *keys) close() {
	k.cancel()
	k.following.Wait()
}

func (k *keys) follow() {
	retries := k.timing.retries()
	for {
		k.reading.Lock()
		err := k.read()
		k.reading.Unlock()
		pause := min(retries.Next(), k.timing.refresh)
		if err == nil {
			retries.Reset()
			pause = k.timing.refresh
		}
		if !clock.Sleep(k.ctx, max(pause, minPause)) {
			return
		}
	}
}

// latest returns the current key set, or nil if there is none. It first reloads a JWKS file that
// has changed, or could not be read.
func (k *keys) latest() *keySet {
	if isFile(k.address) {
		k.followFile()
	}
	return k.current.Load()
}

// followFile looks at the file only once, so that logins do not queue up behind a slow disk.
func (k *keys) followFile() {
	now, err := vfs.StampOf(filePath(k.address))
	read := func() { _ = k.read() } // read logs its errors
	changed, wasUnreadable := k.compareFile(now)
	switch {
	case changed:
		k.reading.Lock()
		defer k.reading.Unlock()
		if changed, _ := k.compareFile(now); changed {
			read()
		}
	case wasUnreadable && err == nil:
		userfile.TryReload(&k.reading, read)
	}
}

func (k *keys) compareFile(now vfs.Stamp) (changed, wasUnreadable bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !now.Equal(k.file), userfile.IsUnreadable(k.failed)
}

// newerThan tries to fetch a newer key set after the set old has failed to verify a token. It
// returns the current set, which may be unchanged.
func (k *keys) newerThan(old *keySet) *keySet {
	k.mu.Lock()
	running := k.demanded
	// A token with an unknown key triggers a request for the provider's keys. Anyone can send such
	// tokens, so limit the requests to one at a time, with a pause after each. The pause is the
	// maximum backoff after a success, and a growing backoff after a failure. During the pause,
	// tokens with unknown keys are refused immediately.
	begin := running == nil && !isFile(k.address) && !time.Now().Before(k.nextDemand)
	if begin {
		k.demanded = make(chan struct{})
	}
	k.mu.Unlock()
	switch {
	case begin:
		k.readOnDemand(old)
	case running != nil:
		select {
		case <-running:
		case <-time.After(maxFetchWait):
		}
	}
	return k.current.Load()
}

func (k *keys) readOnDemand(old *keySet) {
	var err error
	k.reading.Lock()
	outdated := k.current.Load() == old // false if the periodic refresh has just loaded a set
	if outdated {
		err = k.read()
	}
	k.reading.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	close(k.demanded)
	k.demanded = nil
	switch {
	case err != nil:
		k.nextDemand = time.Now().Add(k.demandRetries.Next())
	case outdated:
		k.demandRetries.Reset()
		k.nextDemand = time.Now().Add(k.timing.maxBackoff)
	}
}

// read loads the keys from the JWKS file or URL, and logs new failures and recoveries. It fails if
// it finds no usable key. The caller holds k.reading.
func (k *keys) read() error {
	text, err := k.text()
	if k.ctx.Err() != nil {
		return k.ctx.Err()
	}
	if err == nil {
		err = k.replace(text)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.report(err)
	k.failed = err
	k.file = k.fileBeingRead
	return err
}

func (k *keys) text() (string, error) {
	if !isFile(k.address) {
		req, err := http.NewRequestWithContext(k.ctx, http.MethodGet, k.address.String(), nil)
		if err != nil {
			return "", err
		}
		return ask(k.client, req)
	}
	info, err := vfs.StampOf(filePath(k.address))
	k.fileBeingRead = info
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() { // opening a pipe could block forever
		return "", fmt.Errorf("%s is not a regular file", filePath(k.address))
	}
	return readFile(k.address)
}

// replace parses a JWKS, and makes it the current set.
func (k *keys) replace(text string) error {
	usable, skipped, err := parseKeySet(text, isFile(k.address))
	if err != nil {
		return fmt.Errorf("%s: %w", k.address.Redacted(), err)
	}
	skipped = skipped[:min(len(skipped), maxReported)]
	old := k.current.Swap(&keySet{usable, skipped})
	if len(usable) == 0 {
		err = fmt.Errorf("%s: %w", k.address.Redacted(), errNoUsableKey)
		for _, reason := range skipped {
			err = fmt.Errorf("%w; %w", err, reason)
		}
		return err
	}
	k.hadKeys.Store(true)
	for _, reason := range skipped {
		known := old != nil && slices.ContainsFunc(old.skipped, func(e error) bool { return e.Error() == reason.Error() })
		if !known && !errors.Is(reason, errNotForSignatures) {
			k.log.Warn("skipped a key of the identity provider; tokens that it signs are refused",
				"address", k.address.Redacted(), "error", reason.Error())
		}
	}
	return nil
}

// report logs when reading the keys starts to fail, and when it works again. It logs a further
// failure only if the cause changes to or from errNoUsableKey. The caller holds k.mu.
func (k *keys) report(err error) {
	wasFailing := k.failed != nil && !errors.Is(k.failed, errNotAnswered)
	if err == nil {
		k.failedSince = time.Time{}
	} else if !wasFailing {
		k.failedSince = time.Now()
	}
	empty := errors.Is(err, errNoUsableKey)
	switch {
	case err == nil && wasFailing:
		k.log.Info("read the keys of the identity provider", "address", k.address.Redacted())
	case err == nil, wasFailing && empty == errors.Is(k.failed, errNoUsableKey):
	case empty || !k.hadKeys.Load():
		k.log.Warn("there are no keys of the identity provider, so all tokens are refused; retrying", "error", err.Error())
	default:
		k.log.Warn("cannot read the keys of the identity provider, and the last ones stay in force; retrying", "error", err.Error())
	}
}

// missing returns an error that explains why there is no usable key.
func (k *keys) missing() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return fmt.Errorf("there are no keys to check tokens with (%s): %w", keysURL, cmp.Or(k.failed, errNoUsableKey))
}

// problem returns a health problem if the keys cannot be refreshed, or if a signing key was
// skipped.
func (k *keys) problem() (p health.Problem, found bool) {
	set := k.current.Load()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failed != nil && !k.failedSince.IsZero() {
		p = health.Problem{Kind: health.LoginKeysStale, Detail: k.failed.Error(), Since: k.failedSince}
		if set == nil || len(set.usable) == 0 {
			p.Kind = health.LoginUnavailable
		}
		return p, true
	}
	if set == nil {
		return p, false
	}
	for _, reason := range set.skipped {
		if !errors.Is(reason, errNotForSignatures) {
			return health.Problem{
				Kind:   health.DoubtfulSetting,
				Detail: "a key of the identity provider is skipped: " + reason.Error(),
			}, true
		}
	}
	return p, false
}
