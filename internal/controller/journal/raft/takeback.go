package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// takeBack adds back the voters that `gregor recover` has left out of the quorum. Each is added as
// soon as it runs and has caught up as an observer.
//
// The file gregor-former-voters.json lists these voters. A voter is deleted from the file once its
// addition is committed, so that takeBack cannot undo a later removal by the operator.
func (s *links) takeBack(ctx context.Context) {
	e := s.e
	const byHand = "add it with kafka-metadata-quorum --bootstrap-controller HOST:PORT --command-config ITS_PROPERTIES add-controller"
	left, err := metalog.ReadFormerVoters(e.o.FS, e.dir)
	if err != nil {
		e.problems.Set(health.QuorumDegraded, metalog.FormerVotersFile, err.Error())
		e.o.Logger.Warn("cannot read the list of former voters; they are not added to the quorum again",
			"error", err.Error(), "action", "start each of them, and "+byHand)
	}
	problems := map[int32]*warningLimiter{}
	for len(left) > 0 && clock.Sleep(ctx, updatePause) {
		e.shared.mu.Lock()
		status, set := e.shared.status, e.shared.voters
		e.shared.mu.Unlock()
		if status.Leader < 0 || set.Offset >= status.Committed {
			continue
		}
		rest := slices.DeleteFunc(slices.Clone(left), func(v journal.Voter) bool { return set.Find(v.ID) != nil })
		if len(rest) < len(left) {
			for _, v := range left {
				if set.Find(v.ID) != nil {
					e.problems.Clear(health.QuorumDegraded, missingVoter(v))
				}
			}
			if err := metalog.WriteFormerVoters(e.o.FS, e.dir, rest); err != nil {
				e.problems.Set(health.QuorumDegraded, metalog.FormerVotersFile, err.Error())
				e.o.Logger.Warn("cannot write the list of former voters; the rest of them are not added to the quorum again",
					"error", err.Error(), "action", "start each of them, and "+byHand)
				return
			}
			left = rest
		}
		for _, v := range left {
			err := s.addFormerVoter(ctx, status.Leader, v)
			if errors.Is(err, errRivalWins) {
				e.enqueue(func(*eventLoop) error { return err })
				return
			}
			if errors.Is(err, errTwoLeaders) {
				e.failures.Note(health.MetadataLogDiffers, errTwoLeaders.Error(), err.Error())
			}
			e.problems.Track(health.QuorumDegraded, missingVoter(v), err)
			if err == nil {
				e.o.Logger.Info("a former voter has caught up and votes again", "voter", v.ID)
				break
			}
			if problems[v.ID] == nil {
				problems[v.ID] = new(warningLimiter)
			}
			if problems[v.ID].isDue() && ctx.Err() == nil {
				e.o.Logger.Warn("a former voter has not come back since the recovery", "voter", v.ID, "error", err.Error(),
					"action", "start it; if it has moved or runs Apache Kafka, "+byHand+
						"; if it is gone for good, delete "+metalog.FormerVotersFile+" in "+e.dir+" and restart this node")
			}
		}
	}
}

// missingVoter returns the text of the health problem for a voter that `gregor recover` has removed
// from the quorum. The problem lasts until the voter is added back.
func missingVoter(v journal.Voter) string {
	return fmt.Sprintf("former voter %d is missing since the recovery", v.ID)
}

// addFormerVoter asks the leader to add back a voter that `gregor recover` has removed from the
// quorum. It first looks up the voter's current address.
func (s *links) addFormerVoter(ctx context.Context, leader int32, v journal.Voter) error {
	e := s.e
	v, err := e.findFormerVoter(ctx, v)
	if err != nil {
		return err
	}
	if leader == e.o.NodeID {
		ctx, cancel := context.WithTimeout(ctx, e.o.changeTimeout())
		defer cancel()
		return e.ChangeVoters(ctx, journal.VoterChange{Add: &v})
	}
	resp, err := s.request(ctx, leader, e.o.addVoterRequest(v))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.AddRaftVoterResponse).ErrorCode)
}

// findFormerVoter locates a former voter, and returns it with its current address and directory id.
// It tries the voter's old address, its address in controller.quorum.voters, and
// controller.quorum.bootstrap.servers.
func (e *Engine) findFormerVoter(ctx context.Context, former journal.Voter) (journal.Voter, error) {
	places := []journal.Voter{former}
	if now := configured(&e.o).Find(former.ID); now != nil && now.Addr(e.o.Listener) != former.Addr(e.o.Listener) {
		places = append(places, *now)
	}
	named := len(places)
	for _, addr := range e.o.Self.bootstrap {
		if addr != former.Addr(e.o.Listener) {
			host, port := hostPort(addr)
			places = append(places, journal.Voter{
				ID:        former.ID,
				Endpoints: []journal.Endpoint{{Name: e.o.Listener, Host: host, Port: uint16(port)}},
			})
		}
	}
	var problem error // problem is the last error from an address other than a bootstrap server.
	for i, v := range places {
		who, err := e.o.identify(ctx, v.Addr(e.o.Listener))
		if err == nil && who.Controller && e.o.isVoter(who, v) && who.DirectoryID != (journal.DirectoryID{}) {
			v.DirectoryID = who.DirectoryID
			return v, e.checkRival(who)
		}
		if err == nil {
			err = fmt.Errorf("the process at %s does not say that it is controller %d of this cluster", v.Addr(e.o.Listener), v.ID)
		}
		if i < named {
			problem = err
		}
	}
	return former, problem
}
