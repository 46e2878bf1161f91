package membership

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/network/peer"
)

// This file contains the checks for a voter whose list of voters has changed, or whose metadata log
// is empty.

// configuredVoters returns the sorted ids in controller.quorum.voters.
func (s Settings) configuredVoters() (ids []int32) {
	for _, v := range s.Quorum.Voters {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	return ids
}

func (s *situation) configuredVoters() []int32 {
	if s.Settings.Alone {
		return []int32{s.nodeID}
	}
	return s.Settings.configuredVoters()
}

// oldVoters returns the sorted ids that controller.quorum.voters listed when this node's metadata
// log was written, or nil if they are unknown. Two files record the voters:
//   - gregor-node.json has the last voters that elected a leader. It is preferred, unless the log
//     has records of a later epoch.
//   - quorum-state has the voters of the last election, even if they were misconfigured and elected
//     no leader.
func (s *situation) oldVoters() (ids []int32) {
	held := s.own.MetadataLog
	switch {
	case !s.own.hasMetadata() || len(held.Voters) > 0:
		return nil
	case len(s.state.Voters) == 0 && held.Observer:
		return nil
	case len(s.state.Voters) == 0 || held.LastEpoch > s.state.VotersEpoch && !held.Observer:
		return held.LastVoters
	}
	for _, v := range s.state.Voters {
		ids = append(ids, v.ID)
	}
	slices.Sort(ids)
	return ids
}

// votersChanged reports whether the ids in controller.quorum.voters differ from the voters that
// wrote the log.
func (s *situation) votersChanged() bool {
	old := s.oldVoters()
	return s.isStaticVoter() && old != nil && !slices.Equal(old, s.configuredVoters())
}

// needsConfirmation reports whether a change of controller.quorum.voters could produce two leaders:
// one elected with the old list, and one with the new list.
//
// The change is safe if an old majority and a new majority always have a voter in common, as when
// one voter is added or removed. The test is that the sizes of the two majorities add up to more
// than the number of distinct voters.
//
// A new list with only this node is never safe. The other node of a two-node quorum might also have
// been configured as the only voter.
func (s *situation) needsConfirmation() bool {
	if s.Joined != "" || !s.votersChanged() {
		return false
	}
	old, now := s.oldVoters(), s.configuredVoters()
	all := len(old) + len(now) - len(common(old, now))
	return len(now) == 1 || majorityOf(len(old))+majorityOf(len(now)) <= all
}

func common(a, b []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(a), func(id int32) bool { return !slices.Contains(b, id) })
}

// oldVotersSetting returns the value that controller.quorum.voters had, as far as the addresses are
// known.
func (s *situation) oldVotersSetting() string {
	var list []string
	for _, id := range s.oldVoters() {
		addr := "HOST:PORT"
		if i := slices.IndexFunc(s.state.Voters, func(v KnownVoter) bool { return v.ID == id && v.Address != "" }); i >= 0 {
			addr = s.state.Voters[i].Address
		}
		list = append(list, fmt.Sprintf("%d@%s", id, addr))
	}
	return "controller.quorum.voters=" + strings.Join(list, ",")
}

// staticVotersRemoved keeps a voter of a static quorum from starting without
// controller.quorum.voters. The node would no longer vote, and after a rolling restart the quorum
// would have no leader.
func staticVotersRemoved(s *situation) *Finding {
	if !s.Settings.Roles.Controller || s.isStaticVoter() || s.own.MetadataLog.Observer || !slices.Contains(s.oldVoters(), s.nodeID) {
		return nil
	}
	return because(
		"this node is a voter of a static quorum, whose metadata log does not name the voters, but controller.quorum.voters is not set").
		advise("set %s again; to do without it, run kafka-features upgrade --feature kraft.version=1 while the cluster runs",
			s.oldVotersSetting())
}

