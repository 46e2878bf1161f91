package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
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

// Options configures Open. Dir and NodeID are required. A zero value in a field for a Kafka setting
// selects Kafka's default.
type Options struct {
	// Dir is metadata.log.dir. The log is in its subdirectory __cluster_metadata-0.
	Dir    string
	NodeID int32

	// SegmentBytes is metadata.log.segment.bytes.
	SegmentBytes int64
	// RetentionBytes and RetentionMs limit the old snapshots and segments that are kept
	// (metadata.max.retention.bytes and .ms). The value -1 means no limit.
	RetentionBytes int64
	RetentionMs    int64
	FS             vfs.FS
	Logger         *slog.Logger
	Problems       *health.Board
	Now            func() time.Time

	// ClusterID must match the cluster id in the requests of other voters.
	ClusterID string
	// DirectoryID is the id in the meta.properties of Dir.
	DirectoryID [16]byte
	// Voters is controller.quorum.voters, which applies until the log contains a voter set. If it
	// is empty, this node is the only voter, unless Follow is set.
	Voters []journal.Voter
	// Dial connects to other controllers. The default is plain TCP.
	Dial peer.Dialer
	// ClientID is sent in requests to other controllers.
	ClientID string
	// Listener is the first name in controller.listener.names. It selects the endpoint at which
	// another voter is dialed.
	Listener string
	Self     Self
	// ElectionTimeout is how long a follower waits for its leader, and a leader for a majority
	// (controller.quorum.election.timeout.ms). A follower's actual wait is randomized, up to twice
	// as long. The default is one second.
	ElectionTimeout time.Duration
	// Joining means that this voter might have lost an earlier log. It is set if the disk is new,
	// or if the voter seems to start for the first time although the quorum already exists. The
	// voter might have forgotten its votes and acknowledgements, so it neither votes nor leads
	// until it has caught up with a leader.
	Joining bool
	// NeverVoted means that this voter is known to be a new member of an existing quorum. Its log
	// is empty, but it cannot have forgotten an earlier vote, so it may vote. Until it has caught
	// up with a leader, it does not campaign, and does not vote for a candidate whose log is empty.
	NeverVoted bool
	// Seen is the newest committed batch that this node has seen. It comes from gregor-node.json,
	// so it is known even if the metadata log is lost. The node does not follow a leader that lacks
	// this batch.
	Seen journal.Mark
	// Follow matters only if Voters is empty. If it is set, the node does not form a quorum by
	// itself, but first fetches a log that names the voters.
	Follow bool
	// Removed, if not nil, is called on any goroutine when this node learns that it is no longer a
	// voter.
	Removed func()
}

