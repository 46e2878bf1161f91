package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/record"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Options are the options of Open. Zero values of all but Dir and NodeID are Kafka's defaults.
type Options struct {
	Dir    string // metadata.log.dir; the log is in its directory __cluster_metadata-0
	NodeID int32

	SegmentBytes   int64 // metadata.log.segment.bytes
	RetentionBytes int64 // metadata.max.retention.bytes: how much of old snapshots is kept; -1 is no limit
	RetentionMs    int64 // metadata.max.retention.ms; -1 is no limit
	FS             vfs.FS
	Logger         *slog.Logger
	Problems       *health.Board
	Now            func() time.Time

	// For a quorum of several voters, see quorum.go. The only voter of a quorum needs none of these.
	ClusterID   string
	DirectoryID [16]byte        // of Dir, in its meta.properties
	Voters      []journal.Voter // controller.quorum.voters, until the log names others; none: this node alone
	Dial        peer.Dialer     // to the voters' controller endpoints; nil: TCP
	ClientID    string          // for requests to the voters
	Listener    string          // the first of controller.listener.names: the voters are dialled at their endpoints of this name
	Self        Self            // how others reach this voter
	// ElectionTimeout is how long a voter waits for its leader, and a leader for a majority
	// (controller.quorum.election.timeout.ms). The actual time is random, up to twice as long. 0: one second.
	ElectionTimeout time.Duration
	// Joining says that this voter's log is empty, but that the quorum may be old: its disk was replaced, or it starts for the
	// first time. It neither votes nor leads until it has caught up with a leader, because it may have forgotten votes and
	// acknowledgements.
	Joining bool
	// NeverVoted says that this voter's log is empty because it is new in a quorum that has a log. It has forgotten nothing, so it
	// need not join. But it votes only for a candidate with a log, and starts no election before it has caught up with a leader.
	NeverVoted bool
	// Seen is the newest batch that the node's directories have acted on, so it was committed. The journal follows no leader that
	// lacks it.
	Seen journal.Mark
	// Follow says that without Voters this node is not a quorum of its own: it must first fetch the log that names the voters.
	Follow bool
	// Removed is called, on any goroutine, when others report that this node is no longer a voter; may be nil.
	Removed func()

	// Stepped says that there is no goroutine. The caller calls Step after every other method, Tick ten times per election
	// timeout, and delivers the messages of Outgoing. Simulations use it.
	Stepped bool
}

func (o *Options) setDefaults() {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = 1 << 30
	}
	if o.RetentionBytes == 0 {
		o.RetentionBytes = 100 << 20
	}
	if o.RetentionMs == 0 {
		o.RetentionMs = (7 * 24 * time.Hour).Milliseconds()
	}
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.ElectionTimeout == 0 {
		o.ElectionTimeout = time.Second
	}
}

// logDir returns the directory of the metadata log itself.
func (o *Options) logDir() string { return filepath.Join(o.Dir, metalog.TopicDir) }

// Engine is a journal.Journal on Raft.
type Engine struct {
	o    Options
	dir  string
	wake chan struct{} // has room for one signal
	done chan struct{} // closed when the goroutine has ended

	problems health.Board  // Options.Problems shows them from Start to Close
	failures health.Recent // the same for failures that last only if they recur
	unwatch  func()        // Start sets it

	mu          sync.Mutex     // guards what follows; the goroutine takes it for moments only
	queue       []func() error // work for the goroutine, in order; an error stops it
	inboxBytes  int            // of messages in queue
	status      journal.Status
	stall       voterStall
	known       metalog.VoterSet // voters
	changed     chan struct{}    // closed when the status changes; nil if nobody waits
	leads       bool             // Append is allowed, at status.Epoch
	leadChanges uint64           // how often this node started or stopped to lead
	next        int64            // offset of the next append
	closed      bool
	failed      error
	directory   map[int32][16]byte // directory ids of other voters, from their messages
	observers   map[journal.VoterKey]*replica
	awaited     map[journal.VoterKey]int // observers that are to become voters, with the number of callers that wait for their fetches
	out         []*MessageRequest        // of an engine that is Stepped
	calls       []call                   // the same for voters that run Apache Kafka

	// What follows belongs to the goroutine, and to Open before it runs.
	handler      journal.Handler
	log          *metalog.Log
	storage      *storage
	node         *etcd.RawNode
	unlisted     []journal.Voter // nodes that are not in this log
	links        *links          // to the other voters; nil when Stepped; Start sets it under mu
	quorum       metalog.QuorumState
	voters       metalog.VoterSet // of the newest change in the log
	config       metalog.VoterSet // as Raft has them
	leader       int32
	isLeader     bool   // Raft says that this node leads
	handlerLeads bool   // the handler knows that it leads
	tail         int64  // offset of the next batch for Raft, while handlerLeads
	applied      uint64 // Raft index of the last batch that the handler has
	term         record.Batch
	ended        bool
	quick        quickElection
	join         *joining
	guard        guard
	leaderless   leaderless
	watch        *stallWatch // nil when Stepped
	probe        diskProbe
	fetch        *fetching           // of a snapshot of the leader
	fetched      *metalog.Checkpoint // a complete one that still has its temporary name
	wasRemoved   bool
	removalEnd   int64 // after the committed change without this node that another voter has reported; 0: none has
	silent       int   // ticks since the last message of a leader
	offered      int   // ticks since snapshots were offered again
	replicas     map[int32]*replica
	unsaved      unsaved
	appended     appended
	apache       []*apacheVoter // the other voters that run Apache Kafka; changed under mu
}

