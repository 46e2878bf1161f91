package membership

import (
	"fmt"
	"slices"

	"gregor/internal/base/neterr"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/network/peer"
)

// voters returns all voters, possibly including this node. They come from the metadata log if this
// node is a dynamic voter, and from controller.quorum.voters otherwise.
func (s *situation) voters() (voters []Peer) {
	if s.isDynamicVoter() {
		for _, v := range s.own.MetadataLog.Voters {
			voters = append(voters, Peer{ID: v.ID, Addr: addressOf(v, s.Settings.ControllerListener)})
		}
		return voters
	}
	for _, v := range s.Settings.Quorum.Voters {
		voters = append(voters, Peer{ID: v.ID, Addr: v.Addr()})
	}
	return voters
}

// addressOf returns the address of the voter's named listener, or else of its first listener. It
// returns "" if the voter has no listeners.
func addressOf(v journal.Voter, listener string) string {
	if len(v.Endpoints) == 0 {
		return ""
	}
	e := v.Endpoints[max(0, slices.IndexFunc(v.Endpoints, func(e journal.Endpoint) bool { return e.Name == listener }))]
	return e.Addr()
}

// isDynamicVoter reports whether the metadata log names this node as a voter.
func (s *situation) isDynamicVoter() bool {
	return s.Settings.Roles.Controller && slices.ContainsFunc(s.own.MetadataLog.Voters, func(v journal.Voter) bool {
		return v.ID == s.nodeID && (v.DirectoryID == s.own.id() || v.DirectoryID == ID{} || s.own.Meta == nil)
	})
}

// isStaticVoter reports whether the settings make this node a voter. The settings apply only while
// the metadata log names no voters.
func (s *situation) isStaticVoter() bool {
	named := s.Settings.Alone || len(s.Settings.Quorum.Voters) > 0
	return s.Settings.Roles.Controller && s.Settings.ZooKeeper == nil && named && len(s.own.MetadataLog.Voters) == 0
}

// bootstrapsFromItself reports whether controller.quorum.bootstrap.servers has only this node's own
// address, as in the server.properties that comes with Apache Kafka.
func (s *situation) bootstrapsFromItself() bool {
	q := s.Settings.Quorum
	if !s.Settings.Roles.Controller || s.Settings.Alone || len(q.Voters) > 0 || len(q.Bootstrap) != 1 {
		return false
	}
	who, ok := s.heard(q.Bootstrap[0])
	return ok && who.Process == s.Process
}

// onlyVoter reports whether this node can become the leader of the metadata log with just its own
// vote.
func (s *situation) onlyVoter() bool {
	if voters := s.own.MetadataLog.Voters; len(voters) > 0 {
		return len(voters) == 1 && s.isDynamicVoter()
	}
	return s.Settings.Alone || s.bootstrapsFromItself() && (s.own.Meta == nil && !s.own.MetadataLog.Used || s.lostLogOfOnlyVoter())
}

// lostLogOfOnlyVoter reports whether the metadata log is gone, and gregor-node.json shows that this
// node was the only voter.
func (s *situation) lostLogOfOnlyVoter() bool {
	return !s.own.hasMetadata() && s.past != nil && s.state.Voter && len(s.state.Voters) == 1
}

// foundsAlone reports whether this node is about to begin a new metadata log by itself.
func (s *situation) foundsAlone() bool {
	return s.Joined == "" && s.onlyVoter() && !s.own.hasMetadata()
}

// emptyVoter reports whether this node is one of several voters, and has never used its metadata
// log.
func (s *situation) emptyVoter() bool {
	return (s.isStaticVoter() || s.isDynamicVoter()) && !s.onlyVoter() && !s.own.MetadataLog.Used
}

