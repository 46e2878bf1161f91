package raft

import (
	"context"
	"fmt"
	"sync"

	"gregor/internal/base/clock"
	"gregor/internal/controller/journal"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
)

// A voter change takes effect as soon as it is in the leader's log, and needs a majority of the new
// voter set to commit. Without that majority the quorum can commit nothing, not even a change that
// reverts the mistake. The leader therefore contacts the nodes before it proposes a change.

// checkChange checks that a change of the voter set is safe. A majority of the new set must be
// reachable, and no other process may take a running voter's place. All other validation is in
// proposeChange.
func (e *Engine) checkChange(ctx context.Context, change journal.VoterChange) error {
	if e.o.Self.Identity == nil || e.Status().Leader != e.o.NodeID {
		return nil
	}
	e.shared.mu.Lock()
	set := e.shared.voters
	e.shared.mu.Unlock()
	switch {
	case change.Add != nil:
		_, err := e.identifyVoter(ctx, *change.Add)
		if err != nil {
			return err
		}
		return e.checkMajority(ctx, set.Voters, 1)
	case change.Remove != nil && len(set.Voters) > 1 && set.Has(change.Remove.ID, change.Remove.DirectoryID):
		return e.checkMajority(ctx, set.Others(change.Remove.ID), 0)
	case change.Update != nil && change.Update.ID != e.o.NodeID && set.Version > 0 && set.Has(change.Update.ID, change.Update.DirectoryID):
		return e.checkMove(ctx, *set.Find(change.Update.ID), *change.Update)
	}
	return nil
}

// checkMajority returns an error unless a majority of the changed voter set responds. voters lists
// the voters that remain, and added is the number of new voters, which the caller has already
// contacted.
func (e *Engine) checkMajority(ctx context.Context, voters []journal.Voter, added int) error {
	answers := make([]bool, len(voters))
	var asking sync.WaitGroup
	for i, v := range voters {
		if v.ID == e.o.NodeID {
			answers[i] = true
			continue
		}
		asking.Go(func() {
			addr, _ := e.Address(v.ID)
			who, err := e.o.identify(ctx, addr)
			answers[i] = err == nil && e.o.isVoter(who, v)
		})
	}
	asking.Wait()
	var silent []int32
	for i, v := range voters {
		if !answers[i] {
			silent = append(silent, v.ID)
		}
	}
	if total := len(voters) + added; total-len(silent) <= total/2 {
		return fmt.Errorf(
			"%w: after this change the quorum would have no majority, because the voters %v do not answer; start them, or remove them first",
			journal.ErrInvalidVoter, silent)
	}
	return nil
}

// checkMove validates a change of a voter's address. The voter must respond at the new address, and
// no other process may claim to be that voter at the old address.
func (e *Engine) checkMove(ctx context.Context, before, after journal.Voter) error {
	old := before.Addr(e.o.Listener)
	if old == after.Addr(e.o.Listener) {
		return nil
	}
	mover, err := e.identifyVoter(ctx, after)
	if err != nil || mover.apache {
		return err
	}
	if conn := e.links.conn(before.ID); conn != nil && conn.Addr() != old {
		// Do not check whether another process still runs at the voter's old address. This node has
		// already failed to reach that address, and trying again could cost a timeout.
		return nil
	}
	who, err := e.o.identify(ctx, old)
	if err == nil && !who.apache && e.o.isVoter(who, before) && who.Process != mover.Process {
		return fmt.Errorf("%w: controller %d runs at %s, so the process at %s has a copy of its directory; stop that process",
			journal.ErrInvalidVoter, before.ID, old, after.Addr(e.o.Listener))
	}
	return nil
}

// identifyVoter returns an error unless a voter answers at the endpoint that this node would use.
func (e *Engine) identifyVoter(ctx context.Context, v journal.Voter) (identity, error) {
	const advice = "correct the controller listener in advertised.listeners of that controller"
	addr := v.Addr(e.o.Listener)
	who, err := e.o.identify(ctx, addr)
	if err != nil {
		return who, fmt.Errorf("%w: the active controller cannot connect to controller %d at %s (%v); %s",
			journal.ErrInvalidVoter, v.ID, addr, err, advice)
	}
	if !e.o.isVoter(who, v) {
		return who, fmt.Errorf(
			"%w: the process at %s is not controller %d with directory id %s, but node %d of cluster %s with directory id %s; %s",
			journal.ErrInvalidVoter, addr, v.ID, ident.UUID(v.DirectoryID), who.NodeID, who.ClusterID, ident.UUID(who.DirectoryID), advice)
	}
	return who, nil
}

// identity is the result of asking a process for its cluster, node and directory ids.
type identity struct {
	peer.Identity
	// apache is true for an Apache Kafka controller, for which Identity is empty.
	apache bool
}

// identify connects to addr, and asks the process for its identity.
func (o *Options) identify(ctx context.Context, addr string) (identity, error) {
	ctx, cancel := clock.WithSilenceLimit(ctx, 2*o.connectTimeout())
	defer cancel()
	conn, err := peer.DialMember(ctx, o.peerOptions(addr))
	if err != nil {
		return identity{}, err
	}
	defer conn.Close()
	if conn.IsApacheController() {
		return identity{apache: true}, nil
	}
	resp, err := conn.Do(ctx, &peer.HelloRequest{From: o.Self.Identity()})
	if err != nil {
		return identity{}, err
	}
	return identity{Identity: resp.(*peer.HelloResponse).Identity}, nil
}

// isVoter reports whether the ids that a process has reported match the voter v. A voter without a
// directory id matches any directory.
func (o *Options) isVoter(who identity, v journal.Voter) bool {
	sameDirectory := who.DirectoryID == v.DirectoryID || v.DirectoryID == journal.DirectoryID{}
	return who.apache || who.ClusterID == o.ClusterID && who.NodeID == v.ID && sameDirectory
}
