package raft

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kerr"
)

// voterAddresses lists the addresses at which another voter may be listening.
//
// The metadata log stores each voter's address. If the address changes, only a leader can update
// the log, but electing a leader may need that voter. So this node also tries the address that the
// voter gives in its own messages, and the controller addresses in the configuration. It uses one
// of these only if the process there has the voter's node id and directory id.
//
// A process that runs on a copy of the voter's directory has the same ids. The stored address is
// always tried first, so the copy receives no messages while the real voter responds.
type voterAddresses struct {
	voter journal.Voter
	// stored is the voter's address in the log, or in controller.quorum.voters if the log names no
	// voters.
	stored string
	// announced is the address that the voter gave for itself in its latest message.
	announced string
	// configured is the voter's address in controller.quorum.voters.
	configured string
	// bootstrap contains controller.quorum.bootstrap.servers. These addresses have no node ids, so
	// the voter may be at any of them.
	bootstrap []string
}

func (e *Engine) addressesOf(v journal.Voter) voterAddresses {
	at := voterAddresses{voter: v, stored: v.Addr(e.o.Listener)}
	if named := configured(&e.o).Find(v.ID); named != nil {
		at.configured = named.Addr(e.o.Listener)
	}
	for _, addr := range e.o.Self.bootstrap {
		if addr != e.o.Self.addr(e.o.Listener) {
			at.bootstrap = append(at.bootstrap, addr)
		}
	}
	return at
}

// alternatives returns the addresses to try besides the stored address. It returns nil for a voter
// without a directory id, because only its configured address identifies such a voter.
func (w voterAddresses) alternatives() (list []string) {
	if w.voter.DirectoryID == (journal.DirectoryID{}) {
		return nil
	}
	for _, addr := range append([]string{w.announced, w.configured}, w.bootstrap...) {
		if addr != "" && addr != w.stored && !slices.Contains(list, addr) {
			list = append(list, addr)
		}
	}
	return list
}

// move replaces the known addresses of the voter after the voter set has changed. It keeps the
// address that the voter gave in its own latest message.
func (l *link) move(at voterAddresses) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at.announced = l.at.announced
	l.at = at
}

// announce records the address that the voter has given for itself in a message. If the address is
// new, tryAlternative dials it next.
func (l *link) announce(addr string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.at.announced != addr {
		l.at.announced, l.turn = addr, 0
	}
}

// address returns the address of the open connection, or the voter's stored address if there is no
// connection. ok is false if the connected process has not confirmed that it is the voter.
func (l *link) address() (addr string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && l.conn.Err() == nil {
		return l.conn.Addr(), l.confirmed
	}
	return l.at.stored, true
}

// voterConn is a connection to one of the possible addresses of a voter.
type voterConn struct {
	*peer.Conn
	// stored is the address that the voter set had for the voter when the connection was opened.
	stored string
	// unconfirmed is true if the remote process has not confirmed that it is the voter.
	unconfirmed bool
}

// find connects to the voter. It tries the address in the voter set, and then one alternative
// address. At each, it asks the remote process to confirm that it is the voter.
//
// If neither confirms, find returns the connection to the first address, marked as unconfirmed, or
// that address's error. Messages are still sent on an unconfirmed connection, so that the errors in
// the responses get logged.
func (l *link) find(ctx context.Context) (voterConn, error) {
	e := l.s.e
	l.mu.Lock()
	at := l.at
	l.mu.Unlock()
	first, err := e.o.dial(ctx, at.stored)
	if err == nil && (at.voter.DirectoryID == journal.DirectoryID{} || first.IsApacheController() || e.confirmVoter(ctx, first, at.voter)) {
		return voterConn{Conn: first, stored: at.stored}, nil
	}
	if conn := l.tryAlternative(ctx); conn != nil {
		if err == nil {
			first.Close()
		}
		e.o.Logger.Info("found a voter at another address than the metadata log has",
			"voter", l.id, "address", conn.Addr(), "stored", at.stored)
		return voterConn{Conn: conn, stored: at.stored}, nil
	}
	if err == nil && first.Err() != nil {
		first.Close()
		err = first.Err() // The connection may have ended because the other node is still starting.
	}
	return voterConn{Conn: first, stored: at.stored, unconfirmed: true}, err
}

// leadsElsewhere reports whether a new connection to addr no longer reaches a wrong node. A pod can
// get the former IP address of another pod, whose name then leads to it until DNS has caught up.
// The old connection stays open meanwhile, so that a wrong setting stays reported.
func (l *link) leadsElsewhere(ctx context.Context, addr string) bool {
	e := l.s.e
	conn, err := e.o.dial(ctx, addr)
	if err != nil {
		return true
	}
	defer conn.Close()
	if conn.IsApacheController() { // The wrong node runs gregor, so this is another one.
		return true
	}
	l.mu.Lock()
	voter := l.at.voter
	l.mu.Unlock()
	resp := e.askVoter(ctx, conn, voter)
	return resp == nil || !resp.isFromAnotherNode()
}