func (o *Options) setDefaults() {
	o.SegmentBytes = cmp.Or(o.SegmentBytes, 1<<30)
	o.RetentionBytes = cmp.Or(o.RetentionBytes, 100<<20)
	o.RetentionMs = cmp.Or(o.RetentionMs, (7 * 24 * time.Hour).Milliseconds())
	if o.FS == nil {
		o.FS = vfs.OS{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.ElectionTimeout = cmp.Or(o.ElectionTimeout, time.Second)
}

// logDir returns the directory of the metadata log itself.
func (o *Options) logDir() string { return filepath.Join(o.Dir, metalog.TopicDir) }

// Engine replicates the metadata log on a Raft voter. It implements journal.Journal, and its
// methods are safe for concurrent use.
//
// The Raft state and the log files belong to one goroutine, the event loop. Engine deliberately has
// no pointer to the loop. Its methods can reach the loop's state only by passing a function to
// enqueue.
type Engine struct {
	o Options
	// dir is the directory of the metadata log.
	dir    string
	reader logReader
	// wake signals the event loop that the queue has work.
	wake chan struct{}

	// startLoop starts the event loop. If the loop never starts, Close calls closeLog.
	startLoop, closeLog func()
	// stepLoop runs the queued work on the caller's goroutine. It is set only in simulations.
	stepLoop func() bool

	// Start sets the following four fields while it holds shared.mu. They never change afterwards.
	handler journal.Handler
	links   *links        // links connects to the other voters; nil in simulations.
	done    chan struct{} // done is closed when the event loop has ended.
	unwatch func()        // unwatch stops the reports to Options.Problems.

	// These two fields collect the engine's health warnings. An entry in problems stays until it is
	// cleared, whereas an entry in failures expires unless it recurs. Both are published to
	// Options.Problems between Start and Close.
	problems health.Board
	failures health.Recent

	// sawEmptyVoter is set if another voter had an empty log, or was catching up after a possible
	// data loss. It no longer changes once this node has learned of a leader.
	sawEmptyVoter atomic.Bool
	// followedByAllIn is the last epoch in which every voter accepted entries from this node.
	followedByAllIn atomic.Int32

	shared sharedState
}

// logReader lists the methods of metalog.Log that any goroutine may call.
type logReader interface {
	Fetch(s journal.Status, from journal.FetchPosition, upTo int64, maxBytes int) (journal.LogRead, error)
	OlderBatch(offset int64) record.Batch
	ReadSnapshot(id journal.SnapshotID, position int64, maxBytes int) ([]byte, int64, error)
}

// sharedState is the state that the event loop shares with other goroutines.
type sharedState struct {
	// mu guards all fields. It is never held during I/O, so a hung disk cannot block Status or
	// Append.
	mu sync.Mutex

	// queue is the pending work of the event loop, in order. An error stops the engine.
	queue []func(*eventLoop) error
	// inboxBytes is the total size of the Raft messages in queue.
	inboxBytes int
	closed     bool
	// failed is the error that stopped the event loop, or nil.
	failed error

	// status is the state that the event loop last published. The loop is its only writer, and so
	// may read it without the lock.
	status journal.Status
	// voters is a copy of the event loop's voter set, for other goroutines to read.
	voters metalog.VoterSet
	stall  voterStall
	// changed is closed to wake the callers of await. It is nil while no caller waits.
	changed chan struct{}

	// mayAppend is true while Append accepts batches of status.Epoch.
	mayAppend bool
	// leadChanges is incremented each time this node gains or loses the right to append as the
	// leader.
	leadChanges uint64
	// nextOffset is the offset at which the next Append must start.
	nextOffset int64

	// directoryIDs stores the directory id that each node gave in its latest message.
	directoryIDs map[int32]journal.DirectoryID
	// runsApache is true for the ids of the other voters that run Apache Kafka.
	runsApache map[int32]bool
	observers  map[journal.VoterKey]*replica
	// awaited counts, for each observer, the calls of ChangeVoters that wait for it to catch up.
	awaited map[journal.VoterKey]int
	// removalEnd is 0 until another voter reports that this node was removed from the quorum. It is
	// then the offset just after that committed change.
	removalEnd int64
}

var (
	_ journal.Journal = (*Engine)(nil)
	_ journal.Quorum  = (*Engine)(nil)
)

const (
	// electionTicks is the number of ticks in one election timeout.
	electionTicks = 10
	// maxInboxBytes limits the total size of the Raft messages queued for the event loop. Further
	// messages are dropped, and Raft resends them.
	maxInboxBytes = 64 << 20
)

// Open opens a voter's metadata log, or creates an empty log. The engine does nothing until Start.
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

// openOn is like Open, but uses a log that is already open. It closes the log if it fails.
func openOn(o Options, l *metalog.Log) (*Engine, error) {
	loop, err := newEventLoop(o, l)
	if err != nil {
		return nil, err
	}
	loop.startLoop = func() {
		loop.links.start()
		go loop.run()
	}
	return loop.Engine, nil
}

// newEventLoop returns an event loop with its Engine. It closes the log if it fails.
func newEventLoop(o Options, l *metalog.Log) (*eventLoop, error) {
	e := &Engine{o: o, dir: o.logDir(), reader: l, closeLog: l.Close, wake: make(chan struct{}, 1)}
	e.shared = sharedState{
		directoryIDs: map[int32]journal.DirectoryID{}, runsApache: map[int32]bool{},
		observers: map[journal.VoterKey]*replica{}, awaited: map[journal.VoterKey]int{},
	}
	loop := &eventLoop{Engine: e, log: l, leader: -1, replicas: map[int32]*replica{}}
	if err := loop.openRaft(); err != nil {
		l.Close()
		return nil, err
	}
	loop.setStatus()
	return loop, nil
}

// explainCorrupt extends an ErrCorrupt with advice on refetching the log, if other voters are
// configured.
func explainCorrupt(o *Options, err error) error {
	if others := configured(o).Others(o.NodeID); len(others) > 0 && errors.Is(err, journal.ErrCorrupt) {
		ids := metalog.VoterSet{Voters: others}.IDs()
		return fmt.Errorf(
			"%w; this node is one of several voters: if the others (%v) work, move %s out of %s, and this node fetches the log from them",
			err, ids, o.logDir(), o.Dir)
	}
	return err
}

func (e *eventLoop) openRaft() (err error) {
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
		// This node was an observer. The Observer flag in the quorum-state file promises that the
		// whole log is committed. Clear it before this voter can append an uncommitted batch, or a
		// later start as an observer would apply that batch.
		e.quorum.Observer = false
		if err := e.saveQuorum(); err != nil {
			return err
		}
	}
	if err := e.openJoining(found); err != nil {
		return err
	}
	e.applied = e.log.FirstIndex() - 1
	if e.log.LastEpoch() > e.quorum.LeaderEpoch {
		// The log has a newer epoch than the quorum-state file. The node fetched those batches as
		// an observer, and observers do not update the file. Copy the log's epoch into the quorum
		// state here. The Raft library starts at this epoch and reports only changes, so it would
		// never trigger the update.
		e.quorum.LeaderEpoch, e.quorum.VotedID, e.quorum.LeaderID = e.log.LastEpoch(), -1, -1
	}
	vote := e.quorum.VotedID
	if vote < 0 {
		// Apache Kafka clears its vote once it knows the leader. Assume a vote for that leader, so
		// that this node cannot vote twice in the epoch.
		vote = e.quorum.LeaderID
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
		ElectionTick:              electionTicks, // A sole voter needs no ticks; Campaign elects it.
		HeartbeatTick:             1,
		MaxSizePerMsg:             1 << 20,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          16 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		// The Raft library would silently replace a change of the voters with an empty entry if it
		// overlaps another change. Turn that check off; proposeChange prevents such overlaps
		// itself.
		DisableConfChangeValidation: true,
		Logger:                      raftLogger{e.o.Logger},
	})
	return err
}

