package coordinator

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/record"
)

// Shard runs the coordinator's state machine for one partition, until this broker stops leading
// that partition.
type Shard[E, R any] struct {
	options     *Options[E, R]
	jobs        *jobQueues
	partition   int32
	leaderEpoch int32
	log         Log
	logger      *slog.Logger
	clock       clock.Clock

	mu      sync.Mutex // guards inbox and state
	inbox   []submission[E, R]
	state   state
	wake    chan struct{}   // wakes the shard's goroutine; has a buffer of one
	stopped chan struct{}   // closed by stop
	loaded  chan struct{}   // closed after the first load
	ended   chan struct{}   // closed when the goroutine has ended
	after   <-chan struct{} // closed when the partition's previous shard has ended; nil if there is none

	watermark atomic.Int64 // the last known high watermark of the log
	problems  shardProblems

	// Only the shard's goroutine uses the remaining fields.
	machine Machine[E, R]
	replies replies[R]
	batch   batch
	alarm   alarm

	// machineContext is passed to background jobs. It is cancelled when the state machine is
	// discarded.
	machineContext context.Context
}

// state determines whether a shard accepts submitted events.
type state int

const (
	loading state = iota // events are refused with ErrLoading
	serving              // events are queued in the inbox
	closing              // events are refused with ErrNotCoordinator
)

type submission[E, R any] struct {
	event  E
	marker *Marker // if set, the shard writes this marker and ignores event
	done   func(R, error)
	// startedIn is set if the event is the result of a background job. It identifies the instance
	// of the state machine that started the job.
	startedIn context.Context
}

// startShard starts the goroutine of a new shard. If the partition already has a shard, the caller
// passes it as the before argument, and startShard stops it.
func startShard[E, R any](o *Options[E, R], jobs *jobQueues, partition, leaderEpoch int32, log Log, before *Shard[E, R]) *Shard[E, R] {
	s := &Shard[E, R]{
		options:     o,
		jobs:        jobs,
		partition:   partition,
		leaderEpoch: leaderEpoch,
		log:         log,
		logger:      o.Logger.With("partition", partition, "leader_epoch", leaderEpoch),
		clock:       clock.New(o.Clock.Now, o.WallClock),
		wake:        make(chan struct{}, 1),
		stopped:     make(chan struct{}),
		loaded:      make(chan struct{}),
		ended:       make(chan struct{}),
	}
	if before != nil {
		before.stop()
		s.after = before.ended
	}
	go s.run()
	return s
}

func (s *Shard[E, R]) accept(sub submission[E, R]) {
	var err error
	s.mu.Lock()
	switch s.state {
	case loading:
		err = ErrLoading
	case closing:
		err = ErrNotCoordinator
	default:
		s.inbox = append(s.inbox, sub)
	}
	s.mu.Unlock()
	if err != nil {
		var none R
		sub.done(none, err)
		return
	}
	s.signal()
}

// stop stops the shard without waiting for it.
func (s *Shard[E, R]) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != closing {
		s.state = closing
		close(s.stopped)
	}
}

func (s *Shard[E, R]) signal() { wake.Up(s.wake) }

// setState changes the state and returns true, unless the shard is closing.
func (s *Shard[E, R]) setState(next state) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == closing {
		return false
	}
	s.state = next
	return true
}

// These bound the delay before a shard reloads its partition after a failure.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = 5 * time.Second
)

// run loads the log and handles events until the shard is stopped. After a failure it loads again.
func (s *Shard[E, R]) run() {
	defer close(s.ended)
	if s.after != nil {
		// Wait for the partition's previous shard. It may be in the middle of an append, which our
		// load must not miss. Also, the log has only one OnCommitted callback, and the previous
		// shard would remove our callback when it exits.
		<-s.after
	}
	s.alarm = alarm{clock: s.options.Clock, nowMs: s.clock.MonotonicMs, ring: s.signal}
	defer s.alarm.stop()
	s.watermark.Store(s.log.Committed())
	s.log.OnCommitted(func(offset int64) {
		s.watermark.Store(offset)
		s.signal()
	})
	defer s.log.OnCommitted(nil)

	pauses := backoff.Backoff{First: minBackoff, Max: maxBackoff}
	for {
		started := s.options.Clock.Now()
		failed := loadOp
		err := s.load()
		if err == nil {
			s.noteSuccess(loadOp)
			err = s.awaitCommitted()
		}
		if err == nil && s.setState(serving) {
			level := slog.LevelInfo
			if s.log.EndOffset() == s.log.StartOffset() {
				// Avoid noise: a starting broker may load about fifty empty partitions.
				level = slog.LevelDebug
			}
			s.logger.Log(context.Background(), level, "coordinator loaded", "took", s.options.Clock.Now().Sub(started))
			select {
			case <-s.loaded:
			default:
				close(s.loaded)
			}
			pauses.Reset()
			failed = appendOp
			err = s.serve()
		}
		// The state machine may have applied records that never reached the log, so it must be
		// loaded again.
		//
		// Switch to the loading state, which refuses new requests, before failing the queued
		// requests. Requests are queued under the lock that guards the state, so none can slip in
		// afterwards and stay unanswered.
		if !s.setState(loading) {
			s.dropAll(ErrNotCoordinator)
			return
		}
		s.noteFailure(failed, err)
		s.dropAll(ErrAppend)
		pause := pauses.Next()
		s.logger.Warn("coordinator failed and is unavailable until it has loaded its partition again", "error", err, "retry_in", pause)
		if !s.pause(pause) {
			s.dropAll(ErrNotCoordinator)
			return
		}
	}
}

