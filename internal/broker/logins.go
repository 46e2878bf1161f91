package broker

import (
	"fmt"
	"maps"
	"strings"
	"sync"

	"gregor/internal/auth/login"
	"gregor/internal/config"
	"gregor/internal/network/server"
)

// logins provides the SASL login rules of each listener, and rebuilds them when the configuration
// changes.
type logins struct {
	n      *node
	shared *login.Shared

	mu         sync.Mutex
	values     *config.Values // the configuration from which byListener was built
	byListener map[string]server.Login
}

// of returns the login rules of a listener, or nil if the listener does not use SASL.
func (l *logins) of(listener string) server.Login {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.n.config.Load(); v != l.values {
		l.read(v)
	}
	return l.byListener[listener]
}

// read rebuilds l.byListener from the SASL settings in v. A listener whose new settings are invalid
// keeps its previous settings. The caller holds l.mu.
func (l *logins) read(v *config.Values) {
	l.values = v
	ls, err := v.Listeners()
	if err != nil {
		l.n.log.Warn("the settings of the listeners are wrong, so the previous ones stay in force", "error", err.Error())
		return
	}
	var wrong error
	next := map[string]server.Login{}
	// Keep the SASL settings of removed listeners. Such a listener accepts connections until it is
	// closed, and would otherwise admit clients without a login.
	maps.Copy(next, l.byListener)
	for _, listener := range append(ls.Broker, ls.Controller...) {
		if !strings.HasPrefix(listener.Protocol, "SASL_") {
			delete(next, listener.Name)
			continue
		}
		rules, err := login.NewListener(v, listener.Name, l.n.image)
		l.shared.Attach(listener.Name, rules)
		if old, ok := l.byListener[listener.Name].(*login.Listener); ok {
			rules.Keep(old)
		}
		next[listener.Name] = rules
		if old := l.byListener[listener.Name]; err != nil && old != nil {
			next[listener.Name] = old
		}
		if err != nil {
			wrong = fmt.Errorf("the previous settings stay in force: %w", err)
			l.n.log.Warn("the SASL settings of a listener are wrong, so the previous ones stay in force",
				"listener", listener.Name, "error", err.Error())
		}
	}
	l.byListener = next
	l.shared.NoteSettings(wrong)
}
