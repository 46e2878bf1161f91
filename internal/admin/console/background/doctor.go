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
	maxCheckups     = 2 // that run at one time
	checkInterval   = 10 * time.Second
	checkTimeout    = 5 * time.Second
	restartsInPause = 20 // at most, while the symptoms keep changing
	keptReports     = 4  // so that the links of a page still work after the next checks
)

// Doctor runs the checks of gregor doctor for the sessions of a console.
type Doctor struct {
	ctx     context.Context
	options doctor.Options
	slots   chan struct{}
	running sync.WaitGroup
}

// NewDoctor returns a doctor that begins at a broker's address. Its checks end with ctx. trust must have no certificate of its own.
func NewDoctor(ctx context.Context, addr string, trust func() (*tls.Client, error)) *Doctor {
	options := doctor.Options{Seeds: []string{addr}, TLS: trust, Explain: explain, Interval: checkInterval, Timeout: checkTimeout, Progress: io.Discard}
	return &Doctor{ctx: ctx, options: options, slots: make(chan struct{}, maxCheckups)}
}

// Wait returns when no check runs.
func (d *Doctor) Wait() { d.running.Wait() }

func explain(err error) string {
	if e, ok := errors.AsType[*kerr.Error](err); ok && strings.HasSuffix(e.Message, "AUTHORIZATION_FAILED") {
		return "you lack a permission (" + e.Message + ")"
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Err.Error() // the findings have the address
	}
	return strings.TrimSuffix(err.Error(), ".")
}

// Checkup is one outcome of the checks.
type Checkup struct {
	doctor.Report
	At      time.Time
	Partial bool // the checks that compare two samples have not ended
	Err     error
}

// Checkups are those of one user. The zero value is ready for use.
type Checkups struct {
	mu       sync.Mutex
	kept     []Checkup          // the newest first
	stop     context.CancelFunc // nil unless one is running
	began    time.Time
	symptoms symptoms // when the last one began
}

// symptoms are what every page knows of the cluster's health. When they change, findings are stale.
type symptoms struct{ up, offline, underReplicated int }

func symptomsOf(s *cluster.State) symptoms {
	found := symptoms{up: len(s.Up())}
	for _, t := range s.Topics {
		found.offline += t.Offline
		found.underReplicated += t.UnderReplicated
	}
	return found
}

// Recent returns a user's last checkups, the newest first, and never waits. It begins the next one if that is due and a slot is free.
func (d *Doctor) Recent(own *Checkups, kafka *cluster.Client, s *cluster.State) []Checkup {
	own.mu.Lock()
	defer own.mu.Unlock()
	now := symptomsOf(s)
	pause := time.Minute + time.Duration(s.Partitions)*10*time.Millisecond
	stale := len(own.kept) == 0 || now != own.symptoms || time.Since(own.kept[0].At) > 2*pause
	if own.stop != nil && now != own.symptoms && time.Since(own.began) > pause/restartsInPause {
		own.stop() // the next call begins anew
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

// check has connections of its own, so the session may end meanwhile. Partial findings replace only stale ones, or some would come and go.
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
		own.symptoms = symptoms{up: -1} // the next is due even if the symptoms have changed back
	}
}
