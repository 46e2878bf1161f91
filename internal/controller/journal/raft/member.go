package raft

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"gregor/internal/controller/journal"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Member is the journal of a controller whose role can change at run time (KIP-853). It delegates
// to an Engine while the controller is a voter, and to an Observer before it is added and after it
// is removed. The handler sees one continuous log across these role changes.
type Member struct {
	o       ObserverOptions
	relay   relay
	changes sync.WaitGroup

	mu sync.Mutex
	// Exactly one of engine and observer is set, except during a role change, when both are nil.
	engine   *Engine
	observer *Observer
	// last is the status to report during a role change.
	last journal.Status
	// changed is closed when the running role change ends. It is nil at other times.
	changed chan struct{}
	started bool
	closed  bool
}

var (
	_ journal.Journal = (*Member)(nil)
	_ journal.Quorum  = (*Member)(nil)
)

// errChanging refuses requests during a change between voter and observer.
var errChanging = fmt.Errorf("%w: this node is changing between voter and observer; try again", kerr.BrokerNotAvailable)

// OpenMember opens a controller's metadata log. If the options list bootstrap servers but no static
// voters, the voter set is read from the log. This node is then an observer until that set includes
// it.
func OpenMember(o ObserverOptions) (*Member, error) {
	m := &Member{}
	o.Follow = len(o.Voters) == 0 && len(o.Bootstrap) > 0
	o.Self.bootstrap = o.Bootstrap
	o.Removed = func() { m.change(false) }
	o.added = func() { m.change(true) }
	m.o = o
	o.setDefaults()
	l, err := openVoterLog(&o.Options)
	if err != nil {
		return nil, err
	}
	// o.Seen identifies the newest committed batch that this node remembers. If the local log lacks
	// that batch, it may conflict with the quorum's log. In that case start as an observer, and
	// vote again only after comparing the log with the leader's; see returnToVoters.
	doubtful := l.EndOffset() > 0 && len(l.Voters().Others(o.NodeID)) > 0 && l.Lacks(o.Seen)
	if opensAsVoter(&o.Options, l) && !doubtful {
		m.engine, err = openOn(o.Options, l)
	} else {
		l.Close()
		m.observer, err = OpenObserver(o)
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

// current returns the active engine or observer. Both are nil during a role change.
func (m *Member) current() (*Engine, *Observer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.engine, m.observer
}

// journal returns the active engine or observer, or nil during a role change.
func (m *Member) journal() journal.Journal {
	if e, o := m.current(); e != nil {
		return e
	} else if o != nil {
		return o
	}
	return nil
}

// change makes the member a voter or an observer, in the background.
func (m *Member) change(vote bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || !m.started || m.changed != nil || (m.engine != nil) == vote {
		return
	}
	if m.observer != nil && (m.observer.lacksSeenRecords.Load() || m.observer.lacksRemoval()) {
		// It is too early to become a voter. The observer calls this again when it has caught up.
		return
	}
	old := journal.Journal(m.observer)
	if m.engine != nil {
		old = m.engine
	}
	m.last = old.Status()
	m.engine, m.observer, m.changed = nil, nil, make(chan struct{})
	m.changes.Go(func() {
		e, o, err := m.reopen(old, vote)
		m.mu.Lock()
		m.engine, m.observer = e, o
		close(m.changed)
		m.changed = nil
		m.mu.Unlock()
		if err != nil {
			m.relay.Fail(err)
		}
	})
}

func (m *Member) reopen(old journal.Journal, vote bool) (e *Engine, o *Observer, err error) {
	if err := old.Close(); err != nil {
		return nil, nil, err
	}
	if !vote {
		m.relay.Follow(m.last.Epoch, -1)
		options := m.o
		// The engine's event loop has ended, so removalEnd can be read without the lock.
		options.committed, options.removalEnd = m.last.Committed, old.(*Engine).shared.removalEnd
		if o, err = OpenObserver(options); err == nil {
			err = o.Start(&m.relay)
		}
		return nil, o, err
	}
	options := m.o.Options
	// Joining and NeverVoted describe a node whose log was empty when the process started. They no
	// longer apply, because the node has since filled its log as an observer. The quorum-state file
	// now records whether the node may vote.
	options.Joining, options.NeverVoted = false, false
	if e, err = Open(options); err == nil {
		err = e.Start(&m.relay)
	}
	return e, nil, err
}

// Start implements journal.Journal.
func (m *Member) Start(h journal.Handler) error {
	m.relay.Handler = h
	m.mu.Lock()
	m.started = true
	m.mu.Unlock()
	return m.journal().Start(&m.relay)
}

// Append implements journal.Journal.
func (m *Member) Append(epoch int32, offset, timestampMs int64, values [][]byte) error {
	if e, _ := m.current(); e != nil {
		return e.Append(epoch, offset, timestampMs, values)
	}
	return fmt.Errorf("%w: at epoch %d: this node does not vote", journal.ErrNotLeader, epoch)
}

// Campaign implements journal.Journal.
func (m *Member) Campaign() {
	if e, _ := m.current(); e != nil {
		e.Campaign()
	}
}

// Resign implements journal.Journal.
func (m *Member) Resign(ctx context.Context) error {
	if e, _ := m.current(); e != nil {
		return e.Resign(ctx)
	}
	return nil
}

// Save implements journal.Journal. If a role change interrupts it, it waits for the change and
// retries.
func (m *Member) Save(ctx context.Context, s journal.Snapshot) error {
	for {
		j := m.journal()
		if j != nil {
			err := j.Save(ctx, s)
			if !errors.Is(err, journal.ErrClosed) || j == m.journal() {
				return err
			}
		}
		m.mu.Lock()
		changed := m.changed
		m.mu.Unlock()
		if changed == nil {
			if m.journal() == nil {
				return journal.ErrClosed
			}
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Status implements journal.Journal.
func (m *Member) Status() journal.Status {
	if j := m.journal(); j != nil {
		return j.Status()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// Close implements journal.Journal.
func (m *Member) Close() error {
	m.mu.Lock()
	first := !m.closed
	m.closed = true
	m.mu.Unlock()
	m.changes.Wait()
	if j := m.journal(); j != nil && first {
		return j.Close()
	}
	return nil
}

// doesNotVote is the suffix of the error text with which an observer refuses Raft messages.
const doesNotVote = "does not vote"

// Handle processes Raft messages from a voter.
//
// If this node is an observer and the request is addressed to its directory id, the node has been
// added to the quorum. It then becomes a voter at once. Waiting to read the new voter set from the
// log could deadlock: observers fetch only committed batches, and the commit may need this node's
// acknowledgement.
func (m *Member) Handle(r *MessageRequest) *MessageResponse {
	e, o := m.current()
	if e != nil {
		return e.Handle(r)
	}
	resp := &MessageResponse{Version: r.Version, VotersOffset: -1}
	err := errChanging
	if o != nil {
		if err = checkAddressee(&m.o.Options, r); err == nil && r.ToDirectory == m.o.DirectoryID {
			if !r.hasOnlyResponses() {
				m.change(true)
			}
			return resp
		} else if err == nil {
			err = fmt.Errorf("%w: node %d %s", kerr.InconsistentVoterSet, m.o.NodeID, doesNotVote)
		}
	}
	resp.fail(err)
	return resp
}

// RunsApache is like [Engine.RunsApache], but returns false while this node is not a voter.
func (m *Member) RunsApache(id int32) bool {
	e, _ := m.current()
	return e != nil && e.RunsApache(id)
}

// AnswerApache answers a voter that runs Apache Kafka, see [Engine.AnswerApache].
func (m *Member) AnswerApache(ctx context.Context, req kmsg.Request) kmsg.Response {
	if e, _ := m.current(); e != nil {
		return e.AnswerApache(ctx, req)
	}
	if q, err := parseApacheRequest(&m.o.Options, req); err == nil && q.toDirectory == m.o.DirectoryID {
		// The request is addressed to this node's directory id, so the node has been added to the
		// quorum. Switch from observer to voter.
		m.change(true)
	}
	return refusal(req, kerr.BrokerNotAvailable)
}

// PeerGone is like [Engine.PeerGone], but does nothing while this node is not a voter.
func (m *Member) PeerGone(id int32) {
	if e, _ := m.current(); e != nil {
		e.PeerGone(id)
	}
}

// Describe implements journal.Quorum.
func (m *Member) Describe() journal.QuorumState {
	if e, _ := m.current(); e != nil {
		return e.Describe()
	}
	s := m.Status()
	q := journal.QuorumState{Leader: s.Leader, Epoch: s.Epoch, HighWatermark: s.Committed}
	for _, v := range m.Voters() {
		q.Voters = append(q.Voters, unknownProgress(v))
	}
	return q
}

func unknownProgress(v journal.Voter) journal.ReplicaState {
	return journal.ReplicaState{ID: v.ID, DirectoryID: v.DirectoryID, LogEndOffset: -1, LastFetchMs: -1, LastCaughtUpMs: -1}
}

// Voters implements journal.Quorum.
func (m *Member) Voters() []journal.Voter {
	if e, o := m.current(); e != nil {
		return e.Voters()
	} else if o != nil {
		return o.Voters()
	}
	return nil
}

// Address returns the host:port of the controller with the given id.
func (m *Member) Address(id int32) (string, bool) {
	if e, o := m.current(); e != nil {
		return e.Address(id)
	} else if o != nil {
		return o.Address(id)
	}
	return "", false
}

// ReadLog implements journal.Quorum. It returns ErrNotLeader if this node is not a voter.
func (m *Member) ReadLog(from journal.FetchPosition, maxBytes int) (journal.LogRead, error) {
	if e, _ := m.current(); e != nil {
		return e.ReadLog(from, maxBytes)
	}
	return journal.LogRead{}, fmt.Errorf("%w: this node does not vote", journal.ErrNotLeader)
}

// ReadSnapshot implements journal.Quorum.
func (m *Member) ReadSnapshot(id journal.SnapshotID, position int64, maxBytes int) ([]byte, int64, error) {
	if e, _ := m.current(); e != nil {
		return e.ReadSnapshot(id, position, maxBytes)
	}
	return nil, 0, fmt.Errorf("%w: this node does not vote", journal.ErrSnapshotNotFound)
}

// WaitCommitted implements journal.Quorum.
func (m *Member) WaitCommitted(ctx context.Context, above int64) error {
	if e, _ := m.current(); e != nil {
		return e.WaitCommitted(ctx, above)
	}
	return fmt.Errorf("%w: this node does not vote", journal.ErrNotLeader)
}

// ObserverFetched implements journal.Quorum.
func (m *Member) ObserverFetched(id int32, dir journal.DirectoryID, offset, nowMs int64) {
	if e, _ := m.current(); e != nil {
		e.ObserverFetched(id, dir, offset, nowMs)
	}
}

// ChangeVoters implements journal.Quorum.
func (m *Member) ChangeVoters(ctx context.Context, change journal.VoterChange) error {
	if e, _ := m.current(); e != nil {
		return e.ChangeVoters(ctx, change)
	}
	return fmt.Errorf("%w: this node does not vote", journal.ErrNotLeader)
}

// relay forwards the metadata log's events to the handler. When this node switches between voter
// and observer, the log is replayed. relay then skips the snapshots and batches that the handler
// already has.
type relay struct {
	journal.Handler
	end int64 // end is the offset after the last record that the handler has.
}

func (r *relay) Load(s journal.Snapshot) error {
	if s.LastOffset < r.end {
		return nil
	}
	r.end = s.LastOffset + 1
	return r.Handler.Load(s)
}

func (r *relay) Commit(batches []journal.Batch) error {
	for len(batches) > 0 && batches[0].LastOffset < r.end {
		batches = batches[1:]
	}
	if len(batches) == 0 {
		return nil
	}
	r.end = batches[len(batches)-1].LastOffset + 1
	return r.Handler.Commit(batches)
}