// controllers returns the other controllers that this node knows of.
func (s *situation) controllers() []Peer {
	peers := slices.DeleteFunc(s.voters(), func(p Peer) bool { return p.ID == s.nodeID })
	if s.Settings.Alone || len(peers) > 0 && s.Settings.Roles.Controller {
		return peers
	}
	for _, addr := range s.Settings.Quorum.Bootstrap {
		who, ok := s.heard(addr)
		listed := slices.ContainsFunc(peers, func(p Peer) bool { return p.Addr == addr })
		if !listed && !(ok && who.Process == s.Process) {
			peers = append(peers, Peer{ID: noNodeID, Addr: addr})
		}
	}
	return peers
}

// mismatch explains why the process that responds at p's address is not the expected controller, or
// returns "".
func (s *situation) mismatch(p Peer) string {
	who, ok := s.heard(p.Addr)
	switch {
	case !ok:
		return ""
	case s.isOtherCluster(who.ClusterID):
		return "belongs to cluster " + who.ClusterID
	case !who.Controller:
		return "does not have the role controller"
	case p.ID != noNodeID && who.NodeID != noNodeID && who.NodeID != p.ID: // Apache Kafka does not report its id.
		return fmt.Sprintf("node %d answers there", who.NodeID)
	}
	return ""
}

func (s *situation) isOtherCluster(id string) bool {
	return id != "" && s.clusterID != "" && id != s.clusterID
}

// matchingControllers returns the identities of the controllers that have responded with the
// expected cluster id, node id and role.
func (s *situation) matchingControllers() (matching []peer.Identity) {
	for _, p := range s.controllers() {
		if who, ok := s.heard(p.Addr); ok && s.mismatch(p) == "" {
			matching = append(matching, who)
		}
	}
	return matching
}

// agreedClusterID returns this node's cluster id, or else the id that it may adopt from ZooKeeper
// or the controllers. It returns "" if there is none yet.
//
// A single misconfigured controller must not draw a new node into the wrong cluster. So the node
// adopts an id that a majority of the controllers report. Without a majority, all of these must
// hold:
//   - The node has tried to reach every controller.
//   - All responses agree on the id.
//   - At least one response does not contradict this node's list of voters.
func (s *situation) agreedClusterID() string {
	if s.clusterID != "" {
		return s.clusterID
	}
	if s.ZooKeeper != nil {
		return s.ZooKeeper.ID
	}
	controllers := s.controllers()
	count := map[string]int{}
	candidate := ""
	for _, who := range s.matchingControllers() {
		if who.ClusterID == "" {
			continue
		}
		count[who.ClusterID]++
		if count[who.ClusterID] >= majorityOf(len(controllers)) {
			return who.ClusterID
		}
		if own := s.configuredVoters(); len(own) == 0 || len(who.Voters) == 0 || slices.Equal(own, who.Voters) {
			candidate = who.ClusterID
		}
	}
	if len(count) == 1 && s.allTried(controllers) {
		return candidate
	}
	return ""
}

func majorityOf(n int) int { return n/2 + 1 }

// ownVoterAddress returns the address at which other nodes reach this voter. If ok is true, the
// node must connect to that address during startup, to check which process responds there.
func (s *situation) ownVoterAddress() (own Peer, ok bool) {
	if s.Joined != "" || !s.Settings.Roles.Controller {
		return own, false
	}
	voters := s.voters()
	if i := slices.IndexFunc(voters, func(p Peer) bool { return p.ID == s.nodeID }); i >= 0 {
		return voters[i], s.ownAddressMustMatch() || s.Settings.Callable && s.own.hasMetadata()
	}
	if q := s.Settings.Quorum; len(q.Bootstrap) == 1 && !s.Settings.Alone && (s.own.Meta == nil || s.lostLogOfOnlyVoter()) {
		// The only bootstrap server may be this node itself. Contact it to find out.
		return Peer{ID: noNodeID, Addr: q.Bootstrap[0]}, true
	}
	return own, false
}

// ownAddressMustMatch reports whether the address that the voter list gives for this node must
// really lead to this node. There are two exceptions: a single node works with any address, and a
// voter of a dynamic quorum may have moved to a new address.
func (s *situation) ownAddressMustMatch() bool { return s.isStaticVoter() && !s.Settings.Alone }