// maxCommitWait is how long a loaded shard waits for its log to be committed before it serves
// requests anyway.
const maxCommitWait = 10 * time.Second

// awaitCommitted waits until all loaded records are committed, for at most maxCommitWait.
//
// The high watermark of a new leader can be lower than its predecessor's until the followers have
// fetched. Suppose that the old leader acknowledged an offset commit just before it failed. Without
// this wait, the new machine would treat that record as uncommitted, and OffsetFetch would return
// the older offset. KIP-207 solves the same problem for ListOffsets.
//
// The wait is bounded because nothing is committed while too few replicas are in sync, and groups
// that write no records should keep working.
func (s *Shard[E, R]) awaitCommitted() error {
	end := s.log.EndOffset()
	over := s.options.Clock.Now().Add(maxCommitWait)
	var cancel func()
	for max(s.watermark.Load(), s.log.Committed()) < end {
		if !s.options.Clock.Now().Before(over) {
			s.logger.Warn(
				"the end of the coordinator's log is not committed, too few replicas are in sync; serving requests anyway, but new commits time out",
				"log_end", end, "committed", s.log.Committed())
			break
		}
		if cancel == nil {
			cancel = s.options.Clock.AfterFunc(maxCommitWait, s.signal)
			defer cancel()
		}
		select {
		case <-s.wake:
		case <-s.stopped:
			return errStopped
		}
	}
	s.commitLoaded()
	return nil
}

// pause waits for d. It returns false if the shard was stopped.
func (s *Shard[E, R]) pause(d time.Duration) bool {
	over := make(chan struct{})
	stop := s.options.Clock.AfterFunc(d, func() { close(over) })
	defer stop()
	select {
	case <-over:
		return true
	case <-s.stopped:
		return false
	}
}

// serve is the event loop. It returns nil when the shard is stopped, or the error of a failed
// append.
func (s *Shard[E, R]) serve() error {
	ctx, cancelJobs := context.WithCancel(context.Background())
	defer cancelJobs()
	s.machineContext = ctx
	if listener, ok := s.machine.(FailureListener); ok && s.problems.failed == appendOp {
		listener.AppendHasFailed()
	}
	var out Effects[R]
	s.machine.Elected(s.clock.Now(), &out)
	if err := s.execute(&out); err != nil {
		return err
	}
	for {
		select {
		case <-s.stopped:
			return nil
		default:
		}
		// The order matters: read the clock, then handle the queued events, then run the timers
		// that were due at that reading. So every heartbeat that had arrived by then is handled
		// before the timers. Otherwise a slow iteration could expire a member whose heartbeat was
		// still queued.
		now := s.clock.Now()
		if err := s.decide(s.takeInbox(), now, &out); err != nil {
			return err
		}
		if err := s.tick(now, &out); err != nil {
			return err
		}
		if err := s.flush(now); err != nil {
			return err
		}
		s.replies.expire(now.MonotonicMs)
		s.setAlarm()
		s.publishProblems()
		select {
		case <-s.wake:
		case <-s.stopped:
		}
		// Let other goroutines run first. If many connections have one request each, all of them
		// are then in the inbox and share one batch. If no other goroutine is ready, this returns
		// at once.
		runtime.Gosched()
	}
}

// These limit the work on timers in one iteration of the event loop, so that events do not wait
// long.
const (
	maxTicks    = 1000
	tickSliceMs = 2
)

// tick runs the timers that are due at now. Its time budget is tickSliceMs, or the time that the
// event loop has just spent on events, whichever is longer. So timers and events cannot starve each
// other.
func (s *Shard[E, R]) tick(now clock.Time, out *Effects[R]) error {
	var stopMs int64
	for ticks := range maxTicks {
		at, ok := s.machine.Deadline()
		if !ok || at > now.MonotonicMs {
			return nil
		}
		clockMs := s.clock.MonotonicMs()
		if ticks == 0 {
			stopMs = clockMs + max(tickSliceMs, clockMs-now.MonotonicMs)
		}
		if clockMs >= stopMs {
			break
		}
		out.reset()
		s.machine.Tick(now, out)
		if err := s.execute(out); err != nil {
			return err
		}
	}
	s.signal()
	return nil
}