// votersReplaced keeps the node from starting after a change of controller.quorum.voters that could
// split the cluster in two: the new list lacks a majority of the old voters, or makes a former
// observer the only voter.
func votersReplaced(s *situation) *Finding {
	if s.onlyVoter() && s.isStaticVoter() && s.own.hasMetadata() && s.own.MetadataLog.Observer {
		return because("the settings make this node the only voter, but its metadata log is a copy of that of other controllers").
			advise("restore process.roles and the controller.quorum settings; if those controllers are lost for good, run %s",
				recoverCommand)
	}
	old := s.oldVoters()
	if !s.needsConfirmation() || len(common(old, s.configuredVoters())) >= majorityOf(len(old)) {
		return nil
	}
	return because("the voters were %v, but the settings say %v, so the cluster could split in two", old, s.configuredVoters()).
		advise(
			"set %s again, and change the voters with add-controller and remove-controller of kafka-metadata-quorum; if the other voters are lost for good, run %s",
			s.oldVotersSetting(), recoverCommand)
}

// votersNotConfirmed delays startup after controller.quorum.voters has changed, until a majority of
// the old voters run with the new list. The others are then too few to elect a second leader with
// the old list.
func votersNotConfirmed(s *situation) *Finding {
	if !s.needsConfirmation() {
		return nil
	}
	old, now := s.oldVoters(), s.configuredVoters()
	confirmed := []int32{s.nodeID}
	for _, who := range s.matchingControllers() {
		if who.HasLog && slices.Equal(who.Voters, now) {
			confirmed = append(confirmed, who.NodeID)
		}
	}
	if len(common(old, confirmed)) >= majorityOf(len(old)) {
		return nil
	}
	return because("waiting until most of the old voters %v run with the new voters %v; only %v do", old, now, common(old, confirmed)).
		advise("restart them with the same controller.quorum.voters, or set %s again", s.oldVotersSetting())
}

// newcomers returns the voters that were just added to controller.quorum.voters. It returns nil if
// the old voters can elect a leader without them.
//
// A voter with an empty log normally must not vote, because it may have lost its disk and forgotten
// an earlier vote. The old voters send this list in their Hello responses, so that a new voter
// learns that it is new, and may vote.
func (s *situation) newcomers() []int32 {
	now := s.configuredVoters()
	if s.votersChanged() {
		old := s.oldVoters()
		if len(common(old, now)) >= majorityOf(len(now)) {
			return nil
		}
		return slices.DeleteFunc(now, func(id int32) bool { return slices.Contains(old, id) })
	}
	if !s.emptyVoter() || !s.mustJoin() {
		return nil
	}
	newcomers, told := now, false
	for _, who := range s.matchingControllers() {
		if who.HasLog && slices.Equal(who.Voters, now) {
			newcomers, told = common(newcomers, who.Newcomers), true
		}
	}
	if !told || len(newcomers) == 0 {
		return nil
	}
	return newcomers
}

// mustJoin reports whether a voter with an empty log may have been a voter before, and so must
// catch up before it votes.
//
// Suppose that voters A and B have committed a change that C lacks, and then B loses its disk. If B
// voted like a new voter, B and C could elect C, and the change would be lost. B cannot tell from
// its empty disk whether it is new. So if the quorum has a log, B is "joining": it votes again only
// after a leader has brought it up to date.
func (s *situation) mustJoin() bool {
	// HasLog is useless for a dynamic quorum: its initial voters may run Apache Kafka, and then
	// always appear to have a log. Check instead whether anybody has seen metadata.
	if s.isDynamicVoter() {
		return s.past != nil || slices.ContainsFunc(s.matchingControllers(), func(who peer.Identity) bool { return who.HasPast })
	}
	id := s.agreedClusterID()
	return id != "" && !s.quorumIsNew() && slices.ContainsFunc(s.matchingControllers(), func(who peer.Identity) bool {
		return who.HasLog && who.ClusterID == id
	})
}

// quorumIsNew reports whether all other voters have responded, and no known node has seen any
// metadata. A voter with an empty log may then vote at once, because it cannot have lost a
// committed record.
//
// This matters after a power failure during the first election. One voter may have saved an epoch,
// and so appear to have a log. If the others refused to vote until they had caught up, no leader
// could ever be elected.
func (s *situation) quorumIsNew() bool {
	return len(s.matchingControllers()) == len(s.controllers()) && !s.anybodyHasPast()
}

