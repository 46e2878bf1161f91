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
	"gregor/internal/base/userfile"
	"gregor/internal/config"
)

// Shared is the SASL state that all servers of a node share:
//   - One OAuth token checker for each listener. It is rebuilt when the settings change, and
//     fetches the signing keys before the first client connects.
//   - The Kerberos replay cache, so that a login on one listener cannot be replayed on another.
type Shared struct {
	live         *config.Live
	betweenNodes []config.Listener // as in the properties file
	log          *slog.Logger
	replays      kerberos.Replays

	// These two fields need no lock, so that nobody has to wait while mu is held for a file read.
	faults  health.Board
	inForce atomic.Pointer[tokenCheckers]

	mu sync.Mutex
	// signed contains the listeners that have required signed OAuth tokens at any time since the
	// node started.
	signed      map[string]bool
	unsubscribe func() // nil unless keys are being fetched
}

// tokenCheckers is the result of one reading. It does not change.
type tokenCheckers struct {
	Reading
	byListener map[string]*oauth.Checker
}

// NewShared reads the settings and any JWKS files. It does not contact an identity provider.
func NewShared(live *config.Live, log *slog.Logger) (*Shared, error) {
	atStart, err := live.Load().Listeners()
	if err != nil {
		return nil, err
	}
	s := &Shared{live: live, log: log, signed: map[string]bool{}}
	for _, l := range slices.Concat(atStart.Broker, atStart.Controller) {
		if atStart.IsBetweenNodes(l) {
			s.betweenNodes = append(s.betweenNodes, l)
		}
	}
	s.inForce.Store(&tokenCheckers{})
	v := live.Load()
	checkers, err := s.read(v, log)
	if err != nil {
		return nil, err
	}
	s.use(NewReading(v, nil), checkers)
	return s, nil
}

// Start fetches the signing keys of the OAuth identity providers in the background, until Close.
func (s *Shared) Start() {
	unsubscribe := s.live.Subscribe(func(_, _ *config.Values) { userfile.Reload(func() { s.current() }) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsubscribe = unsubscribe
	for _, checker := range s.latest() {
		checker.Start()
	}
}

// Close stops fetching keys, and waits for the background requests to end.
func (s *Shared) Close() {
	s.mu.Lock()
	unsubscribe := s.unsubscribe
	s.unsubscribe = nil
	for _, checker := range s.latest() {
		checker.Close(nil)
	}
	s.mu.Unlock()
	if unsubscribe != nil {
		unsubscribe()
	}
}

// Ready returns an error if a listener cannot accept OAuth tokens yet, because it has no keys.
func (s *Shared) Ready() error {
	checkers := s.current()
	for _, name := range slices.Sorted(maps.Keys(checkers)) {
		if err := checkers[name].Ready(); err != nil {
			return fmt.Errorf("listener %s: %w", name, err)
		}
	}
	return nil
}

// Check validates altered OAUTHBEARER settings without applying them.
func (s *Shared) Check(v *config.Values) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.read(v, slog.New(slog.DiscardHandler))
	return err
}

// Attach makes a new Listener use the shared replay cache and token checker. It does nothing if s
// or l is nil.
func (s *Shared) Attach(name string, l *Listener) {
	if s == nil || l == nil {
		return
	}
	if l.kerberos != nil {
		l.kerberos.Share(&s.replays)
		subject := "GSSAPI at listener " + name
		// Clear any earlier keytab problem, because the new listener has just read its keytab.
		s.noteKeytab(subject, nil)
		l.kerberos.OnKeytab(func(err error) { s.noteKeytab(subject, err) })
	}
	l.checkToken = func(token string) (string, int64, error) { return s.CheckToken(name, token, true) }
}

// usesSASL returns, by name, whether each listener asks for a login. s may be nil.
//
// The ports and connections between nodes always follow the properties file. So a stored setting
// can neither remove such a listener nor take its login away.
func (s *Shared) usesSASL(v *config.Values) (map[string]bool, error) {
	configured, err := v.Listeners()
	if err != nil {
		return nil, err
	}
	all := slices.Concat(configured.Broker, configured.Controller)
	if s != nil {
		all = append(all, s.betweenNodes...)
	}
	uses := map[string]bool{}
	for _, l := range all {
		uses[l.Name] = uses[l.Name] || strings.HasPrefix(l.Protocol, "SASL_")
	}
	return uses, nil
}

// CheckToken validates an OAuth token with the listener's current checker. If the listener accepts
// unsigned tokens and allowUnsigned is false, it refuses every token.
func (s *Shared) CheckToken(listener, token string, allowUnsigned bool) (user string, expiresMs int64, err error) {
	checker := s.current()[listener]
	switch {
	case checker == nil:
		return "", 0, errors.New("the listener has no valid settings for OAUTHBEARER")
	case checker.Unsecured() && !allowUnsigned:
		return "", 0, fmt.Errorf(
			"listener %s checks no signatures, so its tokens do not count here; set sasl.oauthbearer.jwks.endpoint.url", listener)
	}
	return checker.Check(token)
}

// current returns the OAuth token checker of each listener. It first rebuilds the checkers if they
// are out of date. The caller must not modify the map.
func (s *Shared) current() map[string]*oauth.Checker {
	s.inForce.Load().Renew(s.live.Load(), &s.mu, s.refresh)
	return s.latest()
}

func (s *Shared) latest() map[string]*oauth.Checker { return s.inForce.Load().byListener }

func (s *Shared) refresh() {
	old, v := s.inForce.Load(), s.live.Load()
	if old.IsCurrent(v) {
		return
	}
	checkers, err := s.read(v, s.log)
	s.faults.Track(health.SettingNotApplied, sasl.OAuthBearer, err)
	if old.isNews(v, err) {
		s.log.Warn("changed settings of OAUTHBEARER are wrong, so the previous ones stay in force", "error", err.Error())
	}
	s.use(NewReading(v, err), checkers)
}

// read creates an OAuth token checker for each listener on which v enables OAUTHBEARER. A listener
// whose new settings are invalid keeps its current checker.
func (s *Shared) read(v *config.Values, log *slog.Logger) (map[string]*oauth.Checker, error) {
	usesSASL, err := s.usesSASL(v)
	if err != nil {
		return s.latest(), err
	}
	checkers := map[string]*oauth.Checker{}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(usesSASL)) {
		mechanisms, _ := settings{v, name, ""}.parse("sasl.enabled.mechanisms") // NewListener reports parse errors
		enabled, _ := mechanisms.([]string)
		if !usesSASL[name] || !slices.Contains(enabled, sasl.OAuthBearer) {
			continue
		}
		checker, err := s.open(v, name, log)
		if err != nil {
			errs = append(errs, fmt.Errorf("listener %s: %w", name, err))
			checker = s.latest()[name]
		}
		if checker != nil {
			checkers[name] = checker
		}
	}
	return checkers, errors.Join(errs...)
}

