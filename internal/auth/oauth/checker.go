package oauth

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"gregor/internal/base/health"
)

// Checker validates client tokens. NewChecker only reads the settings. To serve a listener, call
// Open and Start, and finally Close.
type Checker struct {
	unsecured *unsecured // exactly one of unsecured and signed is set
	signed    *signed
}

// NewChecker returns a Checker for the settings and the options of the JAAS login module.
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

// Unsecured reports whether the checker accepts unsigned tokens, which anyone can forge.
func (c *Checker) Unsecured() bool { return c.signed == nil }

// keys returns the checker's key source, or nil if c is nil or accepts unsigned tokens.
func (c *Checker) keys() *keys {
	if c == nil || c.signed == nil {
		return nil
	}
	return c.signed.keys
}

// Open prepares the keys for verifying tokens, without contacting the identity provider. If the
// previous checker has keys from the same address, Open reuses them. A new JWKS file is read
// immediately, and must contain a usable key. The previous checker may be nil, and is not modified.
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
	own.file = own.fileBeingRead
	return nil
}

// Start fetches the provider's keys in the background, and keeps refreshing them until Close.
func (c *Checker) Start() {
	if k := c.keys(); k != nil {
		k.start()
	}
}

// Close stops the background refresh of the keys, unless a new checker has taken them over. The
// argument is the checker that replaces c, or nil.
func (c *Checker) Close(next *Checker) {
	if k := c.keys(); k != nil && k != next.keys() {
		k.close()
	}
}

// Ready returns an error until the checker has loaded a usable key for the first time.
func (c *Checker) Ready() error {
	if k := c.keys(); k != nil && !k.hadKeys.Load() {
		return k.missing()
	}
	return nil
}

// Problem returns the checker's current health problem, if any, without waiting for the provider.
// The caller sets the Subject.
func (c *Checker) Problem() (p health.Problem, found bool) {
	k := c.keys()
	if k == nil {
		return health.Problem{
			Kind:   health.DoubtfulSetting,
			Detail: "clients can log in as anybody, because tokens need no signature; set " + keysURL,
		}, true
	}
	p, found = k.problem()
	if !found && len(k.warnings) > 0 {
		return health.Problem{Kind: health.DoubtfulSetting, Detail: "TLS to the identity provider: " + strings.Join(k.warnings, "; ")}, true
	}
	return p, found
}

// Check validates a token, and returns its user and expiry time. It implements sasl.TokenCheck.
func (c *Checker) Check(token string) (user string, expiresMs int64, err error) {
	check := c.unsecured.check
	if c.signed != nil {
		check = c.signed.check
	}
	user, expires, err := check(token, time.Now())
	return user, expires.UnixMilli(), err
}