func (s *Shard[E, R]) decide(taken []submission[E, R], now clock.Time, out *Effects[R]) error {
	for i, sub := range taken {
		var err error
		switch {
		case sub.marker != nil:
			err = s.mark(*sub.marker, s.replies.open(sub.done))
		case sub.startedIn == s.machineContext:
			out.reset()
			s.machine.Decide(0, sub.event, now, out)
			err = s.execute(out)
		case sub.startedIn != nil:
			// The job was started before the state machine was reloaded. Ignore its result, which
			// may depend on records that were never written.
		default:
			out.reset()
			s.machine.Decide(s.replies.open(sub.done), sub.event, now, out)
			err = s.execute(out)
		}
		if err != nil {
			var none R
			for _, later := range taken[i+1:] {
				later.done(none, ErrAppend)
			}
			return err
		}
	}
	return nil
}

func (s *Shard[E, R]) takeInbox() []submission[E, R] {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.inbox
	s.inbox = nil
	return taken
}

// execute carries out the state machine's output for one event. It applies the records to the
// machine, so that the next event sees them. It also adds them to the next batch for the log. After
// an error the caller must discard the machine.
func (s *Shard[E, R]) execute(out *Effects[R]) error {
	s.startJobs(out.Jobs)
	if len(out.Records) > 0 && out.Records[0].ProducerID != NoProducer {
		if refused, err := s.appendTransactional(out); refused || err != nil {
			return err
		}
	} else if err := s.stageAll(out); err != nil {
		return err
	}
	// Hold messages and replies until all applied records are committed, even if this event wrote
	// nothing. A retried request, for example, finds its change already applied, but the record of
	// the first attempt may still be uncommitted. Replying at once would confirm a change that a
	// failover can revert.
	for _, body := range out.Outgoing {
		s.replies.send(body, s.batch.position)
	}
	for _, reply := range out.Replies {
		if reply.Early {
			s.replies.answer(reply.To, reply.Body)
		} else {
			s.replies.hold(reply.To, reply.Body, s.batch.position)
		}
	}
	return nil
}

func (s *Shard[E, R]) stageAll(out *Effects[R]) error {
	step := len(out.Records)
	if out.Divisible {
		step = 1
	}
	for records := out.Records; len(records) > 0; records = records[step:] {
		if err := s.stage(records[:step]); err != nil {
			return err
		}
	}
	return nil
}

// stage adds records to the pending batch and applies them. It flushes first if they do not fit,
// and never splits them: a batch is replicated as a whole, so a failover keeps all of the records
// or none.
func (s *Shard[E, R]) stage(records []Record) error {
	size := sizeOf(records)
	if s.batch.size > 0 && record.HeaderSize+s.batch.size+size > s.options.MaxBatchBytes() {
		if err := s.flush(s.clock.Now()); err != nil {
			return err
		}
	}
	s.batch.add(records, size)
	s.applyOwn(records)
	return nil
}

// applyOwn passes records to the machine that has produced them.
func (s *Shard[E, R]) applyOwn(records []Record) {
	for _, r := range records {
		r.LeaderEpoch = s.leaderEpoch
		s.batch.position++
		s.machine.Apply(s.batch.position, r)
	}
}

// flush appends all records that the machine has produced since the last flush, as one batch.
func (s *Shard[E, R]) flush(now clock.Time) error {
	if s.batch.size > 0 {
		last, err := s.log.Append(s.leaderEpoch, s.batch.encode(now.WallMs))
		if err != nil {
			return err
		}
		s.batch.appended(last + 1)
		s.noteSuccess(appendOp)
	}
	// The write timeout limits the wait for the followers, so it starts only after the append.
	s.replies.setDeadline(s.clock.MonotonicMs() + s.options.WriteTimeoutMs())
	// Without followers, the append is already committed, so its replies can be sent now.
	s.advance()
	return nil
}

// advance releases the replies that waited for the high watermark.
func (s *Shard[E, R]) advance() {
	watermark := max(s.watermark.Load(), s.log.Committed())
	// Tell the state machine what is committed before sending the replies. Otherwise an OffsetFetch
	// could miss an offset whose commit was just acknowledged.
	if position, moved := s.batch.commit(watermark); moved {
		s.machine.Committed(position)
	}
	s.replies.release(s.batch.committed, s.sendOut)
}

func (s *Shard[E, R]) sendOut(body R) { s.options.Outbox(s.partition, s.leaderEpoch, body) }

// setAlarm schedules a wakeup for the state machine's next timer or the next request timeout,
// whichever comes first.
func (s *Shard[E, R]) setAlarm() {
	at, ok := s.machine.Deadline()
	if due, waiting := s.replies.nextDue(); waiting && (!ok || due < at) {
		at, ok = due, true
	}
	if ok {
		s.alarm.set(at)
	}
}

// dropAll fails all pending requests with err, and discards the state machine.
func (s *Shard[E, R]) dropAll(err error) {
	s.machine = nil
	s.batch = batch{}
	s.replies.dropAll(err)
	var none R
	for _, sub := range s.takeInbox() {
		sub.done(none, err)
	}
}
