package background

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"gregor/internal/admin/balance/run"
)

// keptMessages is the number of recent messages kept for a run.
const keptMessages = 50

// ErrBusy is returned by Start if another job is still running.
var ErrBusy = errors.New("this console is running a balancing or a decommission; wait for it to finish, or cancel it")

// Job describes a balancing or decommission to run in the background.
type Job struct {
	Title string // such as "Decommission of node 4"
	User  string // User started the job. It is empty in a console without login.

	// Execute runs the job, and returns messages about the result. The Runner sets the callbacks in
	// the options to collect progress.
	Execute func(context.Context, run.Options) ([]string, error)
	// Cancel cancels the changes that Execute has begun, with the permissions of the given client.
	Cancel func(context.Context, run.Client) error
}

// Status is the state of the last run.
type Status struct {
	Job
	Began     time.Time
	Running   bool
	Cancelled bool
	Progress  run.Progress
	Messages  []string // Messages is ordered oldest first.
	Err       error    // Err is set if the run failed.
}

// Runner executes at most one job at a time, which bounds the broker's memory and CPU time spent on
// plans. It is safe for concurrent use.
type Runner struct {
	ctx    context.Context // Cancelling ctx stops all runs.
	logger *slog.Logger

	mu     sync.Mutex
	status *Status // nil before the first run
	stop   context.CancelFunc
	ended  chan struct{} // closed when the last run has ended
}

// New returns a runner whose runs end with ctx.
func New(ctx context.Context, logger *slog.Logger) *Runner {
	return &Runner{ctx: ctx, logger: logger}
}

// Status returns the state of the last run, and false if there was none.
func (r *Runner) Status() (Status, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status == nil {
		return Status{}, false
	}
	status := *r.status
	status.Messages = slices.Clone(status.Messages)
	return status, true
}

// Start begins a job, or returns ErrBusy.
func (r *Runner) Start(job Job, options run.Options) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status != nil && r.status.Running {
		return ErrBusy
	}
	ctx, stop := context.WithCancel(r.ctx)
	ended := make(chan struct{})
	r.status = &Status{Job: job, Began: time.Now(), Running: true, Progress: run.Progress{Left: -1}}
	r.stop = stop
	r.ended = ended
	options.Say = r.say
	options.Progress = r.setProgress
	go func() {
		defer close(ended)
		defer stop()
		conclusions, err := execute(ctx, job, options)
		for _, sentence := range conclusions {
			r.say(sentence)
		}
		r.finish(err)
	}()
	return nil
}

// execute runs a job and converts a panic into an error, as net/http does for handlers. A user's
// request must never crash the broker.
func execute(ctx context.Context, job Job, options run.Options) (conclusions []string, err error) {
	defer func() {
		p := recover()
		if p != nil {
			err = fmt.Errorf("internal error: %v\n%s", p, debug.Stack())
		}
	}()
	return job.Execute(ctx, options)
}

func (r *Runner) say(sentence string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	messages := append(r.status.Messages, sentence)
	r.status.Messages = messages[max(0, len(messages)-keptMessages):]
}

func (r *Runner) setProgress(p run.Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status.Progress = p
}

func (r *Runner) finish(err error) {
	r.mu.Lock()
	status := r.status
	status.Running = false
	result := "done"
	switch {
	case err == nil:
	case r.ctx.Err() != nil:
		result = "interrupted by the stop of this broker; start it again elsewhere, or cancel it, to remove its throttles"
	case errors.Is(err, context.Canceled) || errors.Is(err, run.ErrCancelled):
		status.Cancelled = true
		result = "cancelled"
	default:
		status.Err = err
		result = "failed: " + err.Error()
	}
	r.mu.Unlock()
	r.logger.Info("console run ended", "run", status.Title, "user", status.User, "result", result)
}

// Stop interrupts the current run, if any, and waits for it to end. Reassignments in progress
// continue.
func (r *Runner) Stop() {
	r.mu.Lock()
	stop := r.stop
	ended := r.ended
	r.mu.Unlock()
	if stop != nil {
		stop()
		<-ended
	}
}
