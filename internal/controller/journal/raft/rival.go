package raft

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/controller/journal/raft/metalog"
)

// A recovered node asks the former voters at its start whether one of them was recovered too. If the network was cut then, both lead.
// But each keeps looking for its former voters, see takeBack, and so finds the other when the network is back.

var (
	errTwoLeaders = errors.New("the cluster has two leaders")
	errRivalWins  = fmt.Errorf("this node stops, because %w", errTwoLeaders)
)

// TwoLeadersAdvice says what to do about two quorums of one cluster. logDir is this node's metadata log.
func TwoLeadersAdvice(logDir string) string {
	return fmt.Sprintf("keep only one metadata log: to keep the other node's, move %s out of this node's directories and start this node again; "+
		"to keep this node's, stop the other node and do the same there; if both have served clients, first stop all nodes, "+
		"and run gregor recover --config FILE on the one that you keep, with --from for the other", logDir)
}

// checkRival returns errTwoLeaders if a former voter leads a quorum without this node, and errGivesWay if this node must stop for that.
//
// An only voter gives way to several. Of two only voters that were recovered, the one with the higher id gives way. So one side goes on,
// and the start of the other is refused from then on. Neither log is changed. A quorum that was never recovered stops nobody: its
// voters may have been formatted again, and have nothing.
func (e *Engine) checkRival(who identity) error {
	if !who.Leads || slices.Contains(who.Quorum, e.o.NodeID) {
		return nil
	}
	err := errTwoLeaders
	wins := who.SeenEpoch >= metalog.RecoveryEpochGap && (len(who.Quorum) > 1 || who.NodeID < e.o.NodeID)
	if wins && len(e.Voters()) == 1 {
		err = errRivalWins
	}
	return fmt.Errorf("%w: this node was recovered, but node %d leads a quorum of its own, with the voters %v; %s", err, who.NodeID, who.Quorum, TwoLeadersAdvice(e.dir))
}