func ownAddressNotAsked(s *situation) *Finding {
	own, ok := s.ownVoterAddress()
	if !ok || s.allTried([]Peer{own}) {
		return nil
	}
	return because("waiting for an answer at %s, to see whether another process has this node's place", own.Addr)
}

// otherProcessAtOwnAddress returns a finding if another process responds at this voter's address.
// Two processes with one id could vote twice in an election. If the quorum has only one voter, both
// would become leader.
func otherProcessAtOwnAddress(s *situation) *Finding {
	own, ok := s.ownVoterAddress()
	who, answers := s.heard(own.Addr)
	if !ok || !answers || own.ID == noNodeID || who.Process == s.Process {
		return nil
	}
	isTwin := who.NodeID == s.nodeID && who.ClusterID == s.clusterID
	switch {
	case isTwin || s.ownAddressMustMatch() && (who.NodeID == s.nodeID || who.NodeID == noNodeID):
		return because("node.id=%d belongs to another process, which answers at %s (the address of this node among the voters)",
			s.nodeID, own.Addr).
			advise("stop that process, or give this one a node.id, listeners and directories of its own").as(ErrNodeInUse)
	case s.ownAddressMustMatch():
		return because("controller.quorum.voters has %s, but node %d answers there",
			own, who.NodeID).advise("correct the ids or the addresses").as(ErrIdentity)
	}
	return nil
}

func ownAddressUnreachable(s *situation) *Finding {
	own, ok := s.ownVoterAddress()
	if !ok || !s.ownAddressMustMatch() || s.Answers[own.Addr].Err == nil {
		return nil
	}
	return because("cannot connect to this node at its address in controller.quorum.voters, %s: %v",
		own, neterr.Root(s.Answers[own.Addr].Err)).
		advise("correct the address, unless only other machines can use it")
}

// foreignControllers returns the controller addresses at which the wrong node responds. A node is
// wrong if its cluster id, node id or role is not the expected one.
func (s *situation) foreignControllers() []Peer {
	return slices.DeleteFunc(s.controllers(), func(p Peer) bool { return s.mismatch(p) == "" })
}

// mostControllersForeign detects that this node is configured with the wrong controllers. It counts
// the "foreign" controller addresses:
//   - For a voter of a static quorum, an address is foreign if it responds with an unexpected
//     cluster, node id or role.
//   - For any other node, the address must be in the node's settings, and another cluster must
//     respond there. Addresses that are only in the metadata log may just be stale. Correcting them
//     needs a leader, whose election may need this node's vote.
//
// A single misconfigured controller must not stop the other nodes. So a voter gets a finding only
// if a majority of the addresses is foreign, and a non-voter only if all are. There is no finding
// once this node has had contact with a leader of its own cluster.
func mostControllersForeign(s *situation) *Finding {
	foreign := slices.DeleteFunc(s.foreignControllers(), func(p Peer) bool {
		return !s.isOtherCluster(s.Answers[p.Addr].ClusterID) || !s.Settings.namesController(p.Addr)
	})
	enough := len(s.controllers())
	switch {
	case s.isStaticVoter():
		foreign, enough = s.foreignControllers(), majorityOf(len(s.voters()))
	case s.isDynamicVoter():
		enough = majorityOf(len(s.voters()))
	}
	if s.HadLeader || s.onlyVoter() || len(foreign) == 0 || len(foreign) < enough {
		return nil
	}
	found := because("the controllers are not those that the settings name: %s", s.statusOf(foreign))
	if s.clusterID != "" {
		found = because("%s says cluster %s, but the controllers are not those of that cluster: %s",
			s.clusterIDFrom, s.clusterID, s.statusOf(foreign))
	}
	return found.as(ErrIdentity).advise("correct controller.quorum.voters, controller.quorum.bootstrap.servers or log.dirs; "+
		"if the controllers were started with empty disks, mount their old ones, or run %s on one of them", recoverCommand).orJoinEmpty(s)
}

