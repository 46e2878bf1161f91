package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
)

// ObserverOptions are the options of OpenObserver.
type ObserverOptions struct {
	Options                  // Joining has no meaning
	Bootstrap       []string // "host:port" of controllers (controller.quorum.bootstrap.servers), beside Voters
	FetchWait       time.Duration
	committed       int64         // after a change from voter to observer: the known committed offset
	removalEnd      int64         // the same: where the change ends that has removed this node; 0 if that is not known
	added           func()        // called when the log of an Apache Kafka leader names this node as a voter
	FetchTimeout    time.Duration // a voter that is silent for longer has stopped (controller.quorum.fetch.timeout.ms); 0: two seconds
	ResponseTimeout time.Duration // longest time without an answer of the leader, beyond FetchWait; 0: FetchLimit
}

// Observer is a node's part of the metadata log when it does not vote. Like Apache Kafka's brokers it fetches committed records
// from the active controller (KIP-595). It stores them as a voter does. Everything in its log is committed, so it can start
// without a controller. A log that it takes over from a voter is first compared with a leader's, see takeover.
//
// One goroutine owns the log. Connections and answers reach it through a queue.
type Observer struct {
	o    ObserverOptions
	dir  string
	wake chan struct{} // has room for one signal
	done chan struct{} // closed when the goroutine has ended; nil before Start
	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup // dials

	problems health.Board // Options.Problems shows them while the goroutine runs

	mu      sync.Mutex // guards what follows
	queue   []task
	status  journal.Status
	voters  []journal.Voter
	learned map[int32]journal.Endpoint // addresses of controllers that are not in a set of voters
	closed  bool                       // accepts no more tasks
	failed  error

	finished     bool      // Close was called
	stalledSince time.Time // see stallWatch

	// lacksSeenRecords says that the log has lacked Options.Seen, and has not caught up since. Such a controller must not vote.
	lacksSeenRecords atomic.Bool

	// What follows belongs to the goroutine, and to OpenObserver before it runs.
	handler journal.Handler
	log     *metalog.Log
	leader  int32 // -1 while it is not known
	epoch   int32
	applied uint64 // Raft index of the last batch that was handed over
	route   route
	fetch   *download // a snapshot on its way

	check    leaderCheck
	aside    asideCopier
	takeover *takeover // nil if the whole log is known to be committed
}

// task is work for the goroutine. An error of do stops the observer. If it has already stopped, drop is called instead, unless
// it is nil.
type task struct {
	do   func() error
	drop func()
}

var _ journal.Journal = (*Observer)(nil)

// OpenObserver opens the log of an observer, or creates an empty one.
func OpenObserver(o ObserverOptions) (*Observer, error) {
	o.setDefaults()
	o.FetchWait = cmp.Or(o.FetchWait, 500*time.Millisecond)
	o.FetchTimeout = cmp.Or(o.FetchTimeout, 2*time.Second)
	o.ResponseTimeout = cmp.Or(o.ResponseTimeout, o.FetchTimeout)
	e := &Observer{
		o: o, dir: o.logDir(), wake: make(chan struct{}, 1), leader: -1,
		learned: make(map[int32]journal.Endpoint), route: route{last: -1},
	}
	e.ctx, e.stop = context.WithCancel(context.Background())
	var err error
	if e.log, err = metalog.Open(o.FS, e.dir, o.SegmentBytes, e.configured(), o.Logger); err != nil {
		if errors.Is(err, journal.ErrCorrupt) {
			err = fmt.Errorf("%w; this node does not vote: if the controllers work, move %s out of %s, and it fetches the log from them", err, e.dir, o.Dir)
		}
		return nil, err
	}
	if err := e.openTakeover(); err != nil {
		e.log.Close()
		return nil, err
	}
	e.lacksSeenRecords.Store(e.log.Lacks(o.Seen))
	e.check = leaderCheck{seen: o.Seen, leaderCommitted: -1, withheld: e.lacksSeenRecords.Load() && e.log.EndOffset() > 0}
	e.applied, e.epoch = e.log.FirstIndex()-1, e.lowestEpoch()
	e.setStatus()
	return e, nil
}

