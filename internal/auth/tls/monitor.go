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
	// monitorEvery is how often a Monitor has the stores read again. Without it, a listener that no client connects to would go on
	// reporting a certificate that was renewed long ago.
	monitorEvery = 5 * time.Second
	// remindEvery is how often the log tells of the same certificate.
	remindEvery = 24 * time.Hour
)

// Endpoint is a Server or a Client.
type Endpoint interface {
	// Reload reads the settings and stores again if they have changed.
	Reload()
	// condition must not wait for a disk.
	condition() condition
}

// condition is what an Endpoint has read last.
type condition struct {
	verifiers []*verifier
	warnings  []string
	refused   *health.Problem // changed stores that are not in force; nil if there are none
}

// refusalOf returns the problem of stores that could not be read again, or nil if err is nil. It keeps the age of the one before.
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

// Monitor knows what is wrong with the certificates of a process. Without an Endpoint it does nothing.
type Monitor struct {
	log *slog.Logger

	mu        sync.Mutex
	endpoints map[string]Endpoint // by use, such as "listener SSL"
	started   bool
	timer     *time.Timer // nil until there is an Endpoint
	reminded  map[string]time.Time

	looking sync.Mutex // held while stores are read, so that Stop can wait; taken before mu
}

// NewMonitor returns a Monitor that does not look at any file until Start.
func NewMonitor(log *slog.Logger) *Monitor {
	return &Monitor{log: log, endpoints: map[string]Endpoint{}}
}

// Add watches an Endpoint in place of an earlier one with the same use.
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

// Start follows the stores, and warns once a day of each certificate that expires soon, until Stop.
func (m *Monitor) Start() {
	m.mu.Lock()
	m.started = true
	m.mu.Unlock()
	m.remind()
}

// Stop returns when no store is read any more.
func (m *Monitor) Stop() {
	m.looking.Lock()
	defer m.looking.Unlock()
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

func (m *Monitor) look() {
	m.looking.Lock()
	defer m.looking.Unlock()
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

// remind logs the warnings that are due, and schedules the next look.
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
			m.log.Warn("a certificate has expired or expires soon; renew it, because new connections fail from then on", "name", p.Subject, "validity", p.Detail)
			last = now
		}
		reminded[p.Subject] = last
	}
	m.reminded = reminded
	if m.timer == nil {
		m.timer = time.AfterFunc(monitorEvery, m.look)
		return
	}
	m.timer.Reset(monitorEvery)
}

// Used is a certificate, and all that use it.
type Used struct {
	Certificate
	Uses []string
}

// Certificates returns each certificate once.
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

// ReportProblems is for [health.Board.Watch].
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

// Reload reads the settings and stores again if they have changed. Each new connection does that too.
func (c *Client) Reload() { c.latest() }