// Start implements journal.Journal.
func (e *Engine) Start(h journal.Handler) error {
	e.shared.mu.Lock()
	if e.shared.closed || e.done != nil {
		e.shared.mu.Unlock()
		return journal.ErrClosed
	}
	e.handler = h
	e.unwatch = e.o.Problems.Watch(e.reportProblems)
	e.done = make(chan struct{})
	if !e.isStepped() {
		e.links = newLinks(e)
	}
	e.shared.mu.Unlock()
	e.startLoop()
	return nil
}

// Append implements journal.Journal.
func (e *Engine) Append(epoch int32, offset, timestampMs int64, values [][]byte) error {
	batch, err := journal.Encode(epoch, offset, timestampMs, values)
	if err != nil {
		return err
	}
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	switch {
	case e.shared.failed != nil:
		return e.shared.failed
	case e.shared.closed:
		return journal.ErrClosed
	case !e.shared.mayAppend || e.shared.status.Epoch != epoch:
		return fmt.Errorf("%w: at epoch %d", journal.ErrNotLeader, epoch)
	case offset != e.shared.nextOffset:
		return fmt.Errorf("%w: offset %d, the end is %d", journal.ErrUnexpectedOffset, offset, e.shared.nextOffset)
	}
	e.shared.nextOffset = batch.NextOffset()
	turn := e.shared.leadChanges
	e.shared.queue = append(e.shared.queue, func(loop *eventLoop) error { loop.propose(batch, turn); return nil })
	wake.Up(e.wake)
	return nil
}

