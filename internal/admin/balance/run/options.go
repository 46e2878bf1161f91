package run

import (
	"errors"
	"time"

	"gregor/internal/admin/balance/plan"
)

// The defaults of all callers.
const (
	DefaultThrottle = 50 << 20 // bytes per second
	DefaultParallel = 10
	DefaultInterval = time.Second
	DefaultPatience = 2 * time.Minute
)

// MaxParallel is the most partitions that are copied at a time. With more, the throttle lists of one topic could outgrow the 32,767
// bytes that the value of a setting may have.
const MaxParallel = 500

// Options say how a goal is carried out. Execute calls the functions from one goroutine; each may be nil.
type Options struct {
	// Throttle is the bytes per second that each broker may send, and receive, for the moves. 0 means no limit.
	Throttle int64
	// RaiseThrottle lets the run raise Throttle while producers write faster than that. Set it if the user has not chosen a throttle.
	RaiseThrottle bool
	// Parallel is the number of partitions that are copied at a time. 0 means DefaultParallel, and more than MaxParallel means that.
	Parallel int
	// Interval is the longest time between two looks at the running moves. 0 means DefaultInterval.
	Interval time.Duration
	// Patience is how long the run waits for a broker that is down, or for moves that come no nearer to their end. 0 means
	// DefaultPatience.
	Patience time.Duration
	// StallPatience takes the place of Patience for moves that come no nearer to their end. 0 means Patience.
	StallPatience time.Duration
	// Yield lets any run without it take over at once. This one then ends with ErrBusy.
	Yield bool

	// Planned gets the first plan before anything is changed, and each later one that has moves.
	Planned func(*plan.Cluster, *plan.Plan)
	// Progress is called after each look.
	Progress func(Progress)
	// Say gets sentences for the operator.
	Say func(string)
	// Allow is asked before new moves are started. The cluster has the brokers as they are now, and the topics as they were at the
	// last plan. After an error nothing more is started; Execute returns it when the running moves have ended.
	Allow func(*plan.Cluster) error
}

// Defaults returns the options for a user who has chosen nothing.
func Defaults() Options {
	return Options{
		Throttle:      DefaultThrottle,
		RaiseThrottle: true,
		Parallel:      DefaultParallel,
		Interval:      DefaultInterval,
		Patience:      DefaultPatience,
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
	if o.Patience <= 0 {
		o.Patience = DefaultPatience
	}
	if o.StallPatience <= 0 {
		o.StallPatience = o.Patience
	}
	return o
}

// Progress is the state of a run. The totals change when it plans again.
type Progress struct {
	Moves, MovesDone int           // partitions
	Bytes, BytesDone int64         // to copy
	Rate             int64         // bytes per second, lately, of all moves together
	Left             time.Duration // negative if it is not known
	Throttle         int64         // as it is now
	Running          []Move
	Waiting          string // what the run waits for, such as "orders-3: broker 4 is down"; "" while it only copies
}

// Move is a move that is running.
type Move struct {
	Topic     string
	Partition int32
	From, To  []int32 // the replicas before and after; the same for a move between the directories of a broker
	Bytes     int64   // to copy, for all new replicas together
	Copied    int64
	Ours      bool // Execute has started it, in any process
}

// Result is what Execute or Cancel has done. It is also valid beside an error.
type Result struct {
	Moves     int   // partitions that have got their new replicas, order or directories
	Copies    int   // replicas that were copied
	Bytes     int64 // of those
	Elections int   // partitions that have got their preferred leader
	Cancelled int   // moves that were taken back
	// Notes are sentences about what stays as it is, and why.
	Notes []string
	// Withheld is that of the last plan for the whole goal.
	Withheld string
	// Cluster is the last complete look; nil if there was none. When Execute succeeds, it is from after the last move.
	Cluster *plan.Cluster
}

// The errors of Execute wrap these, a *plan.Refusal, a *Denied, the error of the context or that of Options.Allow.
var (
	// ErrCancelled says that somebody else has cancelled or changed a move of the run.
	ErrCancelled = errors.New("somebody else has cancelled the moves")
	// ErrBusy says that another run is alive, or has taken over. That run looks after the moves and the throttles.
	ErrBusy = errors.New("another run is moving replicas in this cluster; wait for it to finish, or stop it with --cancel")
	// ErrStalled says that moves came no nearer to their end, and were taken back.
	ErrStalled = errors.New("the moves make no progress")
)
