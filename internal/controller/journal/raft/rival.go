package raft

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/controller/journal/raft/metalog"
)

// A node whose log was rebuilt by gregor recover asks the former voters at startup whether one of
// them was recovered too. If the network is partitioned at that time, two recovered nodes can both
// become leaders. Each keeps looking for its former voters in takeBack, and so discovers the other
// leader when the partition heals.

var (
	errTwoLeaders = errors.New("the cluster has two leaders")
	errRivalWins  = fmt.Errorf("this node stops, because %w", errTwoLeaders)
)

// TwoLeadersAdvice returns the operator's instructions for a cluster that has split into two
// quorums. logDir is the directory of this node's metadata log.
func TwoLeadersAdvice(logDir string) string {
	return fmt.Sprintf(
		"keep only one metadata log: to keep the other node's, move %s out of this node's directories and start this node again; "+
			"to keep this node's, stop the other node and do the same there; if both have served clients, first stop all nodes, "+
			"and run gregor recover --config FILE on the one that you keep, with --from for the other", logDir)
}

// checkRival returns errTwoLeaders if a former voter leads a quorum without this node, and
// errRivalWins if this node must stop as a result.
//
// A single voter yields to a quorum of several voters. Of two single voters, the node with the
// higher id yields. The other side continues, the stopped node is refused at its next start, and
// neither log is changed. A node never yields to a quorum that was not recovered, because that
// quorum's voters may have been reformatted and have no metadata.
func (e *Engine) checkRival(who identity) error {
	if !who.Leads || slices.Contains(who.Quorum, e.o.NodeID) {
		return nil
	}
	err := errTwoLeaders
	wins := who.SeenEpoch >= metalog.RecoveryEpochGap && (len(who.Quorum) > 1 || who.NodeID < e.o.NodeID)
	if wins && len(e.Voters()) == 1 {
		err = errRivalWins
	}
	return fmt.Errorf("%w: this node was recovered, but node %d leads a quorum of its own, with the voters %v; %s",
		err, who.NodeID, who.Quorum, TwoLeadersAdvice(e.dir))
}
