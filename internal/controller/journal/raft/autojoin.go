package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// notJoined is the subject of the health problem that is reported while AutoJoin fails.
	notJoined = "this controller cannot add itself to the voters"
	// joinCheck is how often AutoJoin checks whether this node has caught up or has become a voter.
	joinCheck = 50 * time.Millisecond
	// longestJoinPause is the longest pause between failed attempts to join.
	longestJoinPause = 2 * time.Second
)

// AutoJoin makes this controller a voter (controller.quorum.auto.join.enable, KIP-853). If the
// quorum has a voter with this node id and another directory id, AutoJoin first removes that voter.
// It sends the same requests as an operator, so the leader applies the same checks. It returns when
// the controller is a voter, or when ctx ends.
//
// If the operator later removes this controller from the quorum, it stays out until it restarts. An
// Apache Kafka controller would rejoin by itself.
func (m *Member) AutoJoin(ctx context.Context) {
	defer m.o.Problems.Clear(health.QuorumDegraded, notJoined)
	var problem warningLimiter
	var due time.Time // due is the earliest time of the next attempt.
	pauses := backoff.Backoff{First: 2 * joinCheck, Max: longestJoinPause}
	for ; ctx.Err() == nil; clock.Sleep(ctx, joinCheck) {
		e, o := m.current()
		if e != nil && e.await(ctx, e.isConfirmedVoter) == nil {
			return
		}
		if o == nil || time.Now().Before(due) {
			continue
		}
		err := o.askToJoin(ctx)
		m.o.Problems.Track(health.QuorumDegraded, notJoined, err)
		if err == nil {
			continue
		}
		if problem.isDue() && ctx.Err() == nil {
			o.o.Logger.Warn("this controller cannot add itself to the voters yet; it follows as an observer, and tries again",
				"error", err.Error())
		}
		due = time.Now().Add(pauses.Next())
	}
}

// isConfirmedVoter reports whether this node has caught up with a leader and is still in the voter
// set. The voter set alone is not enough, because the local log may predate this node's removal.
// The caller must hold shared.mu.
func (e *Engine) isConfirmedVoter() bool {
	return isCurrent(e.shared.status) && e.shared.voters.Offset <= e.shared.status.Committed &&
		e.shared.voters.Has(e.o.NodeID, e.o.DirectoryID)
}

// isCurrent reports whether a node has a leader and has reached that leader's high watermark.
func isCurrent(s journal.Status) bool {
	return s.Leader >= 0 && s.LeaderCommitted >= 0 && s.Committed >= s.LeaderCommitted
}

// errStaticQuorum is returned for an attempt to join a quorum with kraft.version 0. Joining would
// raise the version irreversibly, so the upgrade is left to the operator.
var errStaticQuorum = errors.New("the voters are fixed in controller.quorum.voters; run kafka-features upgrade --feature kraft.version=1")

// askToJoin sends the requests that make this observer a voter. It does nothing before the observer
// has caught up, because the voters in its log may be outdated until then.
func (e *Observer) askToJoin(ctx context.Context) error {
	e.mu.Lock()
	status, set := e.status, metalog.VoterSet{Voters: e.voters}
	e.mu.Unlock()
	addr, hasAddress := e.Address(status.Leader)
	if !isCurrent(status) || !hasAddress || e.lacksSeenRecords.Load() || set.Has(e.o.NodeID, e.o.DirectoryID) {
		return nil
	}
	if status.KRaftVersion == 0 {
		return errStaticQuorum
	}
	o := &e.o.Options
	leader, err := o.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer leader.Close()
	if old := set.Find(o.NodeID); old != nil {
		if err := e.checkVoterIsGone(ctx, leader, *old); err != nil {
			return err
		}
		if err := e.removeOldVoter(ctx, leader, *old); err != nil {
			return err
		}
	}
	resp, err := leader.Do(ctx, o.addVoterRequest(journal.Voter{ID: o.NodeID, DirectoryID: o.DirectoryID, Endpoints: o.Self.Endpoints}))
	if err != nil {
		return err
	}
	answer := resp.(*kmsg.AddRaftVoterResponse)
	if answer.ErrorCode != 0 {
		return refusedChange("add this controller", answer.ErrorCode, answer.ErrorMessage)
	}
	o.Logger.Info("this controller has added itself to the voters", "directory_id", ident.UUID(o.DirectoryID).String())
	return nil
}

