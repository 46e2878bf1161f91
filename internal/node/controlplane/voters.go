package controlplane

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/controller/forward"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	voterPatience = 3 * time.Second // for the active controller to hear from each voter
	voterPoll     = 50 * time.Millisecond
)

type voterState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// silentVoter names a controller on whose vote the quorum cannot count: this one, or one that the active controller does not see
// caught up after the call. What it has seen before proves nothing, because a voter can stop and lose its disk within a second.
func (q *quorum) silentVoter() error {
	if q.o.Live.Load().Roles().Controller && !q.journal.Status().Votes {
		return errors.New("this controller does not vote; it must catch up with the metadata log, or be added with gregor metadata-quorum add-controller")
	}
	ctx, cancel := context.WithTimeout(context.Background(), voterPatience)
	defer cancel()
	state, err := forward.DescribeQuorum(ctx, q.forwarder)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return errors.New("this node may not ask for the state of the controllers; give its principal Describe on the cluster")
	}
	calledMs := int64(0) // by the clock of the active controller, which is always caught up
	for _, v := range state.CurrentVoters {
		calledMs = max(calledMs, v.LastCaughtUpTimestamp)
	}
	finding := errors.New("the active controller does not answer")
	for ; err == nil && len(state.CurrentVoters) > 0; state, err = forward.DescribeQuorum(ctx, q.forwarder) {
		voters := state.CurrentVoters
		i := slices.IndexFunc(voters, func(v voterState) bool { return v.LastCaughtUpTimestamp < calledMs })
		if i < 0 {
			return nil
		}
		finding = fmt.Errorf("controller %d is behind", voters[i].ReplicaID)
		if calledMs-voters[i].LastCaughtUpTimestamp > voterPatience.Milliseconds() || !clock.Sleep(ctx, voterPoll) {
			break
		}
	}
	return finding
}
