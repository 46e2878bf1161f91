package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/neterr"
	"gregor/internal/base/wake"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// links are the connections of this node to the other voters. Messages may be lost; Raft sends them
// again.
type links struct {
	e      *Engine
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	to     map[int32]*link
	closed bool

	// own contains this node's endpoints as the metadata log should list them. It is nil until
	// keepEndpoints has chosen them.
	own atomic.Pointer[[]journal.Endpoint]
	// ownIsFinal is true once the endpoints above are settled, and need not be chosen again. Only
	// the goroutine of keepEndpoints uses it.
	ownIsFinal bool

	// These fields cancel the running snapshot download, and signal that it has ended. Only the
	// event loop uses them.
	stop context.CancelFunc
	over chan struct{}
}

// link is the connection to one voter. It stays open even when idle, so that a follower notices
// immediately when the leader's process ends.
type link struct {
	s      *links
	id     int32
	cancel context.CancelFunc
	wake   chan struct{} // signaled when a request is queued
	// isMisdirected is true if the latest response says that it is not from the voter.
	isMisdirected atomic.Bool

	mu   sync.Mutex
	at   voterAddresses
	turn int        // turn selects the next alternative address to try.
	conn *peer.Conn // conn is the latest connection, and may be closed.
	// confirmed is true if the remote end of conn has identified itself as the expected voter.
	confirmed bool
	queue     []*MessageRequest
	size      int
	// lastResponse is the error text of the voter's latest response. It is kept to avoid logging
	// the same error again.
	lastResponse string
}

const (
	// maxLinkBytes limits the size of the messages queued for one voter.
	maxLinkBytes = 32 << 20
	minRedial    = 20 * time.Millisecond
	maxRedial    = 500 * time.Millisecond
	// partBytes is the number of bytes that one FetchSnapshot request asks for.
	partBytes = 1 << 20
)

func newLinks(e *Engine) *links {
	ctx, cancel := context.WithCancel(context.Background())
	return &links{e: e, ctx: ctx, cancel: cancel, to: map[int32]*link{}}
}

// start launches two background tasks:
//   - keepEndpoints keeps this voter's addresses in the metadata log up to date.
//   - takeBack re-adds the voters that `gregor recover` removed from the quorum.
func (s *links) start() {
	if s.e.o.Self.Identity != nil {
		s.wg.Go(func() { s.keepEndpoints(s.ctx) })
		s.wg.Go(func() { s.takeBack(s.ctx) })
	}
}

// maxUnlisted limits the number of links to nodes outside the voter set.
const maxUnlisted = 16

// addUnlisted records the address of the sender of a Raft message, so that this node can respond.
// The sender may be a new voter whose addition is not in this node's log yet, or a known voter
// whose address has changed.
func (e *eventLoop) addUnlisted(from journal.Voter) {
	at, _ := from.Endpoint(e.o.Listener)
	if e.links == nil || at.Host == "" {
		return
	}
	if e.voters.Find(from.ID) != nil {
		if l := e.links.link(from.ID); l != nil {
			l.announce(at.Addr())
		}
		return
	}
	from.Endpoints = []journal.Endpoint{at}
	i := slices.IndexFunc(e.unlisted, func(v journal.Voter) bool { return v.ID == from.ID })
	switch {
	case i >= 0 && e.unlisted[i].Endpoints[0] == at:
		return
	case i >= 0:
		e.unlisted[i] = from
	case len(e.unlisted) < maxUnlisted:
		e.unlisted = append(e.unlisted, from)
	}
	e.connect()
}

// connect ensures that there is a link to every other voter, and to the nodes outside the voter set
// that have sent Raft messages. It closes all other links.
func (e *eventLoop) connect() {
	s := e.links
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	others := metalog.VoterSet{Voters: e.voters.Others(e.o.NodeID)}
	for _, g := range e.unlisted {
		if others.Find(g.ID) == nil {
			others.Voters = append(others.Voters, g)
		}
	}
	for id, l := range s.to {
		if v := others.Find(id); v == nil || len(v.Endpoints) == 0 {
			l.cancel()
			delete(s.to, id)
		}
	}
	for _, v := range others.Voters {
		if len(v.Endpoints) == 0 {
			continue
		}
		at := e.addressesOf(v)
		if l := s.to[v.ID]; l != nil {
			l.move(at)
			continue
		}
		ctx, cancel := context.WithCancel(s.ctx)
		l := &link{s: s, id: v.ID, at: at, cancel: cancel, wake: make(chan struct{}, 1)}
		s.to[v.ID] = l
		s.wg.Go(func() { l.run(ctx) })
	}
}

// link returns the link to a voter; nil if there is none.
func (s *links) link(id int32) *link {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.to[id]
}

// send queues a message. It returns false if the queue is full or there is no link.
func (s *links) send(r *MessageRequest) bool {
	l := s.link(r.To)
	if l == nil {
		return false
	}
	size := len(r.Messages[0])
	l.mu.Lock()
	room := l.size == 0 || l.size+size <= maxLinkBytes
	if room {
		l.queue = append(l.queue, r)
		l.size += size
	}
	l.mu.Unlock()
	wake.Up(l.wake)
	return room
}

