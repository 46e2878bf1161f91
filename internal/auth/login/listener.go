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

// Listener is how the clients of one listener log in. It does not change.
type Listener struct {
	mechanisms []string
	passwords  map[string]string // of PLAIN
	sessions   map[string]time.Duration
	scram      map[string]*scramUsers
	checkToken sasl.TokenCheck    // of OAUTHBEARER
	kerberos   *kerberos.Acceptor // nil: the listener does not have GSSAPI
	maxMessage int
}

// NewListener reads the settings of a listener with protocol SASL_PLAINTEXT or SASL_SSL. After an error the listener lets nobody in. image
// has the SCRAM users; nil: the metadata is not there yet.
func NewListener(v *config.Values, name string, image func() *metadata.Image) (*Listener, error) {
	l := &Listener{sessions: map[string]time.Duration{}, scram: map[string]*scramUsers{}}
	if err := v.Blocked(config.Listener{Name: name, Protocol: "SASL_PLAINTEXT"}); err != nil {
		return l, err
	}
	s := settings{v, name, ""}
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
		return l, fmt.Errorf("listener %s: sasl.enabled.mechanisms is empty, so nobody could log in; set it to %s", name, strings.Join(sasl.Mechanisms, ", "))
	}
	for _, mechanism := range enabled {
		if !slices.Contains(sasl.Mechanisms, mechanism) {
			return l, fmt.Errorf("listener %s: sasl.enabled.mechanisms has %s, which is not supported; use %s", name, mechanism, strings.Join(sasl.Mechanisms, ", "))
		}
		s := settings{v, name, mechanism}
		lifetime, err := s.number("connections.max.reauth.ms")
		if err != nil {
			return l, err
		}
		l.sessions[mechanism] = time.Duration(lifetime) * time.Millisecond
		if mechanism == sasl.OAuthBearer {
			checker, err := s.tokenChecker()
			if err != nil {
				return l, fmt.Errorf("listener %s: %w", name, err)
			}
			l.checkToken = checker.Check
			continue
		}
		modules, err := s.modules()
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
		if own, err := sasl.CredentialsOf(modules...); err == nil && own.User != "" && own.Password != "" && IsController(v, name) {
			users.node = newNodeUser(mechanism, own)
		}
		l.scram[mechanism] = users
	}
	l.mechanisms = enabled
	return l, nil
}

// Mechanisms are those that clients may use.
func (l *Listener) Mechanisms() []string { return l.mechanisms }

// Has reports whether clients may use a mechanism.
func (l *Listener) Has(mechanism string) bool { return slices.Contains(l.mechanisms, mechanism) }

// Keep takes over what the same listener knew before its settings were read again: the Kerberos logins that must not be replayed.
func (l *Listener) Keep(old *Listener) {
	if l.kerberos != nil && old != nil {
		l.kerberos.Keep(old.kerberos)
	}
}

// Session is how long a client may stay without logging in again (connections.max.reauth.ms); 0: for ever.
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

// IsController reports whether a listener is one of controller.listener.names.
func IsController(v *config.Values, listener string) bool {
	return slices.ContainsFunc(v.List("controller.listener.names"), func(name string) bool { return strings.EqualFold(name, listener) })
}

// settings reads keys for one listener and, with a mechanism, for that one there.
type settings struct {
	v                   *config.Values
	listener, mechanism string
}

// prefix is where Kafka looks first.
func (s settings) prefix() string {
	prefix := "listener.name." + strings.ToLower(s.listener) + "."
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
