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
)

const (
	voterTimeout = 3 * time.Second // how long each voter gets to show that it has caught up
	voterPoll    = 50 * time.Millisecond
)

// silentVoter returns an error if some controller may be unable to vote. It checks two things:
//   - If this node is a controller, it must be a voter.
//   - DescribeQuorum must show that each voter was caught up at some time during this call. An
//     older time is not enough, because the voter may have stopped and lost its disk since.
func (q *quorum) silentVoter() error {
	if q.o.Live.Load().Roles().Controller && !q.journal.Status().Votes {
		return errors.New(
			"this controller does not vote; it must catch up with the metadata log, or be added with gregor metadata-quorum add-controller")
	}
	behind, _, err := q.votersBehind()
	if len(behind) > 0 {
		return fmt.Errorf("controller %d is behind", behind[0])
	}
	return err
}

// Voters is the state of the quorum at one time. The zero value means that no vote is needed.
type Voters struct{ All, Behind []int32 }

// StopCost returns why the quorum needs the voter self until another controller is back, or "". A
// controller that is stopping still votes, but counts as gone.
func (v Voters) StopCost(self int32, isStopping func(id int32) bool) string {
	var gone []int32
	for _, id := range v.All {
		if id != self && (slices.Contains(v.Behind, id) || isStopping(id)) {
			gone = append(gone, id)
		}
	}
	if len(gone) > 0 && len(v.All)-len(gone)-1 <= len(v.All)/2 {
		return fmt.Sprintf("the quorum would be lost, because controller %d is behind or stopping", gone[0])
	}
	return ""
}

// probeVoters implements Probes.Voters.
func (q *quorum) probeVoters() (Voters, error) {
	if !q.journal.Status().Votes {
		return Voters{}, nil
	}
	behind, all, err := q.votersBehind()
	return Voters{all, behind}, err
}

// votersBehind returns the voters that were not caught up at any time during this call, and all
// voters.
func (q *quorum) votersBehind() (behind, voters []int32, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), voterTimeout)
	defer cancel()
	state, err := forward.DescribeQuorum(ctx, q.forwarder)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil, errors.New("this node may not ask for the state of the controllers; give its principal Describe on the cluster")
	}
	if err != nil || len(state.CurrentVoters) == 0 {
		return nil, nil, errors.New("the active controller does not answer")
	}
	// calledMs is the current time on the active controller's clock. The active controller reports
	// itself as caught up right now, so this is the highest timestamp in the response.
	calledMs := int64(0)
	for _, v := range state.CurrentVoters {
		calledMs = max(calledMs, v.LastCaughtUpTimestamp)
	}
	for ; err == nil && len(state.CurrentVoters) > 0; state, err = forward.DescribeQuorum(ctx, q.forwarder) {
		behind, voters = nil, nil
		mayCatchUp := false
		for _, v := range state.CurrentVoters {
			voters = append(voters, v.ReplicaID)
			if v.LastCaughtUpTimestamp < calledMs {
				behind = append(behind, v.ReplicaID)
				mayCatchUp = mayCatchUp || calledMs-v.LastCaughtUpTimestamp <= voterTimeout.Milliseconds()
			}
		}
		if !mayCatchUp || !clock.Sleep(ctx, voterPoll) {
			break
		}
	}
	return behind, voters, nil
}
