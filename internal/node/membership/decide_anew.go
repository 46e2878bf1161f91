package membership

import (
	"path/filepath"
	"strings"

	"gregor/internal/controller/journal/raft/metalog"
)

// This file has the advice for somebody who has deleted a part of a cluster and wants none of it back, and the case of a cluster that
// was begun by mistake.

// ownDirectories lists what must be deleted to make this node a new one. A controller leaves out an empty entry of log.dirs that it does
// not use: that may be the default, which other nodes on the machine share.
func (s *situation) ownDirectories() string {
	var paths []string
	for _, d := range s.Disks {
		if d.ForLogs || d.ForMetadata || !d.isEmpty() {
			paths = append(paths, d.Path)
		}
	}
	return strings.Join(paths, " ")
}

// beginAnew says how to get an empty cluster. It comes after the advice that keeps the data.
func (s *situation) beginAnew() string {
	const purpose = "to begin anew and lose all topics and records, "
	dirs := "(this node has " + s.ownDirectories() + ")"
	q := s.Settings.Quorum
	switch {
	case s.ZooKeeper != nil && s.ZooKeeper.ID == "":
		return purpose + "stop all brokers, delete the directories of each " + dirs + ", and start them again"
	case s.Settings.ZooKeeper != nil:
		return purpose + "stop all brokers and ZooKeeper, delete ZooKeeper's dataDir and dataLogDir and the directories of each broker " + dirs + ", and start them again"
	case len(q.Voters) == 0 && len(q.Bootstrap) > 1:
		return purpose + "stop all nodes, delete the directories of each " + dirs + ", run kafka-storage format as for the first start, and start them again"
	}
	return purpose + "stop all nodes, delete the directories of each " + dirs + ", and start them again"
}

// orBeginAnew adds to the advice how to get an empty cluster.
func (f *Finding) orBeginAnew(s *situation) *Finding {
	f.Action += "; " + s.beginAnew()
	return f
}

// orJoinEmpty adds to the advice how to join the other cluster that this node has found. That cluster may be in use, so it must stay.
func (f *Finding) orJoinEmpty(s *situation) *Finding {
	f.Action += "; to begin anew in the other cluster and lose all records of this node, delete its directories (this node has " + s.ownDirectories() + "), and start it again"
	return f
}

// BeginAnew says how to get an empty cluster, for the warnings of other parts. Only the goroutine of the start may call it.
func (m *Member) BeginAnew() string { return newSituation(m.facts).beginAnew() }

// A service manager starts the node again, and it must not serve then either. A recovery has replaced the log that was meant.
func begunBesideOlderCluster(s *situation) *Finding {
	if s.own.Memory == nil || !s.own.Memory.SecondCluster || s.own.MetadataLog.LastEpoch >= metalog.RecoveryEpochGap {
		return nil
	}
	return s.secondCluster()
}

func (s *situation) secondCluster() *Finding {
	return because("this node has begun a new cluster, because %s had no metadata log, but then a running node has called that knows it as a controller of an existing one", s.own.Path).
		advise("mount the disk with the old metadata log; if it is lost, move this node's directories away, and then name the other voters in controller.quorum.bootstrap.servers, "+
			"or run %s if there are none; to keep the new cluster, stop the old nodes and delete %s", recoverCommand, filepath.Join(s.own.Path, MemoryFile)).orBeginAnew(s)
}

// mostControllersAreEmpty reports whether this node has been part of a cluster that cannot elect a leader, because too many
// controllers have lost their metadata.
func (s *situation) mostControllersAreEmpty() bool {
	all, empty := len(s.controllers()), 0
	for _, who := range s.matchingControllers() {
		isApache := who.NodeID == noNodeID // it tells neither its past nor its voters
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
