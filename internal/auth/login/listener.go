package login

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/token"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// Listener is the SASL configuration of one listener. It does not change once it is in use.
type Listener struct {
	mechanisms []string
	passwords  map[string]string // PLAIN passwords by user name
	sessions   map[string]time.Duration
	scram      map[string]*scramUsers
	checkToken sasl.TokenCheck    // validates OAUTHBEARER tokens
	kerberos   *kerberos.Acceptor // nil unless GSSAPI is enabled
	maxMessage int

	// These are the sources of the fields above, for the comparison with another listener.
	settings settings
	jaas     map[string]jaas // by mechanism
}

// NewListener reads the settings of a SASL_PLAINTEXT or SASL_SSL listener. On error it still
// returns a Listener, which refuses every login. image provides the SCRAM users, and is nil if the
// metadata is not loaded yet.
func NewListener(v *config.Values, name string, image func() *metadata.Image) (*Listener, error) {
	s := settings{v, name, ""}
	l := &Listener{settings: s, jaas: map[string]jaas{}, sessions: map[string]time.Duration{}, scram: map[string]*scramUsers{}}
	if err := v.Blocked(config.Listener{Name: name, Protocol: "SASL_PLAINTEXT"}); err != nil {
		return l, err
	}
	maxMessage, err := s.number("sasl.server.max.receive.size")
	if err != nil {
		return l, err
	}
	l.maxMessage = int(maxMessage)
	mechanisms, err := s.parse("sasl.enabled.mechanisms")
	if err != nil {
		return l, err
	}
	enabled, _ := mechanisms.([]string)
	if len(enabled) == 0 {
		return l, fmt.Errorf("listener %s: sasl.enabled.mechanisms is empty, so nobody could log in; set it to %s",
			name, strings.Join(sasl.Mechanisms, ", "))
	}
	for _, mechanism := range enabled {
		if !slices.Contains(sasl.Mechanisms, mechanism) {
			return l, fmt.Errorf("listener %s: sasl.enabled.mechanisms has %s, which is not supported; use %s",
				name, mechanism, strings.Join(sasl.Mechanisms, ", "))
		}
		s := settings{v, name, mechanism}
		lifetime, err := s.number("connections.max.reauth.ms")
		if err != nil {
			return l, err
		}
		l.sessions[mechanism] = time.Duration(lifetime) * time.Millisecond
		found, err := s.modules()
		l.jaas[mechanism] = found
		if mechanism == sasl.OAuthBearer {
			checker, err := s.tokenChecker(found, err)
			if err != nil {
				return l, fmt.Errorf("listener %s: %w", name, err)
			}
			l.checkToken = checker.Check
			continue
		}
		modules := found.modules
		if err := s.refuseHandlers(); err != nil {
			return l, err
		}
		if mechanism == sasl.GSSAPI {
			if err == nil {
				l.kerberos, err = kerberos.NewAcceptor(s.value, modules)
			}
			if err != nil {
				return l, fmt.Errorf("listener %s: sasl.enabled.mechanisms has GSSAPI (Kerberos, the default), but %w", name, err)
			}
			continue
		}
		if mechanism == sasl.Plain {
			if err != nil {
				return l, err
			}
			l.passwords = sasl.PlainPasswords(modules...)
			continue
		}
		if err != nil && !isAbsent(err) {
			return l, err
		}
		users := &scramUsers{mechanism: mechanism, image: image, tokens: tokens{v.String(token.SecretKey), image}}
		if own, err := sasl.CredentialsOf(modules...); err == nil && own.User != "" && own.Password != "" && v.IsOfControllers(name) {
			users.node = newNodeUser(mechanism, own)
		}
		l.scram[mechanism] = users
	}
	// Enable the mechanisms last, so that a Listener returned with an error refuses every login.
	l.mechanisms = enabled
	return l, nil
}

// Mechanisms returns the enabled SASL mechanisms.
func (l *Listener) Mechanisms() []string { return l.mechanisms }

// Has reports whether clients may use a mechanism.
func (l *Listener) Has(mechanism string) bool { return slices.Contains(l.mechanisms, mechanism) }

func (l *Listener) refusesAll() bool { return len(l.mechanisms) == 0 }

// Keep takes over the Kerberos replay cache of the Listener that l replaces after a change of
// settings. old may be nil.
func (l *Listener) Keep(old *Listener) {
	if l.kerberos != nil && old != nil {
		l.kerberos.Keep(old.kerberos)
	}
}

// Session returns the mechanism's connections.max.reauth.ms, or 0 if clients never need to
// re-authenticate.
func (l *Listener) Session(mechanism string) time.Duration { return l.sessions[mechanism] }

// MaxRequestBytes is the size of the largest request before a client is logged in.
func (l *Listener) MaxRequestBytes() int { return l.maxMessage }

// Begin begins a login. The mechanism must be one of Mechanisms.
func (l *Listener) Begin(mechanism string) sasl.Server {
	if mechanism == sasl.GSSAPI {
		return l.kerberos.Begin()
	}
	if mechanism == sasl.OAuthBearer {
		return sasl.NewOAuthServer(l.checkToken)
	}
	if mechanism == sasl.Plain {
		return sasl.NewPlainServer(func(user string) (string, bool) {
			password, ok := l.passwords[user]
			return password, ok
		})
	}
	return sasl.NewScramServer(mechanism, rand.Text(), l.scram[mechanism].find)
}

// settings looks up the SASL settings of one listener and, if mechanism is set, of one mechanism on
// that listener.
type settings struct {
	v                   *config.Values
	listener, mechanism string
}

// prefix returns the most specific key prefix, such as "listener.name.external.plain.".
func (s settings) prefix() string {
	prefix := config.ListenerPrefix(s.listener)
	if s.mechanism != "" {
		prefix += strings.ToLower(s.mechanism) + "."
	}
	return prefix
}

func (s settings) text(key string) (name, text string) {
	for _, name = range []string{s.prefix() + key, settings{s.v, s.listener, ""}.prefix() + key, key} {
		if text, ok := s.v.Text(name); ok {
			return name, text
		}
	}
	return key, ""
}

func (s settings) value(key string) string {
	_, text := s.text(key)
	return text
}

func (s settings) parse(key string) (any, error) {
	name, text := s.text(key)
	value, err := config.Lookup(config.ScopeBroker, key).Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return value, nil
}

func (s settings) number(key string) (int64, error) {
	value, err := s.parse(key)
	n, _ := value.(int64)
	return n, err
}
