package membership

import (
	"path/filepath"
	"slices"

	"gregor/internal/controller/journal/raft"
	"gregor/internal/controller/journal/raft/metalog"
)

// This file contains the checks for a node on which gregor recover has run.

// formerVoters returns the voters that a recovery has removed from the quorum. It returns nil
// unless this node is about to lead as the only voter.
func (s *situation) formerVoters() (peers []Peer) {
	if s.Joined != "" || !s.onlyVoter() {
		return nil
	}
	for _, v := range s.own.MetadataLog.FormerVoters {
		peers = append(peers, Peer{ID: v.ID, Addr: addressOf(v, s.Settings.ControllerListener)})
	}
	return peers
}

// quorum returns the ids of the voters: from the settings if this node is a static voter, and from
// its metadata log otherwise.
func (s *situation) quorum() (ids []int32) {
	for _, v := range s.own.MetadataLog.Voters {
		ids = append(ids, v.ID)
	}
	if s.isStaticVoter() {
		return s.configuredVoters()
	}
	return ids
}

func formerVotersNotAsked(s *situation) *Finding {
	if s.allTried(s.formerVoters()) {
		return nil
	}
	return because("waiting for the former voters to say whether one of them has been recovered too; asked %s",
		s.statusOf(s.formerVoters()))
}

// formerVoterHasOwnQuorum detects a split brain after `gregor recover`: a voter that the recovery
// has removed belongs to another quorum, which does not include this node.
//
// That happens if two stopped nodes are recovered separately, so that each becomes the only voter.
// A starting node begins to answer Hello requests before it sends its own. So even if both start at
// once, at least one notices the conflict, provided that they can reach each other.
//
// A former voter that was not recovered itself is normally harmless, because it switches to the
// recovered log. But if it is the only voter or the leader of its old quorum, it never switches,
// and so counts as a split brain.
func formerVoterHasOwnQuorum(s *situation) *Finding {
	for _, p := range s.formerVoters() {
		who, ok := s.heard(p.Addr)
		if !ok || who.ClusterID != s.clusterID || !slices.Contains(who.Quorum, who.NodeID) || slices.Contains(who.Quorum, s.nodeID) {
			continue
		}
		isFromBefore := int64(who.SeenEpoch)+metalog.RecoveryEpochGap <= int64(s.own.MetadataLog.LastEpoch)
		if isFromBefore && len(who.Quorum) > 1 && !who.Leads {
			continue
		}
		return because(
			"a recovery has made this node the only voter, but %s has a quorum of its own, with the voters %v, so the cluster would have two leaders",
			p, who.Quorum).
			advise("%s", raft.TwoLeadersAdvice(filepath.Join(s.own.Path, metalog.TopicDir)))
	}
	return nil
}