// call sends a request to a voter that runs Apache Kafka.
func (s *links) call(c call) {
	conn := s.conn(c.to)
	if conn == nil {
		c.done(nil, peer.ErrClosed)
		return
	}
	if v, ok := c.req.(*kmsg.VoteRequest); ok && v.Topics[0].Partitions[0].PreVote {
		// Before version 2 (Kafka 4.0) the request has no PreVote field, and would ask for a real
		// vote.
		if version, _ := conn.Version(v); version < 2 {
			c.done(nil, peer.ErrUnsupported)
			return
		}
	}
	conn.Send(c.req, c.done)
}

// conn returns the open connection to a voter; nil if there is none.
func (s *links) conn(id int32) *peer.Conn {
	l := s.link(id)
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil || l.conn.Err() != nil {
		return nil
	}
	return l.conn
}

func (l *link) take() []*MessageRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue := l.queue
	l.queue, l.size = nil, 0
	return queue
}

func (s *links) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.wg.Wait()
}

func (l *link) run(ctx context.Context) {
	e := l.s.e
	redial := backoff.Backoff{First: minRedial, Max: maxRedial}
	gone := false // gone is true once PeerGone was called for the current outage.
	wasOutdated := false
	for ctx.Err() == nil {
		conn, err := l.find(ctx)
		// An outdated voter gets no messages, so it waits without registering, and without being
		// refused by the active controller.
		isOutdated := errors.Is(err, peer.ErrOutdated)
		if isOutdated && !wasOutdated {
			e.o.Logger.Warn("refusing an outdated node", "node", l.id, "error", err.Error())
		}
		wasOutdated = isOutdated
		if err != nil {
			if neterr.IsRefused(err) && !gone {
				gone = true
				e.PeerGone(l.id)
			}
			e.o.Logger.Debug("cannot connect to a voter", "voter", l.id, "error", err)
			if lost := l.take(); len(lost) > 0 {
				e.unreachable(l.id)
			}
			redial.Wait(ctx)
			continue
		}
		redial.Reset()
		gone = false
		l.mu.Lock()
		l.conn, l.confirmed = conn.Conn, !conn.unconfirmed
		l.mu.Unlock()
		e.setRunsApache(l.id, conn.IsApacheController())
		e.peerUp(l.id)
		l.serve(ctx, conn)
		conn.Close()
		l.isMisdirected.Store(false)
		e.problems.Clear(health.QuorumDegraded, l.rejection())
		e.unreachable(l.id)
	}
}

func (o *Options) dial(ctx context.Context, addr string) (*peer.Conn, error) {
	ctx, cancel := clock.WithSilenceLimit(ctx, o.connectTimeout())
	defer cancel()
	return peer.DialMember(ctx, o.peerOptions(addr))
}

// connectTimeout is the time allowed for each step in which a running node accepts a connection or
// identifies itself.
func (o *Options) connectTimeout() time.Duration { return max(o.ElectionTimeout, time.Second) }

func (o *Options) peerOptions(addr string) peer.Options {
	return peer.Options{
		Addr: addr, ClientID: o.ClientID, Dial: o.Dial, Logger: o.Logger,
		// Give up a connection on which requests stay unanswered for this long. Raft makes no
		// progress on it, and a new connection may work.
		Timeout: max(5*o.ElectionTimeout, 5*time.Second),
	}
}

// serve sends the queued requests on conn. It returns when the connection ends or the voter's
// address changes. If the process at the other end has not identified itself as the expected voter,
// serve returns after maxRedial at the latest, so that the caller dials again.
func (l *link) serve(ctx context.Context, conn voterConn) {
	var lookAgain <-chan time.Time
	if conn.unconfirmed {
		lookAgain = time.After(maxRedial)
	}
	for {
		select {
		case <-l.wake:
		case <-lookAgain:
			if conn.unconfirmed || l.isMisdirected.Load() && l.leadsElsewhere(ctx, conn.Addr()) {
				return
			}
			lookAgain = nil
		case <-conn.Done():
			return
		case <-ctx.Done():
			return
		}
		if lookAgain == nil && l.isMisdirected.Load() {
			lookAgain = time.After(maxRedial)
		}
		l.mu.Lock()
		moved := l.at.stored != conn.stored && l.at.stored != conn.Addr()
		l.mu.Unlock()
		if moved {
			return
		}
		for _, r := range coalesce(l.take()) {
			// Drop Raft messages that were queued before the voter was known to run Apache Kafka.
			if !conn.IsApacheController() {
				conn.Send(r, l.answered)
			}
		}
	}
}

