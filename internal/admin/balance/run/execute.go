package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/request"
)

// shortestPause is the time between two looks right after something has happened. It doubles up to Options.Interval.
const shortestPause = 20 * time.Millisecond

// runner is one call of Execute or Cancel. Only its caller's goroutine uses it.
type runner struct {
	client  Client
	o       Options
	marker  *marker
	limiter *limiter
	planner *planner
	result  Result

	queue       []*move          // not requested yet, in the order of the plan
	running     []*move          // requested, or adopted
	ended       []*move          // their throttle entries may still be in the lists
	unthrottled []*move          // whose entries have been removed
	awaited     []*move          // other people's, on which the goal depends
	marked      map[string]*move // by the names of their marks

	up        map[int32]bool
	downSince map[int32]time.Time // of the brokers that were up when the plan was made
	pace      pace
	waiting   string
	said      map[string]bool
	// stop is the error with which the run ends when its running moves have. No move starts once it is set.
	stop error
	// unfinished is the error with which it ends after the rest of its plan.
	unfinished   error
	movesAtStall int // that were complete when it last gave up stalled moves; -1 before
}

func newRunner(client Client, goal plan.Goal, o Options, role role) *runner {
	r := &runner{
		client:       client,
		movesAtStall: -1,
		o:            o.withDefaults(),
		marker:       newMarker(client, role),
		planner:      newPlanner(goal),
		marked:       map[string]*move{},
		downSince:    map[int32]time.Time{},
		said:         map[string]bool{},
	}
	r.limiter = newLimiter(r.marker, r.o, r.sayOnce)
	return r
}

// Execute carries a goal out, and returns when that is done. It also finishes the moves that an earlier run has left, and removes
// their throttles; with the zero Goal that is all it does.
//
// If ctx ends it returns soon, and the running moves go on, throttled. After other errors it takes them back, and leaves no throttle.
func Execute(ctx context.Context, client Client, goal plan.Goal, o Options) (Result, error) {
	role := ordinary
	if o.Yield {
		role = yielding
	}
	r := newRunner(client, goal, o, role)
	err := r.execute(ctx)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return r.result, err
}

func (r *runner) execute(ctx context.Context) error {
	found, err := r.marker.read(ctx)
	if isDenied(err) && r.o.Throttle == 0 {
		r.doWithoutMarks(err)
		found = &marks{}
	} else if err != nil {
		return err
	}

	// What another run is doing would spoil a plan. Otherwise the plan comes first, so that a refusal changes nothing.
	claimed := !found.isEmpty()
	if claimed {
		err = r.claim(ctx, found)
		if err != nil {
			return err
		}
	}
	err = r.makeFirstPlan(ctx)
	if err != nil {
		if claimed {
			r.leave(ctx)
		}
		return err
	}
	if !claimed {
		if !r.hasWork() {
			return nil
		}
		err = r.claim(ctx, found)
		if err != nil {
			return err
		}
	}
	return r.end(ctx, r.work(ctx))
}

// claim makes this the only run.
func (r *runner) claim(ctx context.Context, found *marks) error {
	if r.marker.off {
		return nil
	}
	if len(found.claims) > 0 && r.marker.claim.role != cancelling {
		r.say("Another run has claimed the cluster. This one goes on if that has ended.")
	}
	displaced, err := r.marker.acquire(ctx, found)
	isRefused := err != nil && !request.IsTransient(err) && !errors.Is(err, ErrBusy) && ctx.Err() == nil
	if isRefused && r.o.Throttle == 0 && found.isEmpty() {
		r.doWithoutMarks(err)
		return nil
	}
	if err == nil && displaced && r.marker.claim.role != cancelling {
		err = sleep(ctx, r.o.Interval) // the other run may be starting moves, which the plan should know
	}
	if err != nil {
		r.release(ctx)
	}
	return err
}

func (r *runner) doWithoutMarks(cause error) {
	r.marker.off = true
	r.say("The moves cannot be marked in the cluster, so another command cannot cancel them. The cause: %v", cause)
}

// work takes steps until the goal is reached.
func (r *runner) work(ctx context.Context) error {
	lastSuccess := time.Now()
	pause := shortestPause
	for {
		completed := r.result.Moves
		queued := len(r.queue)
		done, err := r.step(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && done:
			r.report()
			return cmp.Or(r.stop, r.unfinished)
		case err == nil:
			lastSuccess = time.Now()
		case !request.IsTransient(err):
			return err
		case time.Since(lastSuccess) > r.o.Patience:
			return fmt.Errorf("the cluster has not answered for %v: %w", r.o.Patience, err)
		default:
			r.waiting = fmt.Sprintf("the cluster to answer (%v)", err)
		}
		r.report()

		pause *= 2
		if r.result.Moves != completed || len(r.queue) != queued {
			pause = shortestPause
		}
		// A later run takes this one for crashed unless it looks often enough.
		pause = min(pause, r.o.Interval, claimPatience/3)
		err = sleep(ctx, pause)
		if err != nil {
			return err
		}
	}
}

// step looks at the running moves, and starts more. It can be repeated after an error at any point.
func (r *runner) step(ctx context.Context) (done bool, err error) {
	found, err := r.marker.hold(ctx)
	if err != nil {
		return false, err
	}
	r.adopt(found)
	r.waiting = ""
	err = r.follow(ctx)
	if err != nil {
		return false, err
	}
	if len(r.queue)+len(r.running)+len(r.awaited) == 0 {
		return r.conclude(ctx)
	}
	return false, r.start(ctx)
}

// report tells the caller how far the run has come.
func (r *runner) report() {
	if r.o.Progress == nil {
		return
	}
	p := Progress{
		Moves:     r.result.Moves + len(r.queue),
		MovesDone: r.result.Moves,
		Bytes:     r.result.Bytes,
		BytesDone: r.result.Bytes,
		Throttle:  r.limiter.throttle,
		Waiting:   r.waiting,
	}
	for _, m := range r.queue {
		p.Bytes += m.total
	}
	for _, m := range r.running {
		if m.adopted && !m.confirmed {
			continue
		}
		public := m.public(true)
		p.Moves++
		p.Bytes += public.Bytes
		p.BytesDone += public.Copied
		p.Running = append(p.Running, public)
	}
	for _, m := range r.awaited {
		p.Running = append(p.Running, m.public(false))
	}
	p.Rate, _ = r.pace.rates()
	p.Left = r.pace.timeLeft(p.Bytes - p.BytesDone)
	if p.BytesDone == p.Bytes && len(r.queue) > 0 {
		p.Left = r.pace.timeForMoves(p.Moves - p.MovesDone)
	}
	r.o.Progress(p)
}

func (r *runner) say(format string, args ...any) {
	if r.o.Say != nil {
		r.o.Say(fmt.Sprintf(format, args...))
	}
}

func (r *runner) sayOnce(format string, args ...any) {
	sentence := fmt.Sprintf(format, args...)
	if !r.said[sentence] {
		r.said[sentence] = true
		r.say("%s", sentence)
	}
}

// note keeps a sentence about what stays as it is for the result.
func (r *runner) note(format string, args ...any) {
	sentence := fmt.Sprintf(format, args...)
	if !r.said[sentence] {
		r.said[sentence] = true
		r.result.Notes = append(r.result.Notes, sentence)
	}
}