// propose hands a batch from Append to Raft. It drops the batch if the leadership has changed since
// Append queued it. The turn argument is the value of e.shared.leadChanges at that time.
func (e *eventLoop) propose(b record.Batch, turn uint64) {
	e.shared.mu.Lock()
	current := turn == e.shared.leadChanges
	e.shared.mu.Unlock()
	// Drop the batch if this node has stopped acting as leader since the batch was built, even
	// briefly and within the same epoch. The controller has then discarded the state on which the
	// batch is based. No error is returned, because Handler.Follow tells the controller that it no
	// longer leads.
	if status := e.node.BasicStatus(); !current || !e.handlerLeads ||
		status.GetTerm() != uint64(b.LeaderEpoch()) || b.BaseOffset() != e.tail {
		return
	}
	if err := e.node.Propose(b); err != nil {
		// Raft has dropped the batch, because this node has just lost the leadership or is
		// transferring it. Stop the controller from appending, since its later batches build on
		// this one.
		e.o.Logger.Warn("dropped a batch of the metadata log: this node no longer leads", "offset", b.BaseOffset(), "error", err)
		e.revokeLead()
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
	doErr := e.do(ctx, func(loop *eventLoop) error {
		c, voters, err = loop.log.CheckpointFor(s, loop.applied)
		return nil
	})
	if doErr != nil {
		return doErr
	}
	if err != nil || c.Index == 0 {
		return err
	}
	// Write the file outside the event loop, so that a large snapshot does not delay heartbeats. It
	// contains only committed records, so no truncation can invalidate it meanwhile. The file is
	// synced before Compact and Clean discard the entries that it replaces.
	if err := metalog.WriteCheckpoint(e.o.FS, e.dir, c, voters, s, e.o.Now().UnixMilli()); err != nil {
		return err
	}
	return e.do(ctx, func(loop *eventLoop) error {
		if err := loop.log.Compact(c); err != nil {
			return err
		}
		loop.setStatus()
		return loop.log.Clean(e.o.RetentionBytes, e.o.RetentionMs, e.o.Now().UnixMilli())
	})
}

// Status implements journal.Journal.
func (e *Engine) Status() journal.Status {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	return e.shared.stall.adjust(e.shared.status)
}

// Close implements journal.Journal.
func (e *Engine) Close() error {
	e.shared.mu.Lock()
	if e.shared.closed {
		e.shared.mu.Unlock()
		return nil
	}
	e.shared.closed, e.shared.mayAppend = true, false
	done := e.done
	wake.Up(e.wake)
	e.shared.mu.Unlock()
	if done == nil {
		e.closeLog()
		return nil
	}
	e.unwatch()
	if e.isStepped() {
		e.stepLoop()
	}
	<-done
	if e.links != nil {
		e.links.close()
	}
	return nil
}

// enqueue schedules f on the event loop. It returns false if the engine has stopped. An error from
// f stops the engine.
func (e *Engine) enqueue(f func(*eventLoop) error) bool {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	if e.shared.closed || e.shared.failed != nil {
		return false
	}
	e.shared.queue = append(e.shared.queue, f)
	wake.Up(e.wake)
	return true
}

// do is like enqueue, but waits for f and returns its error. If ctx ends first, f may still run
// later.
func (e *Engine) do(ctx context.Context, f func(*eventLoop) error) error {
	ran := make(chan error, 1)
	if !e.enqueue(func(loop *eventLoop) error { err := f(loop); ran <- err; return err }) {
		return journal.ErrClosed
	}
	if e.isStepped() {
		e.stepLoop()
	}
	return journal.Await(ctx, ran, e.done)
}
