package login

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/health"
	"gregor/internal/config"
)

// Shared is what all servers of a node have in common for logins. Each listener has one checker of tokens, which follows the settings and
// fetches its keys before the first client comes. And a login with Kerberos at one listener cannot be played again at another.
type Shared struct {
	live    *config.Live
	log     *slog.Logger
	replays kerberos.Replays

	// These are for Problems, which must not wait for mu: that is held while files are read.
	faults  health.Board
	inForce atomic.Pointer[map[string]*oauth.Checker]

	mu          sync.Mutex
	values      *config.Values // those that byListener was read from
	byListener  map[string]*oauth.Checker
	signed      map[string]bool // the listeners that have checked signatures since the start
	unsubscribe func()          // nil unless keys are being fetched
}

// NewShared reads the settings, and the keys that are in files. It asks no provider.
func NewShared(live *config.Live, log *slog.Logger) (*Shared, error) {
	s := &Shared{live: live, log: log, values: live.Load(), signed: map[string]bool{}}
	checkers, err := s.read(s.values, log)
	if err != nil {
		return nil, err
	}
	s.use(checkers)
	return s, nil
}

// Start fetches the keys of providers in the background, until Close.
func (s *Shared) Start() {
	unsubscribe := s.live.Subscribe(func(_, _ *config.Values) { s.current() })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsubscribe = unsubscribe
	for _, checker := range s.byListener {
		checker.Start()
	}
}

// Close returns when no provider is asked any more.
func (s *Shared) Close() {
	s.mu.Lock()
	unsubscribe := s.unsubscribe
	s.unsubscribe = nil
	for _, checker := range s.byListener {
		checker.Close(nil)
	}
	s.mu.Unlock()
	if unsubscribe != nil {
		unsubscribe()
	}
}

// Ready returns why a listener cannot accept tokens yet.
func (s *Shared) Ready() error {
	checkers := s.current()
	for _, name := range slices.Sorted(maps.Keys(checkers)) {
		if err := checkers[name].Ready(); err != nil {
			return fmt.Errorf("listener %s: %w", name, err)
		}
	}
	return nil
}

// Check returns why changed settings must be refused.
func (s *Shared) Check(v *config.Values) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.read(v, slog.New(slog.DiscardHandler))
	return err
}

// Attach has a new listener use what is shared. With s == nil it keeps what it has.
func (s *Shared) Attach(name string, l *Listener) {
	if s == nil || l == nil {
		return
	}
	if l.kerberos != nil {
		l.kerberos.Share(&s.replays)
		subject := "GSSAPI at listener " + name
		s.faults.Clear(health.LoginUnavailable, subject) // the listener has just read its keytab
		l.kerberos.OnKeytab(func(err error) { s.faults.Track(health.LoginUnavailable, subject, err) })
	}
	l.checkToken = func(token string) (string, int64, error) { return s.CheckToken(name, token, true) }
}

// CheckToken is the [sasl.TokenCheck] of a listener. Without allowUnsigned it refuses all tokens if the listener checks no signatures.
func (s *Shared) CheckToken(listener, token string, allowUnsigned bool) (user string, expiresMs int64, err error) {
	checker := s.current()[listener]
	switch {
	case checker == nil:
		return "", 0, errors.New("the listener has no valid settings for OAUTHBEARER")
	case checker.Unsecured() && !allowUnsigned:
		return "", 0, fmt.Errorf("listener %s checks no signatures, so its tokens do not count here; set sasl.oauthbearer.jwks.endpoint.url", listener)
	}
	return checker.Check(token)
}

// current returns the checkers for the settings that are in force. Nobody changes the map.
func (s *Shared) current() map[string]*oauth.Checker {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.live.Load(); v != s.values {
		s.values = v
		checkers, err := s.read(v, s.log)
		s.faults.Track(health.SettingNotApplied, sasl.OAuthBearer, err)
		if err != nil {
			s.log.Warn("changed settings of OAUTHBEARER are wrong, so the previous ones stay in force", "error", err.Error())
		}
		s.use(checkers)
	}
	return s.byListener
}

// read makes the checkers for some settings. A listener whose settings are wrong keeps the one that it has.
func (s *Shared) read(v *config.Values, log *slog.Logger) (map[string]*oauth.Checker, error) {
	ls, err := v.Listeners()
	if err != nil {
		return s.byListener, err
	}
	checkers := map[string]*oauth.Checker{}
	var errs []error
	for _, l := range slices.Concat(ls.Broker, ls.Controller) {
		mechanisms, _ := settings{v, l.Name, ""}.parse("sasl.enabled.mechanisms") // NewListener reports a wrong list
		enabled, _ := mechanisms.([]string)
		if !strings.HasPrefix(l.Protocol, "SASL_") || !slices.Contains(enabled, sasl.OAuthBearer) {
			continue
		}
		checker, err := s.open(v, l.Name, log)
		if err != nil {
			errs = append(errs, fmt.Errorf("listener %s: %w", l.Name, err))
			checker = s.byListener[l.Name]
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
func (s *Shared) open(v *config.Values, listener string, log *slog.Logger) (*oauth.Checker, error) {
	checker, err := settings{v, listener, sasl.OAuthBearer}.tokenChecker()
	if err != nil {
		return nil, err
	}
	if checker.Unsecured() && s.signed[listener] {
		return nil, errors.New("it checks the signatures of tokens, and a change at run time cannot turn that off; " +
			"for tokens that everybody can make, open a listener with another name")
	}
	return checker, checker.Open(s.byListener[listener], log.With("listener", listener))
}

// use replaces the checkers.
func (s *Shared) use(checkers map[string]*oauth.Checker) {
	for name, checker := range checkers {
		if !checker.Unsecured() {
			s.signed[name] = true
		} else if s.byListener[name] == nil {
			s.log.Warn("clients of this listener can log in as anybody, with tokens that they make themselves; "+
				"set sasl.oauthbearer.jwks.endpoint.url to check signatures", "listener", name)
		}
		if s.unsubscribe != nil {
			checker.Start()
		}
	}
	for name, old := range s.byListener {
		old.Close(checkers[name])
	}
	s.byListener = checkers
	s.inForce.Store(&checkers)
}

// NoteSettings takes the result of reading the SASL settings of all listeners again. s may be nil.
func (s *Shared) NoteSettings(err error) {
	if s != nil {
		s.faults.Track(health.SettingNotApplied, "SASL settings", err)
	}
}

// ReportProblems is for [health.Board.Watch].
func (s *Shared) ReportProblems(report health.Report) {
	s.faults.ReportTo(report)
	for name, checker := range *s.inForce.Load() {
		if p, found := checker.Problem(); found {
			p.Subject = sasl.OAuthBearer + " at listener " + name
			report(p)
		}
	}
}
