package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/neterr"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Self is what the node around the journal knows. With the zero value a voter leaves its endpoints in the log as they are, and as
// a leader it does not look at the nodes that a change of the voters is about.
type Self struct {
	Endpoints   []journal.Endpoint   // of all controller listeners, in the order of controller.listener.names
	Advertised  bool                 // advertised.listeners has the first one; otherwise it follows from listeners
	Identity    func() peer.Identity // what this process answers to Hello
	Witnesses   func() []Witness     // must not block
	ResetAdvice string               // how to get an empty cluster, for warnings

	bootstrap []string // controller.quorum.bootstrap.servers
}

func (s Self) addr(listener string) string {
	return journal.Voter{Endpoints: s.Endpoints}.Addr(listener)
}

// ErrVoterRuns is wrapped by the error that stops a copy of a voter while that voter runs.
var ErrVoterRuns = errors.New("this voter already runs elsewhere")

// updatePause is the time between two attempts to change the voters, for a change that no operator waits for.
const updatePause = 250 * time.Millisecond

// ownEndpoints returns the endpoints that this voter tells others.
func (e *Engine) ownEndpoints(set metalog.VoterSet) []journal.Endpoint {
	if s := e.links; s != nil {
		if own := s.own.Load(); own != nil {
			return *own
		}
	}
	if v := set.Find(e.o.NodeID); v != nil {
		return v.Endpoints
	}
	return nil
}

// quorumView is the part of the state on which the endpoints' upkeep depends.
type quorumView struct {
	leader, epoch int32
	version       int16
	offset        int64 // of the newest set of voters
}

// view must be called with mu held.
func (e *Engine) view() quorumView {
	return quorumView{e.shared.status.Leader, e.shared.status.Epoch, e.shared.voters.Version, e.shared.voters.Offset}
}

// keepEndpoints asks the leader to store this voter's endpoints whenever the log has others (UpdateRaftVoter, KIP-853).
func (s *links) keepEndpoints(ctx context.Context) {
	e := s.e
	var problem warningLimiter
	for len(e.o.Self.Endpoints) > 0 {
		e.shared.mu.Lock()
		view, set := e.view(), e.shared.voters
		e.shared.mu.Unlock()
		err := s.updateEndpoints(ctx, view, set)
		e.problems.Track(health.QuorumDegraded, "the endpoints of this voter are not stored", err)
		switch {
		case errors.Is(err, ErrVoterRuns):
			e.enqueue(func(*eventLoop) error { return err })
			return
		case err != nil:
			if problem.isDue() && ctx.Err() == nil {
				e.o.Logger.Warn("the metadata log does not have the endpoints of this voter yet", "endpoints", endpointsText(e.ownEndpoints(set)), "error", err.Error(),
					"action", "make sure that a majority of the controllers runs, and that they can connect to the controller listener in advertised.listeners")
			}
			if !clock.Sleep(ctx, updatePause) {
				return
			}
		default:
			problem = warningLimiter{}
			if e.await(ctx, func() bool { return e.view() != view }) != nil {
				return
			}
		}
	}
}

// updateEndpoints makes one attempt. It returns nil if nothing is left to do until the leader or the voters change.
func (s *links) updateEndpoints(ctx context.Context, view quorumView, set metalog.VoterSet) error {
	e := s.e
	if !set.Has(e.o.NodeID, e.o.DirectoryID) {
		return nil
	}
	stored := *set.Find(e.o.NodeID)
	if set.Version == 0 {
		// A leader that runs Apache Kafka raises kraft.version only when every voter has reported to it.
		if !e.RunsApache(view.leader) {
			return nil
		}
		own := slices.Concat(stored.Endpoints, e.o.Self.Endpoints[1:])
		err := s.requestUpdate(ctx, view.leader, view.epoch, own)
		if errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, peer.ErrUnsupported) {
			return nil
		}
		return err
	}
	if !s.ownIsFinal {
		own, final, err := e.chooseEndpoints(ctx, stored)
		if err != nil {
			return err
		}
		s.own.Store(&own)
		s.ownIsFinal = final
	}
	own := *s.own.Load()
	if sameEndpoints(own, stored.Endpoints) {
		return nil
	}
	if view.leader == e.o.NodeID {
		return e.ChangeVoters(ctx, journal.VoterChange{Update: &journal.Voter{ID: e.o.NodeID, DirectoryID: e.o.DirectoryID, Endpoints: own}})
	}
	if view.leader >= 0 {
		return s.requestUpdate(ctx, view.leader, view.epoch, own)
	}
	// A leader of an earlier release sends only to the stored address, so this node does not learn who leads.
	err := fmt.Errorf("%w: no leader is known", journal.ErrNotLeader)
	for _, v := range set.Others(e.o.NodeID) {
		if s.requestUpdate(ctx, v.ID, view.epoch, own) == nil {
			return nil
		}
	}
	return err
}