// namesController reports whether addr is in controller.quorum.voters or
// controller.quorum.bootstrap.servers.
func (s Settings) namesController(addr string) bool {
	return slices.Contains(s.Quorum.Bootstrap, addr) || slices.ContainsFunc(s.Quorum.Voters, func(v config.Voter) bool {
		return v.Addr() == addr
	})
}

func someControllersForeign(s *situation) *Finding {
	foreign := s.foreignControllers()
	if len(foreign) == 0 {
		return nil
	}
	return because("ignoring a controller that is not the one that the settings name: %s", s.statusOf(foreign)).
		advise("correct the settings or the directories of that node, or its address in the controller.quorum settings of this one")
}

// calledByExistingCluster returns a finding if this node is about to create a cluster, but a node
// of an existing cluster has contacted it.
//
// An empty disk does not show whether this is a first start or the disk was lost. But after a loss,
// the nodes of the old cluster keep connecting. Which nodes count as evidence depends on the
// cluster id:
//   - If this node would generate the id, every node counts, since none can know the new id yet.
//   - If the operator has set the id, other new nodes may have it too. Then only nodes that have
//     already run in that cluster count.
func calledByExistingCluster(s *situation) *Finding {
	if !s.foundsAlone() {
		return nil
	}
	callers := slices.Clone(s.Callers)
	for _, who := range s.matchingControllers() {
		if who.HasPast {
			callers = append(callers, Caller{NodeID: who.NodeID, ClusterID: who.ClusterID, HasPast: true})
		}
	}
	i := slices.IndexFunc(callers, func(c Caller) bool { return s.clusterID == "" || c.ClusterID == s.clusterID && (c.Voter || c.HasPast) })
	if i < 0 {
		return nil
	}
	return because(
		"%s has no metadata log, so this node would begin a new cluster, but node %d knows it as a controller of an existing one",
		s.own.Path, callers[i].NodeID).
		advise(
			"mount the disk with the metadata log; if it is lost and other voters run, name them in controller.quorum.bootstrap.servers in place of this node, "+
				"and start it with a directory that is not formatted; if it was the only voter, run %s", recoverCommand).orBeginAnew(s)
}

func calledByOtherCluster(s *situation) *Finding {
	i := slices.IndexFunc(s.Callers, func(c Caller) bool { return s.isOtherCluster(c.ClusterID) })
	if i < 0 {
		return nil
	}
	c := s.Callers[i]
	return because("node %d of cluster %q calls this node as one of its controllers, but %s says cluster %s",
		c.NodeID, c.ClusterID, s.clusterIDFrom, s.clusterID).
		advise(
			"if this node belongs to that cluster, stop it and mount its old disk; otherwise correct the controller.quorum settings of the other node")
}

func stillListening(s *situation) *Finding {
	if !s.foundsAlone() || !s.Settings.Callable || s.Listened && s.allTried(s.controllers()) {
		return nil
	}
	return because("listening for nodes of an existing cluster before this node begins a new one")
}

// clusterIDUnknown returns a finding if this node must still wait to learn the cluster id from the
// controllers. It applies to brokers and non-voting controllers. Even an id from the settings must
// be confirmed by a controller before it is written to a directory.
func clusterIDUnknown(s *situation) *Finding {
	if s.Joined != "" || s.Settings.ZooKeeper != nil || s.onlyVoter() || s.emptyVoter() && s.isStaticVoter() {
		return nil
	}
	onDisk := slices.ContainsFunc(s.Disks.claims(), func(c claim) bool { return c.clusterID != "" })
	id := s.agreedClusterID()
	if onDisk || id != "" && slices.ContainsFunc(s.matchingControllers(), func(who peer.Identity) bool { return who.ClusterID == id }) {
		return nil
	}
	return because("waiting for a controller that knows the cluster id; asked %s", s.statusOf(s.controllers())).
		advise(
			"start the controllers; for a new quorum without controller.quorum.voters, first run kafka-storage format --cluster-id $(kafka-storage random-uuid) --standalone --config FILE on one controller")
}
