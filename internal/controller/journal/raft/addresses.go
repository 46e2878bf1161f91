package raft

import (
	"context"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
)

// voterAddresses are the addresses at which a voter may be. If the log names the voters, a voter that has moved gets its new
// address into the log only through a leader, and the election of a leader may need that voter. So when it is not at its stored
// address, the others look for it where it says that it is, and where the configuration says that controllers are. They use such
// an address only if the process there has the voter's node id and directory id.
//
// The stored address is always tried first. So a copy of a voter that runs elsewhere gets no messages while the voter answers.
type voterAddresses struct {
	voter      journal.Voter
	stored     string   // in the log, or in controller.quorum.voters if the log names no voters
	announced  string   // in the voter's last message
	configured string   // in controller.quorum.voters
	bootstrap  []string // controller.quorum.bootstrap.servers, which does not say who is where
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

// alternatives returns the addresses besides the stored one. There are none for a voter without a directory id: the
// configuration is all that is known of it.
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

// move gives the link the addresses from a newer set of voters.
func (l *link) move(at voterAddresses) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at.announced = l.at.announced
	l.at = at
}

// announce notes where the voter says that it is. A new address is the next alternative to try.
func (l *link) announce(addr string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.at.announced != addr {
		l.at.announced, l.turn = addr, 0
	}
}

// address returns where the voter is connected, or else its stored address. ok is false if another process is there.
func (l *link) address() (addr string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && l.conn.Err() == nil {
		return l.conn.Addr(), l.confirmed
	}
	return l.at.stored, true
}

// voterConn is a connection of a link.
type voterConn struct {
	*peer.Conn
	stored      string // the voter's stored address when the connection was opened
	unconfirmed bool   // the process has not confirmed that it is the voter
}

// find connects to the voter: at its stored address, or else at the next alternative. If a process at the stored address does
// not confirm that it is the voter, and no other does, the connection to it is returned all the same, so that its refusals are
// logged. The error is that of the stored address.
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
		e.o.Logger.Info("found a voter at another address than the metadata log has", "voter", l.id, "address", conn.Addr(), "stored", at.stored)
		return voterConn{Conn: conn, stored: at.stored}, nil
	}
	if err == nil && first.Err() != nil {
		first.Close()
		err = first.Err() // a node that is starting closes the connection
	}
	return voterConn{Conn: first, stored: at.stored, unconfirmed: true}, err
}

// tryAlternative tries one address, so that the stored one is soon tried again. It returns nil if the voter is not there.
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
	found := addr == at.announced || addr == at.configured // Apache Kafka cannot be asked, but refuses requests for another voter
	if !conn.IsApacheController() {
		found = l.s.e.confirmVoter(ctx, conn, at.voter)
	}
	if !found {
		conn.Close()
		return nil
	}
	return conn
}

// isConnected reports whether another voter is known to be at an address.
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

// confirmVoter reports whether the process at the other end is a voter. It sends a request without messages, which only the
// addressee accepts. The request also tells that voter where this one is.
func (e *Engine) confirmVoter(ctx context.Context, conn *peer.Conn, v journal.Voter) bool {
	ctx, cancel := context.WithTimeout(ctx, e.o.connectTimeout())
	defer cancel()
	resp, err := conn.Do(ctx, e.emptyRequest(v))
	return err == nil && resp.(*MessageResponse).ErrorCode == 0
}

// emptyRequest returns a request without messages. It may be called on any goroutine.
func (e *Engine) emptyRequest(to journal.Voter) *MessageRequest {
	r := &MessageRequest{ClusterID: e.o.ClusterID, From: e.o.NodeID, To: to.ID, FromDirectory: e.o.DirectoryID, ToDirectory: to.DirectoryID}
	e.addReturnAddress(r, metalog.VoterSet{Voters: e.Voters()})
	return r
}

// addReturnAddress tells the receiver of a request where this node is. The request has room for one address. It gets that of the
// listener that the receiver uses, which gregor stores as the first of its endpoints.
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

// Address returns host:port at which this node reaches a controller. If the log names the voters, an address at which the
// controller has answered, or which another controller has named, comes first: this node's log may be older than a move of that
// controller. Otherwise controller.quorum.voters comes first.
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

// forget drops a learned address at which nobody answers, if the log has an address for that controller.
func (e *Observer) forget(to target) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.learned[to.id].Addr() == to.addr && (metalog.VoterSet{Voters: e.voters}).Find(to.id) != nil {
		delete(e.learned, to.id)
	}
}
