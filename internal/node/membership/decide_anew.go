package membership

import (
	"path/filepath"
	"strings"

	"gregor/internal/controller/journal/raft/metalog"
)

// This file helps an operator to start over after deleting the data of only some nodes. It also
// detects a cluster that was created by mistake.

// ownDirectories lists the directories that the operator must delete to reset this node. On a
// dedicated controller it omits empty, unused entries of log.dirs, because such an entry may be the
// default path, which other nodes on the machine share.
func (s *situation) ownDirectories() string {
	var paths []string
	for _, d := range s.Disks {
		if d.ForLogs || d.ForMetadata || !d.isEmpty() {
			paths = append(paths, d.Path)
		}
	}
	return strings.Join(paths, " ")
}

// beginAnew returns advice on how to start over with an empty cluster. That destroys all data, so a
// message should offer it last.
func (s *situation) beginAnew() string {
	const purpose = "to begin anew and lose all topics and records, "
	dirs := "(this node has " + s.ownDirectories() + ")"
	q := s.Settings.Quorum
	switch {
	case s.ZooKeeper != nil && s.ZooKeeper.ID == "":
		return purpose + "stop all brokers, delete the directories of each " + dirs + ", and start them again"
	case s.Settings.ZooKeeper != nil:
		return purpose + "stop all brokers and ZooKeeper, delete ZooKeeper's dataDir and dataLogDir and the directories of each broker " +
			dirs + ", and start them again"
	case len(q.Voters) == 0 && len(q.Bootstrap) > 1:
		return purpose + "stop all nodes, delete the directories of each " + dirs +
			", run kafka-storage format as for the first start, and start them again"
	}
	return purpose + "stop all nodes, delete the directories of each " + dirs + ", and start them again"
}

// orBeginAnew appends the advice on how to start over with an empty cluster.
func (f *Finding) orBeginAnew(s *situation) *Finding {
	f.Action += "; " + s.beginAnew()
	return f
}

// orJoinEmpty is for a node that has found a different cluster than its own. It appends advice on
// how to join that cluster. The operator is told to delete only this node's data, because the other
// cluster may be in use.
func (f *Finding) orJoinEmpty(s *situation) *Finding {
	f.Action += "; to begin anew in the other cluster and lose all records of this node, delete its directories (this node has " +
		s.ownDirectories() + "), and start it again"
	return f
}

// BeginAnew returns a text that tells the operator how to start over with an empty cluster. Only
// the goroutine that starts the node may call it.
func (m *Member) BeginAnew() string { return newSituation(m.facts).beginAnew() }

// begunBesideOlderCluster is the startup check for a node that stopped earlier because it had
// created a second cluster by mistake. The node must not serve that cluster when a service manager
// restarts it. The check no longer applies once a recovery has replaced the metadata log.
func begunBesideOlderCluster(s *situation) *Finding {
	if s.own.State == nil || !s.own.State.SecondCluster || s.own.MetadataLog.LastEpoch >= metalog.RecoveryEpochGap {
		return nil
	}
	return s.secondCluster()
}

func (s *situation) secondCluster() *Finding {
	return because(
		"this node has begun a new cluster, because %s had no metadata log, but then a running node has called that knows it as a controller of an existing one",
		s.own.Path).
		advise(
			"mount the disk with the old metadata log; if it is lost, move this node's directories away, and then name the other voters in controller.quorum.bootstrap.servers, "+
				"or run %s if there are none; to keep the new cluster, stop the old nodes and delete %s",
			recoverCommand, filepath.Join(s.own.Path, NodeStateFile)).orBeginAnew(s)
}

// mostControllersAreEmpty reports whether so many controllers have lost their metadata that the
// rest are not a majority. It returns false if this node has never been part of a cluster.
func (s *situation) mostControllersAreEmpty() bool {
	all, empty := len(s.controllers()), 0
	for _, who := range s.matchingControllers() {
		// A controller that runs Apache Kafka does not report whether it has metadata, so it never
		// counts as empty.
		isApache := who.NodeID == noNodeID
		if !isApache && (!who.HasLog || !who.HasPast || len(who.Quorum) == 0) {
			empty++
		}
	}
	if s.Settings.Roles.Controller {
		all++
		if !s.own.hasMetadata() {
			empty++
		}
	}
	return s.past != nil && all-empty < majorityOf(all)
}
