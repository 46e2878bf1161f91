package login

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

// TokenCheckers check the tokens of OAUTHBEARER for all listeners of a node, and follow its settings. The servers of a node share them,
// so that a listener has one set of keys, which is fetched before the first client comes.
type TokenCheckers struct {
	live *config.Live
	log  *slog.Logger

	mu          sync.Mutex
	values      *config.Values // those that byListener was read from
	byListener  map[string]*oauth.Checker
	signed      map[string]bool // the listeners that have checked signatures since the start
	unsubscribe func()          // nil unless keys are being fetched
}

// NewTokenCheckers reads the settings, and the keys that are in files. It asks no provider.
func NewTokenCheckers(live *config.Live, log *slog.Logger) (*TokenCheckers, error) {
	t := &TokenCheckers{live: live, log: log, values: live.Load(), signed: map[string]bool{}}
	checkers, err := t.read(t.values, log)
	if err != nil {
		return nil, err
	}
	t.use(checkers)
	return t, nil
}

// Start fetches the keys of providers in the background, until Close.
func (t *TokenCheckers) Start() {
	unsubscribe := t.live.Subscribe(func(_, _ *config.Values) { t.current() })
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unsubscribe = unsubscribe
	for _, checker := range t.byListener {
		checker.Start()
	}
}

// Close returns when no provider is asked any more.
func (t *TokenCheckers) Close() {
	t.mu.Lock()
	unsubscribe := t.unsubscribe
	t.unsubscribe = nil
	for _, checker := range t.byListener {
		checker.Close(nil)
	}
	t.mu.Unlock()
	if unsubscribe != nil {
		unsubscribe()
	}
}

// Ready returns why a listener cannot accept tokens yet.
func (t *TokenCheckers) Ready() error {
	checkers := t.current()
	for _, name := range slices.Sorted(maps.Keys(checkers)) {
		if err := checkers[name].Ready(); err != nil {
			return fmt.Errorf("listener %s: %w", name, err)
		}
	}
	return nil
}

// Check returns why changed settings must be refused.
func (t *TokenCheckers) Check(v *config.Values) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, err := t.read(v, slog.New(slog.DiscardHandler))
	return err
}

// Attach has the tokens of a new listener checked here. With t == nil the listener keeps a checker of its own.
func (t *TokenCheckers) Attach(name string, l *Listener) {
	if t == nil || l == nil {
		return
	}
	l.checkToken = func(token string) (string, int64, error) {
		checker := t.current()[name]
		if checker == nil {
			return "", 0, errors.New("the listener has no valid settings for OAUTHBEARER")
		}
		return checker.Check(token)
	}
}

// current returns the checkers for the settings that are in force. Nobody changes the map.
func (t *TokenCheckers) current() map[string]*oauth.Checker {
	t.mu.Lock()
	defer t.mu.Unlock()
	if v := t.live.Load(); v != t.values {
		t.values = v
		checkers, err := t.read(v, t.log)
		if err != nil {
			t.log.Warn("changed settings of OAUTHBEARER are wrong, and those before stay in force", "error", err.Error())
		}
		t.use(checkers)
	}
	return t.byListener
}

// read makes the checkers for some settings. A listener whose settings are wrong keeps the one that it has.
func (t *TokenCheckers) read(v *config.Values, log *slog.Logger) (map[string]*oauth.Checker, error) {
	ls, err := v.Listeners()
	if err != nil {
		return t.byListener, err
	}
	checkers := map[string]*oauth.Checker{}
	var errs []error
	for _, l := range slices.Concat(ls.Broker, ls.Controller) {
		mechanisms, _ := settings{v, l.Name, ""}.parse("sasl.enabled.mechanisms") // NewListener reports a wrong list
		enabled, _ := mechanisms.([]string)
		if !strings.HasPrefix(l.Protocol, "SASL_") || !slices.Contains(enabled, sasl.OAuthBearer) {
			continue
		}
		checker, err := t.open(v, l.Name, log)
		if err != nil {
			errs = append(errs, fmt.Errorf("listener %s: %w", l.Name, err))
			checker = t.byListener[l.Name]
		}
		if checker != nil {
			checkers[l.Name] = checker
		}
	}
	return checkers, errors.Join(errs...)
}

// open makes the checker of one listener.
//
// A listener that has checked signatures never stops doing so. To refuse the request is not enough for that: a change may be made at a
// controller or in ZooKeeper, or be in the metadata already when the node starts with its properties file.
func (t *TokenCheckers) open(v *config.Values, listener string, log *slog.Logger) (*oauth.Checker, error) {
	checker, err := settings{v, listener, sasl.OAuthBearer}.tokenChecker()
	if err != nil {
		return nil, err
	}
	if checker.Unsecured() && t.signed[listener] {
		return nil, errors.New("it checks the signatures of tokens, and a change at run time cannot turn that off; " +
			"for tokens that everybody can make, open a listener with another name")
	}
	return checker, checker.Open(t.byListener[listener], log.With("listener", listener))
}

// use replaces the checkers.
func (t *TokenCheckers) use(checkers map[string]*oauth.Checker) {
	for name, checker := range checkers {
		if !checker.Unsecured() {
			t.signed[name] = true
		} else if t.byListener[name] == nil {
			t.log.Warn("clients of this listener can log in as anybody, with tokens that they make themselves; "+
				"set sasl.oauthbearer.jwks.endpoint.url to check signatures", "listener", name)
		}
		if t.unsubscribe != nil {
			checker.Start()
		}
	}
	for name, old := range t.byListener {
		old.Close(checkers[name])
	}
	t.byListener = checkers
}
