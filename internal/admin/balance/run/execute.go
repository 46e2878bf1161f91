package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/backoff"
	"gregor/internal/protocol/request"
)

// shortestPause is the polling interval right after a move starts or completes. The interval then
// doubles up to Options.Interval.
const shortestPause = 20 * time.Millisecond

// runner holds the state of one call of Execute or Cancel. Only the calling goroutine uses it.
type runner struct {
	client  Client
	o       Options
	marker  *marker
	limiter *limiter
	planner *planner
	result  Result

	queue       []*move // queue holds the moves not yet started, in plan order.
	running     []*move // running holds the moves in progress, including those of earlier runs.
	ended       []*move // ended holds finished moves that may still have throttle entries.
	unthrottled []*move // unthrottled holds finished moves whose throttle entries were removed.
	awaited     []*move // awaited holds other tools' moves that the goal depends on.
	// marked holds the moves that are recorded in the cluster-wide dynamic configuration. It is
	// keyed by the name of the config entry.
	marked map[string]*move

	up        map[int32]bool
	downSince map[int32]time.Time // downSince tracks brokers that went down after the last plan.
	meter     rateMeter
	waiting   string
	said      map[string]bool
	// stop, once set, prevents new moves. The run returns this error after its running moves have
	// ended.
	stop error
	// unfinished says why a part of the plan has failed. The run executes the rest of the plan, and
	// then returns this error.
	unfinished error
	// movesAtStall detects a rebalancing that makes no progress. Each time stalled reassignments
	// are cancelled, it is set to the number of completed reassignments. If none has completed by
	// the next stall, the rebalancing gives up. The initial value is -1.
	movesAtStall int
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

// Execute moves replicas until goal is reached. It also finishes the moves left by an earlier run,
// and removes their throttles. With the zero Goal it does only that cleanup.
//
// If Execute fails, the fate of the running moves depends on the cause:
//   - If ctx ends, Execute returns promptly, and the moves continue with their throttle.
//   - With ErrBusy, another run is active, and takes over the moves.
//   - With any other error, Execute cancels the moves and removes the throttle.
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

	// Normally the plan is made before the cluster-wide balancing lock is taken, so that an
	// impossible goal changes nothing. But if another balancing run has left state in the cluster,
	// take the lock first. That run's reassignments would otherwise invalidate the plan.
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
			r.detach(ctx)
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

// claim takes the lock that lets only one balancing run move replicas at a time. The lock is stored
// in the cluster-wide configuration. If that cannot be written, a run without a replication
// throttle may continue without the lock.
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
		// This run has taken the lock from another run, which may still be starting reassignments.
		// Wait a moment, so that the new plan takes them into account.
		err = sleep(ctx, r.o.Interval)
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

// work polls the running reassignments and starts new ones, until the goal is reached.
func (r *runner) work(ctx context.Context) error {
	lastSuccess := time.Now()
	idlePolls := 0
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
		case time.Since(lastSuccess) > r.o.WaitTimeout:
			return fmt.Errorf("the cluster has not answered for %v: %w", r.o.WaitTimeout, err)
		default:
			r.waiting = fmt.Sprintf("the cluster to answer (%v)", err)
		}
		r.report()

		idlePolls++
		if r.result.Moves != completed || len(r.queue) != queued {
			idlePolls = 0
		}
		// Poll often enough to keep the balancing lock. Each poll rejects other runs' requests for
		// the lock. A run whose request is not rejected within claimTimeout assumes that the holder
		// has crashed, and takes over.
		longest := min(r.o.Interval, claimTimeout/3)
		err = sleep(ctx, backoff.Doubled(shortestPause, longest, idlePolls))
		if err != nil {
			return err
		}
	}
}

// step checks the progress of the running reassignments, and starts new ones. It is safe to call
// again after any error.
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

// report passes the current progress to Options.Progress.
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
	p.Rate, _ = r.meter.rates()
	p.Left = r.meter.timeLeft(p.Bytes - p.BytesDone)
	if p.BytesDone == p.Bytes && len(r.queue) > 0 {
		p.Left = r.meter.timeForMoves(p.Moves - p.MovesDone)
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

// note adds a sentence to Result.Notes, unless the sentence was already reported.
func (r *runner) note(format string, args ...any) {
	sentence := fmt.Sprintf(format, args...)
	if !r.said[sentence] {
		r.said[sentence] = true
		r.result.Notes = append(r.result.Notes, sentence)
	}
}