var (
	_ journal.Journal = (*Engine)(nil)
	_ journal.Quorum  = (*Engine)(nil)
)

const (
	electionTicks = 10 // ticks of an election timeout
	// maxInboxBytes limits messages that wait for the goroutine. Raft repeats dropped ones.
	maxInboxBytes = 64 << 20
)

// Open opens the log, or creates an empty one.
func Open(o Options) (*Engine, error) {
	o.setDefaults()
	l, err := openVoterLog(&o)
	if err != nil {
		return nil, err
	}
	return openOn(o, l)
}

func openVoterLog(o *Options) (*metalog.Log, error) {
	l, err := metalog.Open(o.FS, o.logDir(), o.SegmentBytes, configured(o), o.Logger)
	return l, explainCorrupt(o, err)
}

// openOn returns an engine for a log, and closes the log after an error.
func openOn(o Options, l *metalog.Log) (*Engine, error) {
	e := &Engine{
		o: o, dir: o.logDir(), wake: make(chan struct{}, 1), leader: -1, log: l,
		directory: map[int32][16]byte{}, observers: map[journal.VoterKey]*replica{}, replicas: map[int32]*replica{},
		awaited: map[journal.VoterKey]int{},
	}
	if err := e.openRaft(); err != nil {
		e.log.Close()
		return nil, err
	}
	e.setStatus()
	return e, nil
}

// explainCorrupt adds to an error how a voter that is not alone gets its log back.
func explainCorrupt(o *Options, err error) error {
	if others := configured(o).Others(o.NodeID); len(others) > 0 && errors.Is(err, journal.ErrCorrupt) {
		ids := metalog.VoterSet{Voters: others}.IDs()
		return fmt.Errorf("%w; this node is one of several voters: if the others (%v) work, move %s out of %s, and this node fetches the log from them",
			err, ids, o.logDir(), o.Dir)
	}
	return err
}

func (e *Engine) openRaft() (err error) {
	var found bool
	if e.quorum, found, err = metalog.ReadQuorumState(e.o.FS, e.dir); err != nil {
		return explainCorrupt(&e.o, err)
	}
	e.voters = e.log.Voters()
	e.config = e.voters
	if err := e.openGuard(); err != nil {
		return err
	}
	e.warnOfOtherVoters()
	if e.quorum.Observer {
		next := e.quorum
		next.Observer = false
		if err := e.saveQuorum(next); err != nil {
			return err
		}
	}
	if err := e.openJoining(found); err != nil {
		return err
	}
	e.applied = e.log.FirstIndex() - 1
	if e.log.LastEpoch() > e.quorum.LeaderEpoch {
		// The node has fetched that epoch as an observer. Raft reports only changes, so in an idle quorum nothing else would set it.
		e.quorum.LeaderEpoch, e.quorum.VotedID, e.quorum.LeaderID = e.log.LastEpoch(), -1, -1
	}
	vote := e.quorum.VotedID
	if vote < 0 {
		vote = e.quorum.LeaderID // Kafka clears its vote when it knows the leader
	}
	hard := &pb.HardState{
		Term:   new(uint64(e.quorum.LeaderEpoch)),
		Vote:   new(raftID(vote)),
		Commit: new(e.applied),
	}
	e.storage = &storage{log: e.log, hard: hard}
	e.node, err = etcd.NewRawNode(&etcd.Config{
		ID:                        raftID(e.o.NodeID),
		Storage:                   e.storage,
		Applied:                   e.applied,
		ElectionTick:              electionTicks, // never counted while this node is the only voter: it is asked to campaign
		HeartbeatTick:             1,
		MaxSizePerMsg:             1 << 20,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          16 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		// proposeChange makes sure that changes of the voters do not overlap. The library would replace a change that it
		// refuses with an empty entry.
		DisableConfChangeValidation: true,
		Logger:                      raftLogger{e.o.Logger},
	})
	return err
}

