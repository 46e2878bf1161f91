package auto

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/admin/balance/run"
	"gregor/internal/auth/audit"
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
	// Connect returns the way to the brokers, and a function that closes its connections.
	Connect  func() (client run.Client, disconnect func())
	Ready    <-chan struct{} // closed when this broker serves
	Problems *health.Board
	Audit    *audit.Log // nil: off
	Logger   *slog.Logger
}

// Balancer is the automatic mode of one broker.
type Balancer struct {
	o       Options
	origin  time.Time
	ctx     context.Context
	cancel  context.CancelFunc
	working sync.WaitGroup

	mu      sync.Mutex // a leaf
	image   *metadata.Image
	tally   *tally         // nil while the mode is off
	policy  *policy.Policy // likewise
	running bool           // the worker's goroutine

	marked   *metadata.Image // the newest image, while the mode is off and a run has marks in it
	watching bool            // the goroutine of awaitAbandoned
}

// New returns a Balancer, which begins with the first image in which the mode is on.
func New(o Options) *Balancer {
	b := &Balancer{o: o, origin: time.Now()}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// Close ends an action. Its running moves go on, and the next responsible broker removes their throttles.
func (b *Balancer) Close() {
	b.mu.Lock()
	b.cancel() // under the lock, so that Publish starts no worker after it
	b.mu.Unlock()
	b.working.Wait()
}

// Publish implements metadata.Publisher. The settings of the image must be in force.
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

// consult calls use with the policy and the image that it knows, unless the mode is off. use must not block.
func (b *Balancer) consult(use func(*policy.Policy, *metadata.Image)) {
	controller := b.o.Controller()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.policy != nil {
		b.policy.Follow(b.nowMs(), controller)
		use(b.policy, b.image)
	}
}

// goesOn reports whether the mode is still on. If it is not, the worker must end.
func (b *Balancer) goesOn() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running = b.policy != nil
	return b.running
}

// worker has what only the goroutine of a Balancer uses.
type worker struct {
	*Balancer
	client run.Client

	survey   policy.Survey
	surveyed time.Time
	checked  map[int32]int64 // by broker: the epoch in which it has shown that it knows the mode

	leftovers []string // of the last survey
	cleanedUp []string // the same, if a run has already done all it can about them

	lastWait    string
	lastFailure map[policy.Action]string
	blocked     map[string]string // what is on the board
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
	for b.goesOn() {
		w.step()
		select {
		case <-time.After(tick(w.settings())):
		case <-b.ctx.Done():
			return
		}
	}
	b.o.Logger.Info("automatic balancing is off")
}

func (w *worker) settings() policy.Settings { return policySettings(w.o.Live.Load()) }

// step makes one decision, and carries it out.
func (w *worker) step() {
	var image *metadata.Image
	responsible := int32(-1)
	w.consult(func(p *policy.Policy, current *metadata.Image) {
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
	// An action needs a fresh survey: a broker that does not answer may be the second that is down.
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
		w.storeReplacements() // now, because the replaced broker may be back and responsible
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
	w.consult(func(p *policy.Policy, _ *metadata.Image) { d = p.Decide(w.nowMs(), settings, w.survey) })
	return d
}

// setBlocked makes these the problems of the mode.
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