// chooseEndpoints returns the endpoints that the log should have for this voter. It first looks who is at the stored address.
//
// If that is another process with this node id and directory id, then this one runs on a copy of its directory. It must not take
// the voter's place, now or when the voter restarts, because it lacks the voter's later votes and acknowledgements.
//
// If it is this process, the stored address is kept unless advertised.listeners has another. It is known to work, whereas an
// address that follows from listeners may be a host name that only this machine knows. So the choice of such an address is not final
// while nobody answers at the stored one: the name of a pod resolves only some time after its start.
func (e *Engine) chooseEndpoints(ctx context.Context, stored journal.Voter) (own []journal.Endpoint, final bool, err error) {
	own = slices.Clone(e.o.Self.Endpoints)
	at, ok := stored.Endpoint(e.o.Listener)
	if !ok || at.Addr() == own[0].Addr() {
		return own, true, nil
	}
	who, err := e.o.identify(ctx, at.Addr())
	if err != nil && !neterr.IsRefused(err) && clock.Sleep(ctx, updatePause) {
		// A node closes its connections once during its start, and this one is starting.
		who, err = e.o.identify(ctx, at.Addr())
	}
	switch {
	case err != nil:
		return own, e.o.Self.Advertised, ctx.Err()
	case who.Process == e.o.Self.Identity().Process:
		isOtherListener := slices.ContainsFunc(own[1:], func(o journal.Endpoint) bool { return o.Port == at.Port })
		if !e.o.Self.Advertised && !isOtherListener {
			own[0].Host, own[0].Port = at.Host, at.Port
		}
	case !who.apache && e.o.isVoter(who, stored):
		return nil, false, fmt.Errorf("%w: another process answers at %s as controller %d with directory id %s, so %s is a copy of its directory. "+
			"To move the controller, stop it first and copy its directory afterwards. To add a controller, give this node another node.id and empty directories",
			ErrVoterRuns, at.Addr(), stored.ID, ident.UUID(stored.DirectoryID), e.o.Dir)
	}
	return own, true, nil
}

// requestUpdate sends UpdateRaftVoter to another voter.
func (s *links) requestUpdate(ctx context.Context, to, epoch int32, own []journal.Endpoint) error {
	o := &s.e.o
	req := kmsg.NewPtrUpdateRaftVoterRequest()
	req.ClusterID, req.CurrentLeaderEpoch = new(o.ClusterID), epoch
	req.VoterID, req.VoterDirectoryID = o.NodeID, o.DirectoryID
	req.KRaftVersionFeature.MaxSupportedVersion = 1
	for _, at := range own {
		req.Listeners = append(req.Listeners, kmsg.UpdateRaftVoterRequestListener{Name: at.Name, Host: at.Host, Port: at.Port})
	}
	resp, err := s.request(ctx, to, req)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.(*kmsg.UpdateRaftVoterResponse).ErrorCode); err != nil {
		return fmt.Errorf("controller %d refuses them, see its log: %w", to, err)
	}
	return nil
}

// request sends a request to a voter on a connection of its own. Answers come in order, so on the link it would hold up others.
func (s *links) request(ctx context.Context, to int32, req kmsg.Request) (kmsg.Response, error) {
	open := s.conn(to)
	if open == nil {
		return nil, fmt.Errorf("no connection to controller %d", to)
	}
	conn, err := s.e.o.dial(ctx, open.Addr())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Do(ctx, req)
}

// warningLimiter limits the warnings of a loop that retries: the first comes after some seconds, and later ones each minute.
type warningLimiter struct{ due time.Time }

func (p *warningLimiter) isDue() bool {
	now := time.Now()
	if p.due.IsZero() {
		p.due = now.Add(5 * time.Second)
	}
	if now.Before(p.due) {
		return false
	}
	p.due = now.Add(time.Minute)
	return true
}

func endpointsText(endpoints []journal.Endpoint) (list []string) {
	for _, e := range endpoints {
		list = append(list, e.Name+"://"+e.Addr())
	}
	return list
}