// Start implements journal.Journal.
func (e *Engine) Start(h journal.Handler) error {
	e.mu.Lock()
	if e.closed || e.done != nil {
		e.mu.Unlock()
		return journal.ErrClosed
	}
	e.handler = h
	e.unwatch = e.o.Problems.Watch(e.reportProblems)
	e.done = make(chan struct{})
	if !e.o.Stepped {
		e.links = newLinks(e)
	}
	e.mu.Unlock()
	if e.o.Stepped {
		e.begin()
		return nil
	}
	e.links.start()
	go e.run()
	return nil
}

// Append implements journal.Journal.
func (e *Engine) Append(epoch int32, offset, timestampMs int64, values [][]byte) error {
	batch, err := journal.Encode(epoch, offset, timestampMs, values)
	if err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.failed != nil:
		return e.failed
	case e.closed:
		return journal.ErrClosed
	case !e.leads || e.status.Epoch != epoch:
		return fmt.Errorf("%w: at epoch %d", journal.ErrNotLeader, epoch)
	case offset != e.next:
		return fmt.Errorf("%w: offset %d, the end is %d", journal.ErrUnexpectedOffset, offset, e.next)
	}
	e.next = batch.NextOffset()
	turn := e.leadChanges
	e.queue = append(e.queue, func() error { e.propose(batch, turn); return nil })
	e.signal()
	return nil
}

// propose passes a batch to Raft. This fails only if leadership was lost since Append; then the handler is told.
func (e *Engine) propose(b record.Batch, turn uint64) {
	e.mu.Lock()
	current := turn == e.leadChanges
	e.mu.Unlock()
	if status := e.node.BasicStatus(); !current || !e.handlerLeads || status.GetTerm() != uint64(b.LeaderEpoch()) || b.BaseOffset() != e.tail {
		return
	}
	if err := e.node.Propose(b); err != nil {
		// It has just lost leadership, or is transferring it. Later batches must not take the place of this one.
		e.o.Logger.Warn("dropped a batch of the metadata log: this node no longer leads", "offset", b.BaseOffset(), "error", err)
		e.resign()
		return
	}
	e.tail = b.NextOffset()
}

// Save implements journal.Journal.
func (e *Engine) Save(ctx context.Context, s journal.Snapshot) error {
	e.awaitObservers(ctx, s.LastOffset+1)
	var c metalog.Checkpoint
	var voters metalog.VoterSet
	var err error
	doErr := e.do(ctx, func() error {
		c, voters, err = e.log.CheckpointFor(s, e.applied)
		return nil
	})
	if doErr != nil || err != nil {
		return errors.Join(doErr, err)
	}
	if c.Index == 0 {
		return nil // there is a snapshot as new as this one
	}
	if err := metalog.WriteCheckpoint(e.o.FS, e.dir, c, voters, s, e.o.Now().UnixMilli()); err != nil {
		return err
	}
	return e.do(ctx, func() error {
		if err := e.log.Compact(c); err != nil {
			return err
		}
		e.setStatus()
		return e.log.Clean(e.o.RetentionBytes, e.o.RetentionMs, e.o.Now().UnixMilli())
	})
}

// Status implements journal.Journal.
func (e *Engine) Status() journal.Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.stall.correct(e.status)
}

// Close implements journal.Journal.
func (e *Engine) Close() error {
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		return nil
	}
	e.closed, e.leads = true, false
	done := e.done
	e.signal()
	e.mu.Unlock()
	if done == nil {
		e.log.Close()
		return nil
	}
	e.unwatch()
	if e.o.Stepped {
		e.Step()
	}
	<-done
	if e.links != nil {
		e.links.close()
	}
	return nil
}

func (e *Engine) enqueue(f func() error) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed || e.failed != nil {
		return false
	}
	e.queue = append(e.queue, f)
	e.signal()
	return true
}

// do runs f on the goroutine and waits for it.
func (e *Engine) do(ctx context.Context, f func() error) error {
	ran := make(chan error, 1)
	if !e.enqueue(func() error { err := f(); ran <- err; return err }) {
		return journal.ErrClosed
	}
	if e.o.Stepped {
		e.Step()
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

func (e *Engine) signal() { wake.Up(e.wake) }
