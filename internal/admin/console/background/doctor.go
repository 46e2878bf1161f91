package background

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/doctor"
	"gregor/internal/auth/tls"
)

const (
	// maxCheckups limits concurrent runs of gregor doctor's checks, across all console sessions.
	maxCheckups   = 2
	checkInterval = 10 * time.Second
	checkTimeout  = 5 * time.Second
	// The doctor's checks run at regular intervals, and start over early when the cluster's health
	// changes. restartsInPause is the maximum number of early starts in one interval.
	restartsInPause = 20
	// keptReports is the number of reports kept per session, so that links to findings still work
	// after the next checkup.
	keptReports = 4
)

// Doctor runs the checks of gregor doctor for the sessions of a console.
type Doctor struct {
	ctx     context.Context
	options doctor.Options
	slots   chan struct{}
	running sync.WaitGroup
}

// NewDoctor returns a Doctor that bootstraps from the broker at addr. Its checks stop when ctx
// ends. The TLS settings that trust() returns must not include a client certificate.
func NewDoctor(ctx context.Context, addr string, trust func() (*tls.Client, error)) *Doctor {
	options := doctor.Options{
		Seeds:    []string{addr},
		TLS:      trust,
		Explain:  explain,
		Interval: checkInterval,
		Timeout:  checkTimeout,
		Progress: io.Discard,
	}
	return &Doctor{ctx: ctx, options: options, slots: make(chan struct{}, maxCheckups)}
}

// Wait blocks until all running checkups have ended.
func (d *Doctor) Wait() { d.running.Wait() }

func explain(err error) string {
	if e, ok := errors.AsType[*kerr.Error](err); ok && strings.HasSuffix(e.Message, "AUTHORIZATION_FAILED") {
		return "you lack a permission (" + e.Message + ")"
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Err.Error() // Omit the address, which the finding already names.
	}
	return strings.TrimSuffix(err.Error(), ".")
}

// Checkup is the result of one run of the doctor's checks.
type Checkup struct {
	doctor.Report
	At time.Time
	// Partial is true for an early report, which lacks the checks that compare two points in time.
	Partial bool
	Err     error
}

// Checkups holds the recent checkups of one session. The zero value is ready for use.
type Checkups struct {
	mu       sync.Mutex
	kept     []Checkup          // kept is ordered newest first.
	stop     context.CancelFunc // stop cancels the running checkup, or is nil.
	began    time.Time
	symptoms symptoms // symptoms summarizes the cluster's health when the last checkup began.
}

// symptoms is a cheap summary of the cluster's health. A change in the symptoms makes earlier
// findings stale.
type symptoms struct{ up, offline, underReplicated int }

func symptomsOf(s *cluster.State) symptoms {
	found := symptoms{up: len(s.Up())}
	for _, t := range s.Topics {
		found.offline += t.Offline
		found.underReplicated += t.UnderReplicated
	}
	return found
}

// Recent returns a session's latest results of the doctor's checks, newest first, without blocking.
// It starts a new run if one is due, unless maxCheckups runs are in progress.
func (d *Doctor) Recent(own *Checkups, kafka *cluster.Client, s *cluster.State) []Checkup {
	own.mu.Lock()
	defer own.mu.Unlock()
	now := symptomsOf(s)
	pause := time.Minute + time.Duration(s.Partitions)*10*time.Millisecond
	stale := len(own.kept) == 0 || now != own.symptoms || time.Since(own.kept[0].At) > 2*pause
	if own.stop != nil && now != own.symptoms && time.Since(own.began) > pause/restartsInPause {
		// The cluster's health has changed, so cancel the running checks. A later call of Recent
		// starts them again.
		own.stop()
	}
	if own.stop != nil || !stale && time.Since(own.kept[0].At) < pause {
		return own.kept
	}
	select {
	case d.slots <- struct{}{}:
		ctx, stop := context.WithCancel(d.ctx)
		own.stop = stop
		own.began = time.Now()
		own.symptoms = now
		d.running.Go(func() { d.check(ctx, own, kafka, stale) })
	default:
	}
	return own.kept
}

// check runs the doctor's checks once. It opens its own connections to the cluster, so it can
// continue after the user's session has ended.
//
// It shows partial results only if the previous results are stale. If it always showed them,
// findings would disappear from the page and come back during every run.
func (d *Doctor) check(ctx context.Context, own *Checkups, kafka *cluster.Client, stale bool) {
	defer func() { <-d.slots }()
	options := d.options
	options.Connect = kafka.Probe
	if stale {
		options.Early = func(r doctor.Report) { own.add(Checkup{Report: r, Partial: true}) }
	}
	report, err := doctor.Run(ctx, options)
	if ctx.Err() == nil {
		own.add(Checkup{Report: report, Err: err})
	}
	own.end(ctx.Err() != nil)
}

func (own *Checkups) add(c Checkup) {
	own.mu.Lock()
	defer own.mu.Unlock()
	c.At = time.Now()
	own.kept = append([]Checkup{c}, own.kept[:min(len(own.kept), keptReports-1)]...)
}

func (own *Checkups) end(stopped bool) {
	own.mu.Lock()
	defer own.mu.Unlock()
	own.stop()
	own.stop = nil
	if stopped {
		// The checks were canceled, so they must run again. They start whenever the cluster's
		// health differs from own.symptoms, so store a value that never matches.
		own.symptoms = symptoms{up: -1}
	}
}