// open creates the token checker of one listener.
func (s *Shared) open(v *config.Values, listener string, log *slog.Logger) (*oauth.Checker, error) {
	own := settings{v, listener, sasl.OAuthBearer}
	checker, err := own.tokenChecker(own.modules())
	if err != nil {
		return nil, err
	}
	// A listener that has checked the signatures of OAuth tokens must never stop doing so, or
	// anyone could log in as any user. Enforce this here, where settings take effect, and not only
	// in this node's AlterConfigs handler. A change bypasses that handler if it is made on a
	// controller or in ZooKeeper, or is already in the metadata when the node starts.
	if checker.Unsecured() && s.signed[listener] {
		return nil, errors.New("it checks the signatures of tokens, and a change at run time cannot turn that off; " +
			"for tokens that everybody can make, open a listener with another name")
	}
	return checker, checker.Open(s.latest()[listener], log.With("listener", listener))
}

// use installs new checkers, starts them if s is running, and closes the checkers that they
// replace.
func (s *Shared) use(reading Reading, checkers map[string]*oauth.Checker) {
	for name, checker := range checkers {
		if !checker.Unsecured() {
			s.signed[name] = true
		} else if s.latest()[name] == nil {
			s.log.Warn("clients of this listener can log in as anybody, with tokens that they make themselves; "+
				"set sasl.oauthbearer.jwks.endpoint.url to check signatures", "listener", name)
		}
		if s.unsubscribe != nil {
			checker.Start()
		}
	}
	replaced := s.inForce.Swap(&tokenCheckers{reading, checkers})
	for name, old := range replaced.byListener {
		old.Close(checkers[name])
	}
}

// noteKeytab records the result of reading a keytab. One that does not answer keeps its last keys.
func (s *Shared) noteKeytab(subject string, err error) {
	kind, other := health.LoginUnavailable, health.LoginKeysStale
	if errors.Is(err, userfile.ErrNoAnswer) {
		kind, other = other, kind
	}
	s.faults.Clear(other, subject)
	s.faults.Track(kind, subject, err)
}

// noteSettings records the result of reloading the listeners' SASL settings. An error raises a
// health problem, and nil clears the problem. s may be nil.
func (s *Shared) noteSettings(err error) {
	if s != nil {
		s.faults.Track(health.SettingNotApplied, "SASL settings", err)
	}
}

// ReportProblems reports problems with keytabs, OAuth keys and SASL settings. Pass it to
// [health.Board.Watch].
func (s *Shared) ReportProblems(report health.Report) {
	s.faults.ReportTo(report)
	for name, checker := range s.latest() {
		if p, found := checker.Problem(); found {
			p.Subject = sasl.OAuthBearer + " at listener " + name
			report(p)
		}
	}
}
