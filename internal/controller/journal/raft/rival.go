package raft

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/controller/journal/raft/metalog"
)

// An operator may run `gregor recover` on two voters of the same quorum, which would split the
// cluster. To prevent that, a recovered node asks the other former voters at startup whether they
// were recovered too. But during a network partition it gets no answer, so both recovered nodes
// become leaders. They discover each other when the network heals, because each keeps trying to add
// the former voters to its quorum.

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

// checkRival detects that the cluster has split in two after `gregor recover`. It returns an error
// if the given former voter leads a quorum that does not include this node.
//
// Normally the error is errTwoLeaders. It is errRivalWins if all of the following hold:
//   - This node is the only voter of its quorum.
//   - The other quorum has several voters, or its only voter has a lower id than this node.
//   - The other quorum was also created by `gregor recover`. This rules out a quorum of reformatted
//     voters, which has no metadata.
//
// On errRivalWins this node stops, and its next start is refused. The other quorum keeps running.
// Neither log is changed.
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
