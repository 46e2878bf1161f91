package run

import (
	"errors"
	"time"

	"gregor/internal/admin/balance/plan"
)

// These are the default values of Options.
const (
	DefaultThrottle    = 50 << 20 // bytes per second
	DefaultParallel    = 10
	DefaultInterval    = time.Second
	DefaultWaitTimeout = 2 * time.Minute
)

// MaxParallel is the most partitions that are copied at a time. With more, the throttle lists of
// one topic could outgrow the 32,767 bytes that the value of a setting may have.
const MaxParallel = 500

// Options configures a run. Execute calls the callbacks from a single goroutine. Any callback may
// be nil.
type Options struct {
	// Throttle is the bytes per second that each broker may send, and receive, for the moves. 0
	// means no limit.
	Throttle int64
	// RaiseThrottle lets the run raise Throttle while producers write faster than that. Set it if
	// the user has not chosen a throttle.
	RaiseThrottle bool
	// Parallel is the number of partitions copied at a time. 0 means DefaultParallel. The value is
	// capped at MaxParallel.
	Parallel int
	// Interval is the longest time between two polls of the running moves. 0 means DefaultInterval.
	Interval time.Duration
	// WaitTimeout is how long the run waits for a broker that is down, or for a blocked move. It
	// does not limit the run as a whole. 0 means DefaultWaitTimeout.
	WaitTimeout time.Duration
	// StallTimeout is how long the run waits for copies that make no progress. 0 means WaitTimeout.
	StallTimeout time.Duration
	// Yield gives this run a low priority. Another run that does not set Yield may take over
	// immediately, and this run then ends with ErrBusy.
	Yield bool

	// Planned is called with the first plan before any move starts, and with each later plan that
	// has new moves.
	Planned func(*plan.Cluster, *plan.Plan)
	// Progress is called after each poll.
	Progress func(Progress)
	// Say receives messages for the operator.
	Say func(string)
	// Allow is called before new moves start. Its argument shows which brokers are down now, and
	// the topics as of the last plan. If Allow returns an error, no further moves start, and
	// Execute returns the error once the running moves have ended.
	Allow func(*plan.Cluster) error
}

// Defaults returns the options for a user who has chosen nothing.
func Defaults() Options {
	return Options{
		Throttle:      DefaultThrottle,
		RaiseThrottle: true,
		Parallel:      DefaultParallel,
		Interval:      DefaultInterval,
		WaitTimeout:   DefaultWaitTimeout,
	}
}

func (o Options) withDefaults() Options {
	o.Throttle = max(o.Throttle, 0)
	if o.Parallel <= 0 {
		o.Parallel = DefaultParallel
	}
	o.Parallel = min(o.Parallel, MaxParallel)
	if o.Interval <= 0 {
		o.Interval = DefaultInterval
	}
	if o.WaitTimeout <= 0 {
		o.WaitTimeout = DefaultWaitTimeout
	}
	if o.StallTimeout <= 0 {
		o.StallTimeout = o.WaitTimeout
	}
	return o
}

// Progress reports how far a rebalancing has got. The totals change if the moves are planned again.
type Progress struct {
	Moves, MovesDone int           // Moves and MovesDone count partitions.
	Bytes, BytesDone int64         // Bytes is the total to copy, and BytesDone the part copied.
	Rate             int64         // Rate is the recent total copy rate in bytes per second.
	Left             time.Duration // Left is the estimated remaining time, or negative if unknown.
	// Throttle is the current limit in bytes per second. With [Options.RaiseThrottle], it may
	// exceed the initial limit.
	Throttle int64
	Running  []Move
	// Waiting describes what blocks the run, such as "orders-3: broker 4 is down". It is empty
	// while copying proceeds normally.
	Waiting string
}

// Move describes a partition move in progress.
type Move struct {
	Topic     string
	Partition int32
	// From and To are the replicas before and after the move. They are equal for a move between the
	// directories of a broker.
	From, To []int32
	// Bytes is the amount to copy, summed over all new replicas.
	Bytes  int64
	Copied int64
	// Ours is set if the move was started by [Execute], in this process or another, and not by some
	// other tool.
	Ours bool
}

// Result describes what Execute or Cancel has done. It is valid even if they return an error.
type Result struct {
	// Moves counts the partitions whose replicas, replica order or log directories were changed.
	Moves int
	// Copies counts the replicas that were copied.
	Copies int
	Bytes  int64 // Bytes is the total size of the copied replicas.
	// Elections counts the partitions whose preferred leader was elected.
	Elections int
	Cancelled int // Cancelled counts the cancelled moves.
	// Notes explains what the run left unchanged, and why.
	Notes []string
	// Withheld explains which broker settings prevent some of the requested moves. It is empty if
	// none do.
	Withheld string
	// Cluster is the state of the cluster when it was last read completely, or nil if it never was.
	// If Execute succeeds, it was read after the last move.
	Cluster *plan.Cluster
}

// An error from Execute may wrap one of these errors, a *plan.Refusal, a *Denied, the context's
// error, or an error from Options.Allow.
var (
	// ErrCancelled says that somebody else has cancelled or changed a move of the run.
	ErrCancelled = errors.New("somebody else has cancelled the moves")
	// ErrBusy means that another balancing run is active, or has taken over from this one. The
	// other run is then responsible for the replica moves and their throttles.
	ErrBusy = errors.New("another run is moving replicas in this cluster; wait for it to finish, or stop it with --cancel")
	// ErrStalled reports that moves made no progress, and were cancelled.
	ErrStalled = errors.New("the moves make no progress")
)
