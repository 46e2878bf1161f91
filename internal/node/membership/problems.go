package membership

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/network/listeners"
)

// What a node can wait for. Each is the subject of [health.NodeWaiting].
const (
	forControllers   = "controllers"    // to tell or agree on the cluster
	forZooKeeper     = "zookeeper"      // to answer
	forMetadata      = "metadata"       // that is current
	forNewerMetadata = "newer_metadata" // the controllers have older metadata than this node has seen
	forRegistration  = "registration"   // with the active controller
	forUnfencing     = "unfencing"
)

// doctorAfter is how long a broker waits before its listeners answer gregor doctor. In an ordinary start they never do, and the
// connections of early clients stay in the backlog until the broker serves them.
const doctorAfter = 5 * time.Second

// waiting is what the start of a node is waiting for. A nil *waiting notes nothing.
type waiting struct {
	problems *health.Board
	greet    func() *greeter // begins to answer on the broker's listeners

	mu      sync.Mutex
	subject string // "": nothing
	timer   *time.Timer
	greeter *greeter
	over    bool // the broker's own server has the listeners, or the node stops
}

// begin notes what the node waits for now.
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

// end notes that the node has what it has waited for.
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
	if w.greeter == nil && !w.over {
		w.greeter = w.greet()
	}
}

// leaveListeners returns when nothing accepts connections on the broker's listeners any more.
func (w *waiting) leaveListeners() listeners.Early {
	w.mu.Lock()
	w.over = true
	g := w.greeter
	w.mu.Unlock()
	if g == nil {
		return nil
	}
	return g.stop()
}

// LeaveBrokerListeners must be called before the broker's own server accepts connections. It returns those of the clients that have
// waited for that server. The caller must have them served, or close them.
func (m *Member) LeaveBrokerListeners() listeners.Early { return m.waits.leaveListeners() }

// greetDoctor answers gregor doctor, and nobody else, on the listeners of a broker that waits.
func (m *Member) greetDoctor() *greeter {
	var ports []*listeners.Bound
	for _, b := range m.o.Listeners.Broker() {
		port := *b
		port.Login = listeners.LoginAt(m.o.Live.Load(), b.Listener)
		m.o.Listeners.Logins.Attach(port.Name, port.Login)
		ports = append(ports, &port)
	}
	d := m.diagnosis()
	d.onlyDoctor = true
	return greet(ports, m.Hello, nil, newGreeterLogins(m.o.Audit, m.o.Logger), d)
}

// awaited says what a start that has these facts waits for.
func awaited(f Facts) string {
	switch {
	case f.Joined == "":
		return forControllers
	case f.Metadata == nil:
		return forMetadata
	}
	return forNewerMetadata
}

// lastingCases are the cases whose warnings describe a state. The others tell of something that the start repairs, or that the storage
// reports.
func lastingCases() map[string]health.Kind {
	return map[string]health.Kind{
		"a metadata log that is not used":                    health.DoubtfulSetting,
		"this voter's own address does not answer":           health.DoubtfulSetting,
		"another cluster knows this address":                 health.DoubtfulSetting,
		"a controller is not the one that the settings name": health.QuorumDegraded,
	}
}

// noteWarnings keeps those warnings of a decision as problems that last.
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

// contact is how a registered broker gets on with the active controller.
type contact struct {
	mu       sync.Mutex
	asking   time.Time // since when no heartbeat was accepted; zero after one that was
	refusal  error     // the last of that time, or nil
	unfenced bool      // the broker has been unfenced once

	confirmed time.Time // when the last heartbeat began that found the broker in service
	fenced    bool      // see Standing.SetFenced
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

// reportContact reports heartbeats that are not answered, or refused. A broker that is cut off never learns that it is fenced, so this
// is all that it can tell.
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

// noteFencing takes the controller's word on whether a broker that has started is fenced.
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

// awaitRecheck waits until a fault is looked at again. It returns early if this node loses its leader.
func (m *Member) awaitRecheck(ctx context.Context) {
	limit, cancel := context.WithTimeout(ctx, helloRepeat)
	defer cancel()
	m.history.awaitNoLeader(limit)
}