// anybodyHasPast reports whether this node, another controller, or a node that has contacted this
// node may have seen metadata of a running cluster.
func (s *situation) anybodyHasPast() bool {
	// Apache Kafka reports neither its id nor HasPast, so assume that it has seen metadata.
	mayHavePast := func(who peer.Identity) bool { return who.HasPast || who.NodeID == noNodeID }
	return s.past != nil || slices.ContainsFunc(s.matchingControllers(), mayHavePast) ||
		slices.ContainsFunc(s.Callers, func(c Caller) bool { return c.HasPast })
}

// firstElectionIsOpen delays the start of a voter with an empty log, by returning a Finding, until
// the result of the cluster's first election is known.
//
// If the voter started now, it would refuse to vote until a leader had brought its log up to date.
// But the first election may need its vote, and then there would never be a leader.
func firstElectionIsOpen(s *situation) *Finding {
	if s.Joined != "" || !s.emptyVoter() || !s.isStaticVoter() || !s.mustJoin() || s.anybodyHasPast() {
		return nil
	}
	return because(
		"waiting for the other voters to agree on a cluster: the first election has begun, and a silent voter may have won it; asked %s",
		s.statusOf(s.controllers())).advise("start all voters")
}

// wouldFoundTogether reports whether this node is about to create a cluster together with other
// voters: it is a static voter with an empty log, and has found no quorum to join.
func (s *situation) wouldFoundTogether() bool {
	return s.Joined == "" && s.emptyVoter() && s.isStaticVoter() && !s.mustJoin()
}

// noVoterHasTheLog delays startup if the voters are about to create a new cluster, although some
// node has been part of an earlier one. They would start an empty metadata log, and forget all
// topics.
func noVoterHasTheLog(s *situation) *Finding {
	if !s.wouldFoundTogether() {
		return nil
	}
	witness := ""
	for _, c := range s.Callers {
		if c.HasPast && !s.isOtherCluster(c.ClusterID) {
			witness = fmt.Sprintf("node %d", c.NodeID)
		}
	}
	for _, who := range s.matchingControllers() {
		if who.HasPast && !who.HasLog {
			witness = fmt.Sprintf("node %d", who.NodeID)
		}
	}
	if s.past != nil {
		witness = s.past.Path
	}
	if witness == "" {
		return nil
	}
	return because("waiting for a voter that has the metadata log: %s has none, but %s has been part of a cluster; asked %s",
		s.own.Path, witness, s.statusOf(s.controllers())).
		advise(
			"start the other voters, or mount the disks with their metadata logs; if all of those are lost for good, run %s on one voter",
			recoverCommand).orBeginAnew(s)
}

// votersNotAgreed delays the creation of a new cluster, by returning a Finding, until the voters
// agree on it. Normally all voters must respond, because an unreachable voter may have the log of
// an existing cluster. If the operator has formatted this node's directory, the cluster is known to
// be new, and a majority is enough. Only the voter with the lowest node id generates the cluster
// id.
func votersNotAgreed(s *situation) *Finding {
	if !s.wouldFoundTogether() {
		return nil
	}
	others, matching := s.controllers(), s.matchingControllers()
	id := s.agreedClusterID()
	inOtherCluster := func(who peer.Identity) bool { return who.ClusterID != "" && who.ClusterID != id }
	running := 1 + len(matching)
	for _, p := range others {
		// An Apache Kafka controller cannot report its identity until a leader is elected. Count it
		// as running anyway, because the election may need this node's vote.
		if errors.Is(s.Answers[p.Addr].Err, errApacheWithoutMetadata) {
			running++
		}
	}
	switch {
	case slices.ContainsFunc(matching, inOtherCluster):
	case s.own.Meta != nil && id != "" && s.allTried(others) && running >= majorityOf(len(others)+1):
		return nil
	case len(matching) == len(others) && (id != "" || s.nodeID == s.configuredVoters()[0]):
		return nil
	}
	return because("waiting for the other voters to agree on a cluster, whose id the voter with the lowest id creates; asked %s",
		s.statusOf(others)).
		advise(
			"start them; do not format this node if the cluster has run before: if its other voters are lost for good, run %s on a node that has data",
			recoverCommand)
}

func firstVotersNotAsked(s *situation) *Finding {
	if s.Joined != "" || !s.emptyVoter() || s.allTried(s.controllers()) {
		return nil
	}
	return because("waiting for the other voters to say whether their quorum has run before; asked %s", s.statusOf(s.controllers()))
}
