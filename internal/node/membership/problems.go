package membership

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/network/listeners"
)

// These constants name what a starting node can wait for. They are the subjects of the problem
// [health.NodeWaiting].
const (
	forControllers   = "controllers"    // the controllers have not reported or agreed on the cluster id
	forZooKeeper     = "zookeeper"      // ZooKeeper has not responded
	forMetadata      = "metadata"       // the node has not caught up with the metadata log
	forNewerMetadata = "newer_metadata" // the controllers have older metadata than this node has seen
	forRegistration  = "registration"   // the active controller has not registered the broker
	forUnfencing     = "unfencing"
)

// doctorAfter is how long a broker's startup must be stuck before a temporary server accepts
// connections on its listeners, so that `gregor doctor` can ask what is wrong. A normal startup
// ends sooner, and leaves early clients waiting in the listen backlog until the broker serves them.
const doctorAfter = 5 * time.Second

// The waiting type reports, as a health problem, what a starting node is waiting for. Its methods
// begin and end do nothing on a nil receiver.
type waiting struct {
	problems         *health.Board
	newStartupServer func() *startupServer // starts a temporary server that answers gregor doctor

	mu            sync.Mutex
	subject       string // what the node is waiting for, or ""
	timer         *time.Timer
	startupServer *startupServer
	over          bool // the broker's own server has taken over, or the node is stopping
}

// begin records what the node is waiting for now.
func (w *waiting) begin(subject, detail string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if subject != w.subject {
		w.problems.Clear(health.NodeWaiting, w.subject)
	}
	w.subject = subject
	w.problems.Set(health.NodeWaiting, subject, detail)
	if w.timer == nil && !w.over {
		w.timer = time.AfterFunc(doctorAfter, w.answerDoctor)
	}
}

// end records that the wait is over.
func (w *waiting) end() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems.Clear(health.NodeWaiting, w.subject)
	w.subject = ""
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

func (w *waiting) answerDoctor() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.startupServer == nil && !w.over {
		w.startupServer = w.newStartupServer()
	}
}

// LeaveBrokerListeners stops the temporary server that answers gregor doctor on the broker's
// listeners during a slow start. It must be called before the broker's own server accepts
// connections. It returns the client connections that were accepted in the meantime, which the
// caller must serve or close.
func (m *Member) LeaveBrokerListeners() listeners.Early {
	w := m.waits
	w.mu.Lock()
	w.over = true
	g := w.startupServer
	w.mu.Unlock()
	if g == nil {
		return nil
	}
	return g.stop()
}

// serveDoctor runs a temporary server on the listeners of a broker that is still starting. That
// server answers only gregor doctor.
func (m *Member) serveDoctor() *startupServer {
	var ports []*listeners.Bound
	for _, b := range m.o.Listeners.Broker() {
		port := *b
		port.Login = listeners.LoginAt(m.o.Live.Load(), b.Listener)
		m.o.Listeners.Logins.Attach(port.Name, port.Login)
		ports = append(ports, &port)
	}
	d := m.diagnosis()
	d.onlyDoctor = true
	return newStartupServer(ports, m.Hello, nil, newStartupLogins(m.o.Audit, m.o.Logger), d)
}

// awaited returns what a starting node is waiting for: the controllers, the metadata, or newer
// metadata. The result appears in the health problem [health.NodeWaiting].
func awaited(f Facts) string {
	switch {
	case f.Joined == "":
		return forControllers
	case f.Metadata == nil:
		return forMetadata
	}
	return forNewerMetadata
}

// lastingCases lists the startup warnings that remain true while the node runs, each with the kind
// of health problem that reports it. The other warnings concern faults that are repaired during the
// start, or that the storage layer reports.
func lastingCases() map[string]health.Kind {
	return map[string]health.Kind{
		"a metadata log that is not used":                    health.DoubtfulSetting,
		"this voter's own address does not answer":           health.DoubtfulSetting,
		"another cluster knows this address":                 health.DoubtfulSetting,
		"a controller is not the one that the settings name": health.QuorumDegraded,
	}
}

// noteWarnings reports the warnings of the startup checks as health problems, if they describe a
// lasting condition. It clears the problems that no longer apply.
func (m *Member) noteWarnings(table []startCase, warnings []Finding) {
	lasting := lastingCases()
	for _, c := range table {
		kind, lasts := lasting[c.name]
		if !lasts {
			continue
		}
		i := slices.IndexFunc(warnings, func(f Finding) bool { return f.Case == c.name })
		if i < 0 {
			m.o.Problems.Clear(kind, c.name)
			continue
		}
		m.o.Problems.Set(kind, c.name, warnings[i].String())
	}
}

// contact tracks the results of a registered broker's heartbeats.
type contact struct {
	mu       sync.Mutex
	asking   time.Time // when the first heartbeat since the last success began, or zero
	refusal  error     // the error of the last heartbeat, or nil
	unfenced bool      // the broker has been unfenced at least once

	confirmed time.Time // the start time of the last heartbeat that found the broker unfenced
	fenced    bool      // the last value passed to Standing.SetFenced
}

func (c *contact) beginHeartbeat() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asking.IsZero() {
		c.asking = time.Now()
	}
}

func (c *contact) endHeartbeat(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refusal = err
	if err == nil {
		c.asking = time.Time{}
	}
}

func (c *contact) serves() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unfenced
}

func (c *contact) setServing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unfenced = true
}

// reportContact reports a problem while heartbeats are unanswered or refused. A broker that is cut
// off cannot learn that it is fenced, so this is the only symptom that it can report.
func (g *Registration) reportContact(report health.Report) {
	g.contact.mu.Lock()
	since, refusal := g.contact.asking, g.contact.refusal
	g.contact.mu.Unlock()
	if since.IsZero() || g.reportsStall() {
		return
	}
	detail := g.obstacle()
	switch {
	case detail != "":
	case isUnknown(refusal):
		detail = "the controller does not know this broker, and may have older metadata: " + refusal.Error()
	case refusal != nil:
		detail = refusal.Error()
	default:
		detail = "there is no answer"
	}
	report(health.Problem{Kind: health.ControllerUnreachable, Detail: detail, Since: since})
}

// noteFencing sets or clears the problem BrokerFenced according to a heartbeat response. Being
// fenced during the start is not a problem.
func (g *Registration) noteFencing(fenced bool) {
	hung := g.disksNeedFence()
	switch {
	case !fenced || !g.contact.serves() || g.reportsStall():
		g.problems.Clear(health.BrokerFenced, "")
	case hung != nil:
		g.problems.Set(health.BrokerFenced, "", hung.Error())
	case g.lostZooKeeper():
		g.problems.Set(health.BrokerFenced, "", errNoZooKeeper.Error())
	default:
		g.problems.Set(health.BrokerFenced, "", "it has missed heartbeats, or is behind the metadata log")
	}
}

// awaitRecheck pauses between two polls of a controller whose clock or identity was wrong. It
// returns early if this node knows no leader of the metadata log.
func (m *Member) awaitRecheck(ctx context.Context) {
	limit, cancel := context.WithTimeout(ctx, warnInterval)
	defer cancel()
	m.history.awaitNoLeader(limit)
}