// checkVoterIsGone returns an error if the voter that this node would replace is still running. The
// old voter has the same node id, but another directory id. If both are running, the operator has
// given two nodes the same node.id, and the old voter must stay.
func (e *Observer) checkVoterIsGone(ctx context.Context, leader *peer.Conn, old journal.Voter) error {
	addr := old.Addr(e.o.Listener)
	runs := fmt.Errorf(
		"voter %d with directory id %s still runs at %s; stop that process if this one replaces it, or give this one its own node.id",
		old.ID, ident.UUID(old.DirectoryID), addr)
	who, err := e.o.identify(ctx, addr)
	switch {
	case err != nil || who.apache:
	case who.Process == e.o.Self.Identity().Process:
		return nil
	case e.o.isVoter(who, old):
		return runs
	}
	// The old voter may be running even though this node cannot reach it. Ask the leader when it
	// last heard from that voter.
	asked := kmsg.DescribeQuorumRequestTopic{Topic: ident.MetadataTopic, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}
	resp, err := leader.Do(ctx, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{asked}})
	if err != nil {
		return err
	}
	answer := resp.(*kmsg.DescribeQuorumResponse)
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return refusedChange("describe the quorum", answer.ErrorCode, answer.ErrorMessage)
	}
	quorum := answer.Topics[0].Partitions[0]
	if quorum.ErrorCode != 0 {
		return refusedChange("describe the quorum", quorum.ErrorCode, quorum.ErrorMessage)
	}
	heardMs := map[int32]int64{}
	for _, v := range quorum.CurrentVoters {
		heardMs[v.ReplicaID] = v.LastFetchTimestamp
	}
	if heardMs[quorum.LeaderID]-heardMs[old.ID] < e.o.FetchTimeout.Milliseconds() {
		return runs
	}
	return nil
}

// removeOldVoter asks the leader to remove the voter old. It also succeeds if that voter is already
// removed.
func (e *Observer) removeOldVoter(ctx context.Context, leader *peer.Conn, old journal.Voter) error {
	resp, err := leader.Do(ctx, &kmsg.RemoveRaftVoterRequest{
		ClusterID: new(e.o.ClusterID), VoterID: old.ID, VoterDirectoryID: old.DirectoryID,
	})
	if err != nil {
		return err
	}
	answer := resp.(*kmsg.RemoveRaftVoterResponse)
	switch answer.ErrorCode {
	case 0:
		e.o.Logger.Info("removed the voter that had this node id and another directory",
			"old_directory_id", ident.UUID(old.DirectoryID).String())
	case kerr.VoterNotFound.Code: // An earlier attempt has removed the voter.
	default:
		return refusedChange("remove the voter with this node's old directory", answer.ErrorCode, answer.ErrorMessage)
	}
	return nil
}

// addVoterRequest builds an AddRaftVoter request. The leader responds only when the change is
// committed, so the request should be sent on a dedicated connection.
func (o *Options) addVoterRequest(v journal.Voter) *kmsg.AddRaftVoterRequest {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.ClusterID, req.TimeoutMillis = new(o.ClusterID), int32(o.changeTimeout().Milliseconds())
	req.VoterID, req.VoterDirectoryID = v.ID, v.DirectoryID
	for _, at := range v.Endpoints {
		req.Listeners = append(req.Listeners, kmsg.AddRaftVoterRequestListener{Name: at.Name, Host: at.Host, Port: at.Port})
	}
	return req
}

// changeTimeout limits one attempt to add a voter.
func (o *Options) changeTimeout() time.Duration { return 3 * o.connectTimeout() }

// refusedChange converts the error code and message in a leader's response to an error for the
// operator.
func refusedChange(what string, code int16, message *string) error {
	why := fmt.Sprint(kerr.ErrorForCode(code))
	switch {
	case code == kerr.ClusterAuthorizationFailed.Code:
		why = "this node lacks the permission Alter on the cluster; add its principal to super.users of the controllers"
	case message != nil && *message != "":
		why = *message
	}
	return fmt.Errorf("the active controller refuses to %s: %s", what, why)
}
