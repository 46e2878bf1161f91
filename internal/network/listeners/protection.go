package listeners

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"gregor/internal/auth/login"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
)

// protectionKey has pairs OUTER:INNER of broker listeners. OUTER must be no more open than INNER.
const protectionKey = "listener.protection.map"

// Protection blocks the listeners that are more open than listener.protection.map allows. Only the
// node can tell that, because only the node sees the stored settings and the JAAS files.
// The comparison uses the logins that are in force, which may be older than the files. For TLS it
// uses the settings, because an outer listener completes no handshake with older ones.
//
// The node starts anyway, because a stored setting can only be corrected while its broker runs. No
// client gets in before the stored settings are known: the broker serves only afterwards, and
// closes the early connections of a blocked listener.
type Protection struct {
	live   *config.Live
	logins *login.Table
	log    *slog.Logger
	pairs  []listenerPair

	mu       sync.Mutex       // not held while files are read
	compared *login.Snapshot  // the source of gaps
	gaps     map[string]error // by the name of the outer listener; replaced, and never changed
}

type listenerPair struct{ outer, inner string }

func pairsIn(v *config.Values) (pairs []listenerPair) {
	for _, entry := range v.List(protectionKey) {
		outer, inner, _ := strings.Cut(strings.ToUpper(entry), ":")
		pairs = append(pairs, listenerPair{outer, inner})
	}
	return pairs
}

func isOuter(pairs []listenerPair, name string) bool {
	return slices.ContainsFunc(pairs, func(pair listenerPair) bool { return pair.outer == name })
}

func newProtection(live *config.Live, logins *login.Table, configured *config.Listeners, log *slog.Logger) (*Protection, error) {
	p := &Protection{live: live, logins: logins, log: log, compared: logins.Latest()}
	if !live.Load().Roles().Broker {
		return p, nil
	}
	p.pairs = pairsIn(live.Load())
	for i, pair := range p.pairs {
		if brokerListener(configured, pair.outer) == nil || brokerListener(configured, pair.inner) == nil {
			return nil, fmt.Errorf("%s has %q; write OUTER:INNER with the names of two of this broker's listeners",
				protectionKey, live.Load().List(protectionKey)[i])
		}
	}
	live.Subscribe(func(_, _ *config.Values) { userfile.Reload(func() { p.current() }) })
	live.AlsoBlock(func(name string) bool { return isOuter(p.pairs, name) && p.current()[name] != nil })
	return p, nil
}

func brokerListener(all *config.Listeners, name string) *config.Listener {
	if i := slices.IndexFunc(all.Broker, func(l config.Listener) bool { return l.Name == name }); i >= 0 {
		return &all.Broker[i]
	}
	return nil
}

// Err returns why listeners are blocked, or nil.
func (p *Protection) Err() error { return errors.Join(slices.Collect(maps.Values(p.current()))...) }

// check refuses altered settings that would block a listener which is open now, or that would
// leave its copy of a setting behind.
func (p *Protection) check(next *config.Values) error {
	if len(p.pairs) == 0 {
		return nil
	}
	for name, err := range p.gapsIn(login.Preview(next)) {
		if p.current()[name] == nil {
			return err
		}
	}
	for _, pair := range p.pairs {
		if key := forgottenCopy(p.live.Load(), next, pair); key != "" {
			return fmt.Errorf("listener %s would keep the old %s of %s (%s); change both in one command, "+
				"or first give %[1]s another value", pair.outer, key, pair.inner, protectionKey)
		}
	}
	return nil
}

// current returns the gaps for a client that connects now. It may read JAAS files.
func (p *Protection) current() map[string]error {
	if len(p.pairs) > 0 {
		p.logins.Refresh()
	}
	return p.latest()
}

// latest returns the gaps for the logins that were read last. It waits for no file.
func (p *Protection) latest() map[string]error {
	p.mu.Lock()
	defer p.mu.Unlock()
	logins := p.logins.Latest()
	if logins == p.compared {
		return p.gaps
	}
	gaps := p.gapsIn(logins)
	p.compared = logins
	for name, err := range gaps {
		if err.Error() != fmt.Sprint(p.gaps[name]) {
			p.log.Error("a listener refuses all clients, because it lacks the protection of another", "error", err.Error())
		}
	}
	p.gaps = gaps
	return gaps
}

func (p *Protection) gapsIn(logins *login.Snapshot) map[string]error {
	gaps := map[string]error{}
	for _, pair := range p.pairs {
		if err := pair.check(logins); err != nil {
			gaps[pair.outer] = fmt.Errorf("listener %s would be more open than %s (%s): %s",
				pair.outer, pair.inner, protectionKey, logins.Values.Redact(err.Error()))
		}
	}
	return gaps
}

func (pair listenerPair) check(logins *login.Snapshot) error {
	all, err := logins.Values.Listeners()
	if err != nil {
		return err
	}
	outer, inner := brokerListener(all, pair.outer), brokerListener(all, pair.inner)
	switch {
	case outer == nil || logins.Values.Blocked(*outer) != nil:
		return nil // A listener that was removed, or has an unresolved setting, admits nobody.
	case inner == nil:
		return fmt.Errorf("the stored setting listeners lacks %s; add it with kafka-configs", pair.inner)
	}
	return checkNoMoreOpen(logins, *outer, *inner)
}