func (r *MessageResponse) isFromAnotherNode() bool {
	isWrongNode := r.ErrorCode == kerr.InconsistentVoterSet.Code && !strings.HasSuffix(r.Text, doesNotVote)
	return isWrongNode || r.ErrorCode == kerr.InconsistentClusterID.Code
}

// tryAlternative dials the next alternative address, and returns nil unless the voter is listening
// on it. It tries only one address per call, so that the stored address is retried soon.
func (l *link) tryAlternative(ctx context.Context) *peer.Conn {
	l.mu.Lock()
	at, turn := l.at, l.turn
	l.turn++
	l.mu.Unlock()
	list := slices.DeleteFunc(at.alternatives(), l.s.isConnected)
	if len(list) == 0 {
		return nil
	}
	addr := list[turn%len(list)]
	conn, err := l.s.e.o.dial(ctx, addr)
	if err != nil {
		return nil
	}
	// An Apache Kafka controller cannot be asked which voter it is. So accept the address if the
	// voter has announced it, or if it is configured for the voter. A wrong address is harmless,
	// because Apache Kafka refuses requests that are meant for another voter.
	found := addr == at.announced || addr == at.configured
	if !conn.IsApacheController() {
		found = l.s.e.confirmVoter(ctx, conn, at.voter)
	}
	if !found {
		conn.Close()
		return nil
	}
	return conn
}

// isConnected reports whether there is an open connection to addr whose remote process has
// confirmed that it is a voter.
func (s *links) isConnected(addr string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.to {
		l.mu.Lock()
		there := l.confirmed && l.conn.Err() == nil && l.conn.Addr() == addr
		l.mu.Unlock()
		if there {
			return true
		}
	}
	return false
}

// confirmVoter reports whether the process on conn is the voter v.
func (e *Engine) confirmVoter(ctx context.Context, conn *peer.Conn, v journal.Voter) bool {
	resp := e.askVoter(ctx, conn, v)
	return resp != nil && resp.ErrorCode == 0
}

// askVoter sends an empty Raft request addressed to v, which any other node refuses. The request
// also tells the receiver this node's address. The result is nil if no response comes.
func (e *Engine) askVoter(ctx context.Context, conn *peer.Conn, v journal.Voter) *MessageResponse {
	ctx, cancel := context.WithTimeout(ctx, e.o.connectTimeout())
	defer cancel()
	resp, err := conn.Do(ctx, e.emptyRequest(v))
	if err != nil {
		return nil
	}
	return resp.(*MessageResponse)
}

// emptyRequest returns a request to the voter that carries no Raft messages. It may be called on
// any goroutine.
func (e *Engine) emptyRequest(to journal.Voter) *MessageRequest {
	r := &MessageRequest{ClusterID: e.o.ClusterID, From: e.o.NodeID, To: to.ID, FromDirectory: e.o.DirectoryID, ToDirectory: to.DirectoryID}
	e.addReturnAddress(r, metalog.VoterSet{Voters: e.Voters()})
	return r
}

// addReturnAddress writes this node's address into r, so that the receiver can connect back. If
// this node has several listeners, it must pick the one that the receiver would dial. That is the
// listener with the same name as the receiver's first listener.
func (e *Engine) addReturnAddress(r *MessageRequest, set metalog.VoterSet) {
	listener := e.o.Listener
	if to := set.Find(r.To); to != nil && len(to.Endpoints) > 0 {
		listener = to.Endpoints[0].Name
	}
	at, _ := journal.Voter{Endpoints: e.ownEndpoints(set)}.Endpoint(listener)
	r.FromHost, r.FromPort = at.Host, at.Port
}

// Address returns host:port at which this node reaches a voter.
func (e *Engine) Address(id int32) (string, bool) {
	e.shared.mu.Lock()
	v, links := e.shared.voters.Find(id), e.links
	e.shared.mu.Unlock()
	if links != nil {
		if l := links.link(id); l != nil {
			return l.address()
		}
	}
	if v == nil || len(v.Endpoints) == 0 {
		return "", false
	}
	return v.Addr(e.o.Listener), true
}

// Address returns the host:port at which this node reaches a controller. With kraft.version 1 it
// prefers an address learned from fetch responses, because the controller may have moved since this
// node's log was written. With kraft.version 0 it prefers controller.quorum.voters.
func (e *Observer) Address(id int32) (string, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	stored := ""
	if v := (metalog.VoterSet{Voters: e.voters}).Find(id); v != nil {
		stored = v.Addr(e.o.Listener)
	}
	if learned, ok := e.learned[id]; ok && (stored == "" || e.status.KRaftVersion > 0) {
		return learned.Addr(), true
	}
	return stored, stored != ""
}

// Forget is called after dialing a controller has failed. If the address came from a fetch
// response, Forget discards it, so that the address in the voter set is used. If the controller is
// not in the voter set, the address is kept.
func (e *Observer) Forget(id int32, addr string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.learned[id].Addr() == addr && (metalog.VoterSet{Voters: e.voters}).Find(id) != nil {
		delete(e.learned, id)
	}
}

// Forget calls [Observer.Forget] while this node is an observer.
func (m *Member) Forget(id int32, addr string) {
	if _, o := m.current(); o != nil {
		o.Forget(id, addr)
	}
}
