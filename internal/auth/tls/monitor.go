package tls

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/health"
)

const (
	// monitorEvery is how often a Monitor checks key stores and trust stores for changes. Otherwise
	// only a new connection would reload them, and an idle listener would keep warning about a
	// certificate that has been renewed.
	monitorEvery = 5 * time.Second
	// remindEvery is how often the expiry warning for a certificate is repeated.
	remindEvery = 24 * time.Hour
)

// Endpoint is a Server or a Client.
type Endpoint interface {
	// Reload reloads the settings, key store and trust store if they have changed.
	Reload()
	// condition returns the endpoint's current state. It must not wait for a disk.
	condition() condition
}

// condition is the state of an Endpoint after its last reload.
type condition struct {
	verifiers []*verifier
	warnings  []string
	refused   *health.Problem // the problem of the last reload, or nil if it succeeded
}

// refusalOf converts a reload error into a health problem, and returns nil if err is nil. The
// problem keeps the Since time of the previous one, if any.
func refusalOf(err error, before *health.Problem) *health.Problem {
	if err == nil {
		return nil
	}
	p := &health.Problem{Kind: health.TLSNotReloaded, Detail: err.Error(), Since: time.Now()}
	if before != nil {
		p.Since = before.Since
	}
	return p
}

// Monitor reports expiring certificates, failed reloads and failing revocation checks for the TLS
// endpoints of a process. It is idle until an Endpoint is added.
type Monitor struct {
	log *slog.Logger

	mu        sync.Mutex
	endpoints map[string]Endpoint // keyed by description, such as "listener SSL"
	started   bool
	timer     *time.Timer // nil until there is an Endpoint
	reminded  map[string]time.Time

	// reloading is held while certificates are reloaded, so that Stop can wait. Lock it before mu.
	reloading sync.Mutex
}

// NewMonitor returns a Monitor that does not look at any file until Start.
func NewMonitor(log *slog.Logger) *Monitor {
	return &Monitor{log: log, endpoints: map[string]Endpoint{}}
}

// Add starts monitoring an Endpoint. The argument use is a description, such as "listener SSL". Add
// replaces any Endpoint with the same description.
func (m *Monitor) Add(use string, e Endpoint) {
	m.mu.Lock()
	m.endpoints[use] = e
	m.mu.Unlock()
	m.remind()
}

// Remove forgets an Endpoint.
func (m *Monitor) Remove(use string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.endpoints, use)
}

// Start starts the periodic reload of key stores and trust stores, and the daily warnings about
// certificates that expire soon.
func (m *Monitor) Start() {
	m.mu.Lock()
	m.started = true
	m.mu.Unlock()
	m.remind()
}

// Stop stops the monitor, and waits for a running reload.
func (m *Monitor) Stop() {
	m.reloading.Lock()
	defer m.reloading.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started = false
	if m.timer != nil {
		m.timer.Stop()
	}
}

func (m *Monitor) watched() (endpoints map[string]Endpoint, started bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.endpoints), m.started
}

func (m *Monitor) reloadAll() {
	m.reloading.Lock()
	defer m.reloading.Unlock()
	endpoints, started := m.watched()
	if !started {
		return
	}
	for _, e := range endpoints {
		e.Reload()
		for _, v := range e.condition().verifiers {
			v.revocation.Reload()
		}
	}
	m.remind()
}

// remind logs the expiry warnings that are due, and schedules the next reload of the certificates.
func (m *Monitor) remind() {
	now := time.Now()
	problems := m.expiring(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.started || len(m.endpoints) == 0 {
		return
	}
	reminded := map[string]time.Time{}
	for _, p := range problems {
		last := m.reminded[p.Subject]
		if now.Sub(last) >= remindEvery {
			m.log.Warn("a certificate has expired or expires soon; renew it, because new connections fail from then on",
				"name", p.Subject, "validity", p.Detail)
			last = now
		}
		reminded[p.Subject] = last
	}
	m.reminded = reminded
	if m.timer == nil {
		m.timer = time.AfterFunc(monitorEvery, m.reloadAll)
		return
	}
	m.timer.Reset(monitorEvery)
}

// Used is a certificate with the descriptions of the endpoints that use it.
type Used struct {
	Certificate
	Uses []string
}

// Certificates returns the monitored certificates of all endpoints, without duplicates.
func (m *Monitor) Certificates() (all []Used) {
	endpoints, _ := m.watched()
	for _, use := range slices.Sorted(maps.Keys(endpoints)) {
		for _, v := range endpoints[use].condition().verifiers {
			for _, c := range v.expiries.certificates() {
				all = addUse(all, c, use)
			}
		}
	}
	return all
}

func addUse(all []Used, c Certificate, use string) []Used {
	i := slices.IndexFunc(all, func(known Used) bool { return known.Equal(c.Certificate) })
	if i < 0 {
		return append(all, Used{c, []string{use}})
	}
	all[i].Spare = all[i].Spare && c.Spare
	if !slices.Contains(all[i].Uses, use) {
		all[i].Uses = append(all[i].Uses, use)
	}
	return all
}

func (m *Monitor) expiring(now time.Time) (problems []health.Problem) {
	for _, c := range m.Certificates() {
		if p, found := c.Problem("used by "+strings.Join(c.Uses, ", "), now); found {
			problems = append(problems, p)
		}
	}
	return problems
}

// ReportProblems reports the problems of all endpoints. Pass it to [health.Board.Watch].
func (m *Monitor) ReportProblems(report health.Report) {
	for _, p := range m.expiring(time.Now()) {
		report(p)
	}
	endpoints, _ := m.watched()
	for use, e := range endpoints {
		c := e.condition()
		if c.refused != nil {
			p := *c.refused
			p.Subject = use
			report(p)
		}
		if len(c.warnings) > 0 {
			report(health.Problem{Kind: health.DoubtfulSetting, Subject: "TLS of " + use, Detail: strings.Join(c.warnings, "; ")})
		}
		for _, v := range c.verifiers {
			if faults := v.revocation.Faults(); len(faults) > 0 {
				report(health.Problem{Kind: health.RevocationCheckFailing, Subject: use, Detail: strings.Join(faults, "; ")})
			}
		}
	}
}

func (s *Server) condition() condition {
	current := s.current.Load()
	c := condition{verifiers: []*verifier{current.verifier}, warnings: current.warnings.texts, refused: s.refused.Load()}
	if current.client != nil {
		c.verifiers = append(c.verifiers, current.client.verifier)
	}
	return c
}

func (c *Client) condition() condition {
	if c.server != nil {
		return c.server.condition()
	}
	current := c.current.Load()
	return condition{verifiers: []*verifier{current.verifier}, warnings: current.warnings.texts, refused: c.refused.Load()}
}

// Reload reloads the settings, key store and trust store if they have changed. The same happens for
// each new connection.
func (c *Client) Reload() { c.latest() }
