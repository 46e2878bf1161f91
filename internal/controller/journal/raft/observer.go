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
	Options // An observer ignores Options.Joining.
	// Bootstrap lists controller addresses to try in addition to Voters
	// (controller.quorum.bootstrap.servers).
	Bootstrap []string
	// FetchWait is how long the leader may hold a fetch that has no records. The default is 500 ms.
	FetchWait time.Duration
	// committed is set if this node was a voter and has just become an observer. It is the high
	// watermark that the node had as a voter.
	committed int64
	// removalEnd is set if this node was a voter and has just become an observer. It is the offset
	// after the change that removed the node from the voters, or 0 if that is unknown.
	removalEnd int64
	// added, if not nil, is called when the fetched log shows that this node is a voter.
	added func()
	// FetchTimeout is how long a voter may be silent before it counts as stopped
	// (controller.quorum.fetch.timeout.ms). The default is two seconds.
	FetchTimeout time.Duration
	// ResponseTimeout is how long to wait for the leader's response, in addition to FetchWait. The
	// default is FetchTimeout.
	ResponseTimeout time.Duration
}

// Observer is the journal.Journal of a node that does not vote. Like Apache Kafka's brokers, it
// fetches records from the active controller (KIP-595). It stores only committed batches, so after
// a restart it can replay its log without a controller. A log that the node wrote as a voter is
// first compared with the leader's log; see takeover.
//
// One goroutine, the event loop, owns the log. New connections and responses reach it through a
// queue.
type Observer struct {
	o    ObserverOptions
	dir  string
	wake chan struct{} // wake tells the event loop that tasks are queued.
	done chan struct{} // Start creates done, and the event loop closes it on exit.
	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup // wg tracks the goroutines of dials and timers.

	// problems holds the observer's health problems. They are reported to Options.Problems while
	// the event loop runs.
	problems health.Board

	// mu guards the fields from queue to stalledSince.
	mu     sync.Mutex
	queue  []task
	status journal.Status
	voters []journal.Voter
	// learned stores the controller addresses that fetch responses have revealed.
	learned      map[int32]journal.Endpoint
	closed       bool      // closed is true once no more tasks are accepted.
	finished     bool      // finished is true once Close was called.
	stalledSince time.Time // stalledSince is zero unless the event loop is blocked on the disk.

	// lacksSeenRecords is true while the log lacks a batch that the node remembers as committed
	// from before its restart (Options.Seen). The node must not become a voter until it has caught
	// up.
	lacksSeenRecords atomic.Bool

	// Only the event loop uses the remaining fields, once OpenObserver has initialized them.
	handler journal.Handler
	log     *metalog.Log
	leader  int32 // leader is -1 if no leader is known.
	epoch   int32
	// applied is the Raft index of the last batch that was passed to the handler.
	applied uint64
	route   route
	fetch   *download // fetch is the running snapshot download, or nil.

	check leaderCheck
	aside asideCopier
	// takeover is set while the end of the log, which this node wrote as a voter, may be
	// uncommitted and must be compared with the leader's log.
	takeover *takeover
}

// task is a unit of work for the observer's event loop. An error from do stops the observer. If the
// observer stops before the task runs, it calls the optional drop function to release the task's
// resources.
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
			err = fmt.Errorf("%w; this node does not vote: if the controllers work, move %s out of %s, and it fetches the log from them",
				err, e.dir, o.Dir)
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

// configured returns controller.quorum.voters, which applies until the log contains a voter set.
func (e *Observer) configured() metalog.VoterSet {
	return metalog.VoterSet{Voters: metalog.SortVoters(slices.Clone(e.o.Voters))}
}

// Start implements journal.Journal. It replays the local log to the handler before the first fetch.
//
// But the log may lack a batch that the node once saw committed (Options.Seen). Such a log is not
// replayed until it has been compared with the leader's log.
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

// maxApplyBytes is the approximate limit on the size of the batches in one call of Handler.Commit.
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

// follow records a new leader or epoch, and notifies the handler. It ignores an older epoch.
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
			return nil // A newer snapshot has arrived from the leader meanwhile.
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
	if e.closed {
		return false
	}
	e.queue = append(e.queue, it)
	wake.Up(e.wake)
	return true
}

// do runs f on the event loop and waits for it. An error from f is returned to the caller, and does
// not stop the observer.
func (e *Observer) do(ctx context.Context, f func() error) error {
	ran := make(chan error, 1)
	if !e.enqueue(func() error { ran <- f(); return nil }) {
		return journal.ErrClosed
	}
	return journal.Await(ctx, ran, e.done)
}

func (e *Observer) peerOptions(addr string) peer.Options {
	return peer.Options{
		Addr: addr, ClientID: e.o.ClientID, Dial: e.o.Dial, Logger: e.o.Logger,
		MaxResponseBytes: 64 << 20, Timeout: e.o.FetchWait + e.o.ResponseTimeout,
	}
}

// topicID is the topic id of every metadata log.
var topicID = [16]byte(metadata.MetadataTopicID)
