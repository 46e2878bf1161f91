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

// Self describes this node to the Raft engine. If it is the zero value, the node never updates its
// endpoints in the metadata log. As the leader, it then also changes the voter set without first
// contacting other nodes.
type Self struct {
	// Endpoints contains the node's controller listeners, in the order of
	// controller.listener.names.
	Endpoints []journal.Endpoint
	// Advertised is true if the first endpoint comes from advertised.listeners, and false if it was
	// derived from listeners.
	Advertised bool
	// Identity returns the identity with which this process answers a Hello request.
	Identity func() peer.Identity
	// Witnesses returns the nodes that this process has recently heard from. It must not block.
	Witnesses func() []Witness
	// ResetAdvice tells the operator how to start over with an empty cluster. It is appended to
	// warnings.
	ResetAdvice string

	// bootstrap contains the addresses in controller.quorum.bootstrap.servers.
	bootstrap []string
}

func (s Self) addr(listener string) string {
	return journal.Voter{Endpoints: s.Endpoints}.Addr(listener)
}

// ErrVoterRuns is wrapped by the error that stops a node whose directory is a copy of a running
// voter's directory.
var ErrVoterRuns = errors.New("this voter already runs elsewhere")

// updatePause is the pause between attempts of a background voter change, such as an update of
// endpoints.
const updatePause = 250 * time.Millisecond

// ownEndpoints returns the endpoints that this voter announces to other nodes.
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

// quorumView identifies the current leader and voter set. Whenever it changes, a voter checks again
// that the log has its correct endpoints.
type quorumView struct {
	leader, epoch int32
	version       int16
	offset        int64 // offset is the log offset of the newest voter set.
}

// view returns the current quorumView. The caller must hold shared.mu.
func (e *Engine) view() quorumView {
	return quorumView{e.shared.status.Leader, e.shared.status.Epoch, e.shared.voters.Version, e.shared.voters.Offset}
}

// keepEndpoints asks the leader to store this voter's endpoints whenever they differ from the
// endpoints in the log (UpdateRaftVoter, KIP-853).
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
				e.o.Logger.Warn("the metadata log does not have the endpoints of this voter yet",
					"endpoints", endpointsText(e.ownEndpoints(set)), "error", err.Error(),
					"action",
					"make sure that a majority of the controllers runs, and that they can connect to the controller listener in advertised.listeners")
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

// updateEndpoints makes one attempt to have the leader record this voter's endpoints, with
// UpdateRaftVoter. If it returns nil, no further attempt is needed until the leader or the voters
// change.
func (s *links) updateEndpoints(ctx context.Context, view quorumView, set metalog.VoterSet) error {
	e := s.e
	if !set.Has(e.o.NodeID, e.o.DirectoryID) {
		return nil
	}
	stored := *set.Find(e.o.NodeID)
	if set.Version == 0 {
		// An Apache Kafka leader allows an upgrade of kraft.version only after every voter has sent
		// it UpdateRaftVoter.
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
		return e.ChangeVoters(ctx, journal.VoterChange{
			Update: &journal.Voter{ID: e.o.NodeID, DirectoryID: e.o.DirectoryID, Endpoints: own},
		})
	}
	if view.leader >= 0 {
		return s.requestUpdate(ctx, view.leader, view.epoch, own)
	}
	// No leader is known, so send the request to every voter. This voter cannot just wait to hear
	// from the leader. Its address may have changed, and a leader that runs Apache Kafka contacts
	// only the old address.
	err := fmt.Errorf("%w: no leader is known", journal.ErrNotLeader)
	for _, v := range set.Others(e.o.NodeID) {
		if s.requestUpdate(ctx, v.ID, view.epoch, own) == nil {
			return nil
		}
	}
	return err
}

// chooseEndpoints returns the endpoints that the metadata log should contain for this voter. If the
// address stored in the log differs from the configured address, it checks who responds at the
// stored address:
//
//   - If another process responds with the same node id and directory id, this node runs on a copy
//     of the real voter's directory. The result is ErrVoterRuns. The copy lacks the real voter's
//     later votes and acknowledgements, so it must never replace that voter.
//   - If this process responds, the stored address works, and is kept unless advertised.listeners
//     overrides it. An address taken from the listeners setting might resolve only on this machine.
//   - If nobody responds, the configured address is used. But the stored host name may start to
//     resolve later, as that of a new Kubernetes pod does. So the choice is final only if the
//     address comes from advertised.listeners.
func (e *Engine) chooseEndpoints(ctx context.Context, stored journal.Voter) (own []journal.Endpoint, final bool, err error) {
	own = slices.Clone(e.o.Self.Endpoints)
	at, ok := stored.Endpoint(e.o.Listener)
	if !ok || at.Addr() == own[0].Addr() {
		return own, true, nil
	}
	who, err := e.o.identify(ctx, at.Addr())
	if err != nil && !neterr.IsRefused(err) && clock.Sleep(ctx, updatePause) {
		// Retry once. The stored address may lead to this very node, which drops its incoming
		// connections once during startup.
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
		return nil, false,
			fmt.Errorf("%w: another process answers at %s as controller %d with directory id %s, so %s is a copy of its directory. "+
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

// request sends a request to a voter on a new connection. It avoids the existing connection, which
// carries the Raft messages. Responses arrive in order, so a slow request there would hold them up.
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

// warningLimiter limits the warnings of a retry loop. The first warning is due after five seconds,
// and further warnings once per minute.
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
