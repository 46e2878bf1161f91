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
	voterTimeout = 3 * time.Second // how long each voter gets to show that it has caught up
	voterPoll    = 50 * time.Millisecond
)

type voterState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// silentVoter returns an error if some controller may be unable to vote. It checks two things:
//   - If this node is a controller, it must be a voter.
//   - DescribeQuorum must show that each voter was caught up at some time during this call. An
//     older time is not enough, because the voter may have stopped and lost its disk since.
func (q *quorum) silentVoter() error {
	if q.o.Live.Load().Roles().Controller && !q.journal.Status().Votes {
		return errors.New(
			"this controller does not vote; it must catch up with the metadata log, or be added with gregor metadata-quorum add-controller")
	}
	ctx, cancel := context.WithTimeout(context.Background(), voterTimeout)
	defer cancel()
	state, err := forward.DescribeQuorum(ctx, q.forwarder)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return errors.New("this node may not ask for the state of the controllers; give its principal Describe on the cluster")
	}
	// calledMs is the current time on the active controller's clock. The active controller reports
	// itself as caught up right now, so this is the highest timestamp in the response.
	calledMs := int64(0)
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
		if calledMs-voters[i].LastCaughtUpTimestamp > voterTimeout.Milliseconds() || !clock.Sleep(ctx, voterPoll) {
			break
		}
	}
	return finding
}
