package oauth

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"gregor/internal/base/health"
)

// Checker checks the tokens of clients. To make one only reads the settings. One that serves a listener is opened, started and closed.
type Checker struct {
	unsecured *unsecured // one of the two is nil
	signed    *signed
}

// NewChecker reads how the tokens of clients are checked. options are those of the login configuration.
func NewChecker(s Settings, options map[string]string) (*Checker, error) {
	isUnsecured, err := s.unsecured(ServerHandler, keysURL)
	if err != nil {
		return nil, err
	}
	c := &Checker{}
	if isUnsecured {
		c.unsecured, err = newUnsecured(s, options)
	} else {
		c.signed, err = newSigned(s, options)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Unsecured reports whether tokens need no signature, so that everybody can make one.
func (c *Checker) Unsecured() bool { return c.signed == nil }

// keys returns nil if there is no checker, or it has no keys.
func (c *Checker) keys() *keys {
	if c == nil || c.signed == nil {
		return nil
	}
	return c.signed.keys
}

// Open takes over the keys of the checker before it, if they come from the same address. Otherwise it reads them if they are in a file,
// which must have a usable key. It asks no provider, and does not change old, which may be nil.
func (c *Checker) Open(old *Checker, log *slog.Logger) error {
	own, before := c.keys(), old.keys()
	switch {
	case own == nil:
		return nil
	case before != nil && before.id == own.id:
		c.signed.keys = before
		return nil
	case before != nil && before.address.String() == own.address.String():
		own.current.Store(before.current.Load())
		own.hadKeys.Store(before.hadKeys.Load())
	}
	own.log = log
	for _, warning := range own.warnings {
		log.Warn("TLS to the identity provider: " + warning)
	}
	if !isFile(own.address) {
		return nil
	}
	own.reading.Lock()
	defer own.reading.Unlock()
	text, err := own.text()
	if err == nil {
		err = own.replace(text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", keysURL, err)
	}
	own.failed = nil
	return nil
}

// Start fetches the keys of a provider in the background: now, after failures, and when they are old.
func (c *Checker) Start() {
	if k := c.keys(); k != nil {
		k.start()
	}
}

// Close ends what Start has begun, unless the checker after it has taken that over. next may be nil.
func (c *Checker) Close(next *Checker) {
	if k := c.keys(); k != nil && k != next.keys() {
		k.close()
	}
}

// Ready returns why no token can be accepted yet; nil once there have been keys.
func (c *Checker) Ready() error {
	if k := c.keys(); k != nil && !k.hadKeys.Load() {
		return k.missing()
	}
	return nil
}

// Problem says what is wrong with the checks. It has no subject, and waits for no provider.
func (c *Checker) Problem() (p health.Problem, found bool) {
	k := c.keys()
	if k == nil {
		return health.Problem{Kind: health.DoubtfulSetting, Detail: "clients can log in as anybody, because tokens need no signature; set " + keysURL}, true
	}
	p, found = k.problem()
	if !found && len(k.warnings) > 0 {
		return health.Problem{Kind: health.DoubtfulSetting, Detail: "TLS to the identity provider: " + strings.Join(k.warnings, "; ")}, true
	}
	return p, found
}

// Check is a sasl.TokenCheck.
func (c *Checker) Check(token string) (user string, expiresMs int64, err error) {
	check := c.unsecured.check
	if c.signed != nil {
		check = c.signed.check
	}
	user, expires, err := check(token, time.Now())
	return user, expires.UnixMilli(), err
}
