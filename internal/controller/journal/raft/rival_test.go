package raft

import (
	"errors"
	"testing"

	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
)

// After "gregor recover", a node finds a second quorum with its own leader. The node must stop only
// if that quorum also comes from a recovery. Any other quorum may just consist of reformatted
// voters without metadata.
func TestOnlyARecoveredQuorumStopsARecoveredNode(t *testing.T) {
	e, _ := leadingAlone(t)
	for epoch, want := range map[int32]bool{1: false, metalog.RecoveryEpochGap: true} {
		err := e.checkRival(identity{Identity: peer.Identity{NodeID: 2, Leads: true, Quorum: []int32{2, 3}, SeenEpoch: epoch}})
		if !errors.Is(err, errTwoLeaders) || errors.Is(err, errRivalWins) != want {
			t.Errorf("a rival in epoch %d gives %v; want two leaders, and a stop: %v", epoch, err, want)
		}
	}
}