// configured returns the voters until the log names others.
func (e *Observer) configured() metalog.VoterSet {
	return metalog.VoterSet{Voters: metalog.SortVoters(slices.Clone(e.o.Voters))}
}

// Start implements journal.Journal. The handler gets the log on disk before the first fetch, unless that lacks Options.Seen.
func (e *Observer) Start(h journal.Handler) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed || e.done != nil {
		return journal.ErrClosed
	}
	e.handler, e.done = h, make(chan struct{})
	go e.run()
	return nil
}

func (e *Observer) run() {
	unwatch := e.o.Problems.Watch(e.problems.ReportTo)
	defer unwatch()
	watch := &stallWatch{period: e.o.ElectionTimeout, report: e.noteStall}
	err := e.begin()
	for err == nil {
		select {
		case <-e.wake:
		case <-e.ctx.Done():
		}
		e.mu.Lock()
		queue, closed := e.queue, e.closed
		if !closed {
			e.queue = nil
		}
		e.mu.Unlock()
		if closed {
			break
		}
		for i := 0; i < len(queue); i++ {
			if err == nil {
				err = watch.run(queue[i].do)
			} else if queue[i].drop != nil {
				queue[i].drop()
			}
		}
	}
	e.stop()
	e.mu.Lock()
	if err != nil {
		e.failed = fmt.Errorf("%w: %w", journal.ErrClosed, err)
	}
	e.closed = true
	for _, it := range e.queue {
		if it.drop != nil {
			it.drop()
		}
	}
	e.mu.Unlock()
	if err != nil {
		e.handler.Fail(err)
	}
	e.dropSnapshot()
	if e.route.conn != nil {
		e.route.conn.Abort()
	}
	e.log.Close()
	close(e.done)
}

func (e *Observer) begin() error {
	if !e.check.withheld {
		if err := e.log.LoadSnapshot(e.handler); err != nil {
			return err
		}
		if err := e.applyCommitted(); err != nil {
			return err
		}
	}
	e.handler.Follow(e.epoch, -1)
	e.connect()
	return nil
}

// maxApplyBytes limits the bytes that the handler gets in one call.
const maxApplyBytes = 16 << 20

// applyCommitted passes new committed batches of the log to the handler.
func (e *Observer) applyCommitted() error {
	last := e.log.IndexUpTo(e.committedEnd())
	for e.applied < last {
		var batches []journal.Batch
		index := e.applied
		for size := 0; index < last && size < maxApplyBytes; {
			index++
			b, err := e.log.At(index).Decode(nil)
			if err != nil {
				return err
			}
			batches = append(batches, b)
			size += b.SizeBytes
			if len(b.Values) > 0 && b.LastOffset >= e.check.seen.Offset {
				e.check.seen = b.Mark()
			}
		}
		e.applied = index
		e.log.Release(index)
		if err := e.handler.Commit(batches); err != nil {
			return err
		}
	}
	e.setStatus()
	return nil
}

func (e *Observer) setStatus() {
	s := journal.Status{
		Leader: e.visibleLeader(), Epoch: e.epoch, Voters: e.log.Voters().IDs(),
		StartOffset: e.log.StartOffset(), EndOffset: e.log.EndOffset(), Committed: e.committedEnd(), Snapshot: e.log.Snapshot().End,
		KRaftVersion: e.log.Voters().Version, LeaderCommitted: e.check.leaderCommitted,
	}
	if e.check.withheld {
		s.Committed = 0
	}
	e.mu.Lock()
	e.status, e.voters = s, e.log.Voters().Voters
	e.mu.Unlock()
}

// follow stores who leads.
func (e *Observer) follow(epoch, leader int32) {
	if epoch < e.epoch || epoch == e.epoch && leader == e.leader {
		return
	}
	e.epoch, e.leader = epoch, leader
	e.setStatus()
	e.handler.Follow(epoch, e.visibleLeader())
}

