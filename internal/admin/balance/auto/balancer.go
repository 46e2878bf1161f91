package auto

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/run"
	"gregor/internal/auth/audit"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// Options are the arguments of New.
type Options struct {
	NodeID int32
	Live   *config.Live
	// Controller returns the active controller, as far as this node knows.
	Controller func() policy.Controller
	// Connect returns a client for the brokers, and a function that closes the client's
	// connections.
	Connect  func() (client run.Client, disconnect func())
	Ready    <-chan struct{} // Ready is closed once this broker serves requests.
	Problems *health.Board
	Audit    *audit.Log // Audit is nil if auditing is off.
	Logger   *slog.Logger
}

// Balancer runs automatic balancing on one broker.
type Balancer struct {
	o       Options
	origin  time.Time
	ctx     context.Context
	cancel  context.CancelFunc
	working sync.WaitGroup

	// mu guards the fields below. No other lock is acquired while mu is held.
	mu      sync.Mutex
	image   *metadata.Image
	tally   *tally         // tally is nil while automatic balancing is off.
	policy  *policy.Policy // policy is nil while automatic balancing is off.
	running bool           // running is set while the work goroutine runs.

	// marked is the newest metadata image, kept for cleaning up after an interrupted balancing run.
	// It is nil if no run has left its state in the dynamic settings, or if automatic balancing is
	// on.
	marked   *metadata.Image
	watching bool // watching is set while the awaitAbandoned goroutine runs.
}

// New returns a Balancer. The Balancer starts working when Publish finds automatic balancing
// enabled.
func New(o Options) *Balancer {
	b := &Balancer{o: o, origin: time.Now()}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// Close stops the current action and waits for the Balancer's goroutines. Reassignments in progress
// continue, and the broker that takes over automatic balancing removes their throttles.
func (b *Balancer) Close() {
	b.mu.Lock()
	// Cancel under the lock, so that Publish cannot start a goroutine after Wait has begun.
	b.cancel()
	b.mu.Unlock()
	b.working.Wait()
}

// Publish implements metadata.Publisher. The dynamic settings in image must already have been
// applied to Options.Live.
func (b *Balancer) Publish(delta *metadata.Delta, image *metadata.Image) {
	enabled := isEnabled(b.o.Live.Load())
	b.mu.Lock()
	defer b.mu.Unlock()
	if !enabled || b.ctx.Err() != nil {
		b.image = nil
		b.tally = nil
		b.policy = nil
		b.watchMarks(image)
		return
	}
	b.marked = nil
	b.image = image
	begins := b.policy == nil
	if begins {
		b.tally = newTally(image)
		b.policy = policy.New(b.o.NodeID, b.nowMs())
	} else {
		b.tally.apply(delta)
	}
	if begins || b.tally.changed || changesBrokers(delta) {
		b.policy.Observe(b.nowMs(), b.tally.observe(image))
	}
	if !b.running {
		b.running = true
		b.working.Go(b.work)
	}
}

func (b *Balancer) nowMs() int64 { return time.Since(b.origin).Milliseconds() }

// withPolicy calls use with the policy and the current image, unless automatic balancing is off.
// use runs under b.mu and must not block.
func (b *Balancer) withPolicy(use func(*policy.Policy, *metadata.Image)) {
	controller := b.o.Controller()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.policy != nil {
		b.policy.Follow(b.nowMs(), controller)
		use(b.policy, b.image)
	}
}

// keepRunning reports whether automatic balancing is still on. If it returns false, the worker must
// exit.
func (b *Balancer) keepRunning() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running = b.policy != nil
	return b.running
}

// worker holds the state that is private to the Balancer's work goroutine.
type worker struct {
	*Balancer
	client run.Client

	survey   policy.Survey
	surveyed time.Time
	// checked contains the brokers that are known to support automatic balancing. The value is the
	// broker epoch at the time of the check.
	checked map[int32]int64

	// leftovers lists the dynamic settings that earlier balancing runs have left behind, followed
	// by the ids of the running brokers. It is updated at each check of the cluster.
	leftovers []string
	// cleanedUp is the value of worker.leftovers at the last successful cleanup. The cleanup runs
	// again only if that value changes.
	cleanedUp []string

	lastWait    string
	lastFailure map[policy.Action]string
	// blocked contains the problems currently reported to Options.Problems, by subject.
	blocked map[string]string
}

func (b *Balancer) work() {
	select {
	case <-b.o.Ready:
	case <-b.ctx.Done():
		return
	}
	client, disconnect := b.o.Connect()
	defer disconnect()
	w := &worker{Balancer: b, client: client, checked: map[int32]int64{}, lastFailure: map[policy.Action]string{}}
	defer w.setBlocked(nil)
	b.o.Logger.Info("automatic balancing is on; the active controller, or a broker on its behalf, logs the decisions")
	for b.keepRunning() {
		w.step()
		if !clock.Sleep(b.ctx, tick(w.settings())) {
			return
		}
	}
	b.o.Logger.Info("automatic balancing is off")
}

func (w *worker) settings() policy.Settings { return policySettings(w.o.Live.Load()) }

// step decides whether the cluster needs a balancing action now, and if so carries it out.
func (w *worker) step() {
	var image *metadata.Image
	responsible := int32(-1)
	w.withPolicy(func(p *policy.Policy, current *metadata.Image) {
		image = current
		responsible = p.Responsible()
	})
	isDue := time.Since(w.surveyed).Milliseconds() >= w.settings().IntervalMs
	if responsible != w.o.NodeID {
		w.lastWait = ""
		w.survey = policy.Survey{}
		if isDue {
			w.checkResponsible(responsible)
		}
		return
	}
	// Survey the brokers again before every action: a broker that no longer responds may be down
	// although the metadata does not show it yet.
	if isDue || w.decide().Action != policy.None {
		w.takeSurvey(image)
		if w.survey.Obstacle == "" {
			w.storeStates()
			w.storeReplacements()
		}
	}
	d := w.decide()
	w.setBlocked(d.Blocked)
	if d.Action != policy.None {
		w.act(d)
		// Save the count of replicas that were moved off each dead broker, which the action may
		// have changed. This cannot wait: a broker that comes back may take over automatic
		// balancing, and this broker could then no longer save the counts.
		w.storeReplacements()
		w.surveyed = time.Time{}
		return
	}
	if d.Reason != w.lastWait && d.Reason != "" {
		w.o.Logger.Info("automatic balancing waits", "reason", d.Reason)
	}
	w.lastWait = d.Reason
}

func (w *worker) decide() (d policy.Decision) {
	settings := w.settings()
	w.withPolicy(func(p *policy.Policy, _ *metadata.Image) { d = p.Decide(w.nowMs(), settings, w.survey) })
	return d
}

// setBlocked replaces the problems that automatic balancing reports on the health board.
func (w *worker) setBlocked(blocked map[string]string) {
	for subject := range w.blocked {
		if blocked[subject] == "" {
			w.o.Problems.Clear(health.AutomaticBalancingBlocked, subject)
		}
	}
	for subject, detail := range blocked {
		w.o.Problems.Set(health.AutomaticBalancingBlocked, subject, detail)
	}
	w.blocked = blocked
}