// coalesce merges consecutive single-message requests into larger requests of limited size.
func coalesce(queue []*MessageRequest) (requests []*MessageRequest) {
	const maxBytes = 1 << 20
	size := 0
	for _, r := range queue {
		n := len(r.Messages[0])
		if last := len(requests) - 1; last >= 0 && size+n <= maxBytes &&
			len(requests[last].Messages) < maxMessages && requests[last].ToDirectory == r.ToDirectory {
			requests[last].Messages = append(requests[last].Messages, r.Messages[0])
			requests[last].Offsets = append(requests[last].Offsets, r.Offsets...)
			size += n
			continue
		}
		requests = append(requests, r)
		size = n
	}
	return requests
}

func (l *link) answered(resp kmsg.Response, err error) {
	if err != nil {
		return // The connection has ended. l.run will reconnect.
	}
	r := resp.(*MessageResponse)
	l.isMisdirected.Store(r.isFromAnotherNode())
	if r.isFromAnotherNode() {
		wake.Up(l.wake)
	}
	if r.VotersOffset >= 0 {
		l.s.e.reportRemoval(l.id, r.VotersOffset)
	}
	l.mu.Lock()
	repeated := r.Text == l.lastResponse
	l.lastResponse = r.Text
	l.mu.Unlock()
	if r.ErrorCode == 0 || r.ErrorCode == kerr.BrokerNotAvailable.Code {
		if !repeated {
			l.s.e.problems.Clear(health.QuorumDegraded, l.rejection())
		}
		return
	}
	l.s.e.problems.Set(health.QuorumDegraded, l.rejection(), r.Text)
	switch {
	case repeated:
	case strings.HasSuffix(r.Text, doesNotVote): // This is normal just before a node becomes a voter.
		l.s.e.o.Logger.Info("a node follows as an observer, and does not vote yet", "node", l.id)
	default:
		l.s.e.o.Logger.Error("a voter rejects the messages of this node",
			"voter", l.id, "error", kerr.ErrorForCode(r.ErrorCode), "reason", r.Text)
	}
}

// rejection returns the name of the health problem that is reported when this voter rejects this
// node's messages.
func (l *link) rejection() string { return fmt.Sprintf("voter %d rejects messages", l.id) }

// fetch downloads a snapshot from the leader in the background, on a dedicated connection. The
// event loop then calls endFetch with the result.
func (s *links) fetch(f *download) {
	s.mu.Lock()
	l, closed := s.to[f.leader], s.closed
	s.mu.Unlock()
	if closed {
		return
	}
	ctx, cancel := context.WithCancel(s.ctx)
	over := make(chan struct{})
	s.stop, s.over = cancel, over
	s.wg.Go(func() {
		defer close(over)
		defer cancel()
		err := fmt.Errorf("voter %d has no known address", f.leader)
		if l != nil {
			err = l.fetch(ctx, f)
		}
		s.e.enqueue(func(loop *eventLoop) error { return loop.endFetch(f, err) })
	})
}

// stopFetch cancels the running snapshot download, and waits for its goroutine.
func (s *links) stopFetch() {
	if s.stop != nil {
		s.stop()
		<-s.over
	}
}

func (l *link) fetch(ctx context.Context, f *download) error {
	// The process at this address may not have confirmed that it is the expected voter. That does
	// no harm, because only the leader serves FetchSnapshot.
	addr, _ := l.address()
	conn, err := l.s.e.o.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for {
		resp, err := conn.Do(ctx, partRequest(l.s.e.o.NodeID, int32(f.offer.Load().GetTerm()), f.c.ID(), f.pos))
		if err != nil {
			return err
		}
		data, size, err := partOf(resp.(*kmsg.FetchSnapshotResponse), f.pos)
		if err != nil {
			return err
		}
		if done, err := f.writePart(data, size); done || err != nil {
			return err
		}
	}
}

// partRequest builds a FetchSnapshot request for the bytes from position on (KIP-630).
func partRequest(node, epoch int32, id journal.SnapshotID, position int64) *kmsg.FetchSnapshotRequest {
	req := kmsg.NewPtrFetchSnapshotRequest()
	req.ReplicaID, req.MaxBytes = node, partBytes
	p := kmsg.NewFetchSnapshotRequestTopicPartition()
	p.CurrentLeaderEpoch, p.Position = epoch, position
	p.SnapshotID.EndOffset, p.SnapshotID.Epoch = id.End, id.Epoch
	t := kmsg.NewFetchSnapshotRequestTopic()
	t.Topic, t.Partitions = ident.MetadataTopic, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

// partOf returns the bytes in a FetchSnapshot response, and the total size of the snapshot file.
func partOf(resp *kmsg.FetchSnapshotResponse, position int64) (data []byte, size int64, err error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, 0, fmt.Errorf("%w: FetchSnapshot answered for %d topics", errBadMessage, len(resp.Topics))
	}
	part := resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(part.ErrorCode); err != nil {
		return nil, 0, err
	}
	if part.Position != position {
		return nil, 0, fmt.Errorf("%w: FetchSnapshot of position %d answered with %d", errBadMessage, position, part.Position)
	}
	return part.Bytes, part.Size, nil
}