// Append implements journal.Journal: an observer never leads.
func (e *Observer) Append(epoch int32, _, _ int64, _ [][]byte) error {
	return fmt.Errorf("%w: at epoch %d: this node does not vote", journal.ErrNotLeader, epoch)
}

// Campaign implements journal.Journal and does nothing.
func (e *Observer) Campaign() {}

// Resign implements journal.Journal and does nothing.
func (e *Observer) Resign(context.Context) error { return nil }

// Save implements journal.Journal.
func (e *Observer) Save(ctx context.Context, s journal.Snapshot) error {
	var c metalog.Checkpoint
	var voters metalog.VoterSet
	err := e.do(ctx, func() (err error) {
		c, voters, err = e.log.CheckpointFor(s, e.applied)
		return err
	})
	if err != nil || c.Index == 0 {
		return err
	}
	if err := metalog.WriteCheckpoint(e.o.FS, e.dir, c, voters, s, e.o.Now().UnixMilli()); err != nil {
		return err
	}
	return e.do(ctx, func() error {
		if c.End <= e.log.Snapshot().End {
			return nil // a snapshot of the leader came meanwhile
		}
		if err := e.log.Compact(c); err != nil {
			return err
		}
		err := e.log.Clean(e.o.RetentionBytes, e.o.RetentionMs, e.o.Now().UnixMilli())
		e.setStatus()
		return err
	})
}

// Status implements journal.Journal.
func (e *Observer) Status() journal.Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	status := e.status
	if !e.stalledSince.IsZero() {
		status.Stall = &journal.Stall{Since: e.stalledSince, Leader: status.Leader}
	}
	return status
}

// Voters returns the known controllers, with their endpoints if those are known.
func (e *Observer) Voters() []journal.Voter {
	e.mu.Lock()
	defer e.mu.Unlock()
	voters := slices.Clone(e.voters)
	for id, endpoint := range e.learned {
		i := slices.IndexFunc(voters, func(v journal.Voter) bool { return v.ID == id })
		if i < 0 {
			voters = append(voters, journal.Voter{ID: id, Endpoints: []journal.Endpoint{endpoint}})
		} else if len(voters[i].Endpoints) == 0 {
			voters[i].Endpoints = []journal.Endpoint{endpoint}
		}
	}
	return metalog.SortVoters(voters)
}

// Close implements journal.Journal.
func (e *Observer) Close() error {
	e.mu.Lock()
	first := !e.finished
	e.closed, e.finished = true, true
	done := e.done
	e.mu.Unlock()
	if !first {
		return nil
	}
	e.stop()
	if done == nil {
		e.log.Close()
		return nil
	}
	<-done
	e.wg.Wait()
	if e.route.conn != nil {
		e.route.conn.Close()
	}
	return nil
}

func (e *Observer) enqueue(f func() error) bool { return e.addTask(task{do: f}) }

func (e *Observer) addTask(it task) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed || e.failed != nil {
		return false
	}
	e.queue = append(e.queue, it)
	wake.Up(e.wake)
	return true
}

// do runs f on the goroutine and waits for it. An error of f is returned, and does not stop the observer.
func (e *Observer) do(ctx context.Context, f func() error) error {
	ran := make(chan error, 1)
	if !e.enqueue(func() error { ran <- f(); return nil }) {
		return journal.ErrClosed
	}
	select {
	case err := <-ran:
		return err
	case <-e.done:
		return journal.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (e *Observer) peerOptions(addr string) peer.Options {
	return peer.Options{
		Addr: addr, ClientID: e.o.ClientID, Dial: e.o.Dial, Logger: e.o.Logger,
		MaxResponseBytes: 64 << 20, Timeout: e.o.FetchWait + e.o.ResponseTimeout,
	}
}

// topicID is the topic id of every metadata log.
var topicID = [16]byte(metadata.MetadataTopicID)
