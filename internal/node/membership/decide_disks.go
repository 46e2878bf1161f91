package membership

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// claim contains the cluster id and the node id that one file records for its directory.
type claim struct {
	dir       *Directory
	file      string
	clusterID string // "" if the file has no cluster id
	nodeID    int32  // noNodeID if the file has no node id
}

// claims returns the cluster id and node id from each file that identifies a directory:
// meta.properties, gregor-node.json or quorum-state. The meta.properties files come first, so that
// error messages name a file that operators know.
func (disks Disks) claims() (claims []claim) {
	for i, d := range disks {
		if d.Meta != nil {
			claims = append(claims, claim{&disks[i], logfile.MetaPropertiesPath(d.Path), d.Meta.ClusterID, d.Meta.NodeID})
		}
	}
	for i, d := range disks {
		if d.State != nil {
			claims = append(claims, claim{&disks[i], filepath.Join(d.Path, NodeStateFile), d.State.ClusterID, d.State.NodeID})
		}
		if d.Meta == nil && d.hasMetadata() {
			claims = append(claims, claim{
				&disks[i], filepath.Join(d.Path, metalog.TopicDir, "quorum-state"), d.MetadataLog.ClusterID, noNodeID,
			})
		}
	}
	return claims
}

// rewritten reports whether the directory's meta.properties has a different cluster id or node id
// than its gregor-node.json. That happens if meta.properties was edited, or was deleted before the
// directory was formatted again.
func (d *Directory) rewritten() bool {
	if d.Meta == nil || d.State == nil {
		return false
	}
	return d.Meta.ClusterID != "" && d.Meta.ClusterID != d.State.ClusterID || d.Meta.NodeID != noNodeID && d.Meta.NodeID != d.State.NodeID
}

// undoRewrite tells the operator how to repair a directory whose meta.properties has a different
// cluster id or node id than its gregor-node.json.
func undoRewrite(d *Directory) string {
	return fmt.Sprintf(
		"%s was changed since the last start: delete that file, and the node writes it again with its old ids, cluster %s and node.id=%d",
		logfile.MetaPropertiesPath(d.Path), d.State.ClusterID, d.State.NodeID)
}

// neededDirectoryUnreadable reports a problem if the metadata directory is unreadable, or if all
// log directories are. Any other unreadable directory only goes offline, as if it had failed while
// the broker ran.
func neededDirectoryUnreadable(s *situation) *Finding {
	d, setting := s.own, "log.dirs"
	switch {
	case d.Err != nil && s.Settings.MetadataDirSet:
		setting = "metadata.log.dir"
	case d.Err != nil:
	case s.Settings.Roles.Broker && s.Disks.first(func(d *Directory) bool { return d.ForLogs && d.Err == nil }) == nil:
		d = &s.Disks[0]
	default:
		return nil
	}
	found := because("%v", ExplainDir(d.Err, setting))
	if errors.Is(d.Err, log.ErrCorrupt) {
		return found.advise("or delete it, if the directory has a file %s", NodeStateFile)
	}
	return found
}

func otherKindOfCluster(s *situation) *Finding {
	for _, d := range s.Disks {
		meta, file := d.Meta, logfile.MetaPropertiesPath(d.Path)
		if meta == nil && d.State != nil {
			meta, file = &logfile.MetaProperties{Version: 1}, filepath.Join(d.Path, NodeStateFile)
			if d.State.ZooKeeper {
				meta.Version = 0
			}
		}
		if meta == nil {
			continue
		}
		err := meta.CheckEngine(file, s.Settings.ZooKeeper != nil)
		switch {
		case err == nil:
		case s.Settings.ZooKeeper != nil:
			return because("%v", err).as(ErrIdentity).
				advise("after gregor migrate to-controllers, start the node with the file that this command has written").orBeginAnew(s)
		default:
			return because("%v", err).as(ErrIdentity).
				advise("to leave ZooKeeper, or to finish that, run gregor migrate to-controllers --config FILE with the broker's old file").
				orBeginAnew(s)
		}
	}
	return nil
}

func directoryOfOtherCluster(s *situation) *Finding {
	for _, c := range s.Disks.claims() {
		if c.clusterID == "" || c.clusterID == s.clusterID {
			continue
		}
		found := because("%s belongs to cluster %s, but %s says cluster %s",
			c.dir.Path, c.clusterID, s.clusterIDFrom, s.clusterID).as(ErrIdentity)
		if d := s.Disks.first((*Directory).rewritten); d != nil {
			return found.advise("%s", undoRewrite(d)).orBeginAnew(s)
		}
		return found.advise("mount the right disk there, or correct log.dirs or cluster.id").orBeginAnew(s)
	}
	return nil
}

func directoryOfOtherNode(s *situation) *Finding {
	for _, c := range s.Disks.claims() {
		if c.nodeID == noNodeID || c.nodeID == s.nodeID {
			continue
		}
		found := because("%s belongs to node %d, but %s says node %d", c.dir.Path, c.nodeID, s.nodeIDFrom, s.nodeID).as(ErrIdentity)
		if d := s.Disks.first((*Directory).rewritten); d != nil {
			return found.advise("%s", undoRewrite(d))
		}
		return found.advise("mount the right disk there, use another directory in log.dirs, or set node.id=%d", c.nodeID)
	}
	return nil
}

func noValidNodeID(s *situation) *Finding {
	z := s.Settings.ZooKeeper
	switch {
	// Skip the checks once the node has chosen its cluster. By then its id may have been generated
	// through ZooKeeper.
	case s.Joined != "":
	case z != nil && z.GenerateBrokerID && s.Settings.NodeID > z.ReservedMaxID:
		return because("broker.id=%d is above reserved.broker.max.id=%d, in the range of generated ids", s.nodeID, z.ReservedMaxID).
			advise("use a smaller number, raise reserved.broker.max.id, or set broker.id.generation.enable=false")
	case z != nil && s.nodeID == noNodeID && s.past != nil:
		return because("%s has partitions, but no file says which broker they belong to",
			s.past.Path).advise("set broker.id to the id that this broker had").orBeginAnew(s)
	case z == nil && s.nodeID == noNodeID:
		return because("node.id is not set").advise("each node of a cluster needs its own number")
	}
	return nil
}

func sameDirectoryTwice(s *situation) *Finding {
	for i, d := range s.Disks {
		if d.id().IsZero() {
			continue
		}
		if other := s.Disks[:i].withID(d.id()); other != nil {
			return because("%s and %s have the same directory id %s: they are one directory, or one is a copy of the other",
				other.Path, d.Path, d.id()).
				advise("name only the one that was used last in log.dirs and metadata.log.dir")
		}
	}
	return nil
}

// otherMetadataLog returns a directory that contains a metadata log but is not the configured
// metadata directory, or nil.
func (s *situation) otherMetadataLog() *Directory {
	return s.Disks.first(func(d *Directory) bool { return !d.ForMetadata && d.hasMetadata() })
}

// swappedWithMetadataDir reports a problem if the metadata directory and a log directory are
// mounted in each other's place. The broker would not find its partitions, and would create them
// again on the wrong disk. These new logs would be ignored once the mistake is corrected.
func swappedWithMetadataDir(s *situation) *Finding {
	other := s.otherMetadataLog()
	wasLogDir := len(s.own.Topics) > 0 || s.own.State != nil
	if other == nil || !other.ForLogs || s.own.ForLogs || s.own.hasMetadata() || !wasLogDir {
		return nil
	}
	return because("%s has the metadata log and %s was a log directory, but the settings say the opposite", other.Path, s.own.Path).
		advise("mount each disk in its place, or swap the two in log.dirs and metadata.log.dir")
}

// metadataLogElsewhere reports a problem if a controller's metadata log is not in the configured
// directory, but in another. Starting with an empty log would discard the controller's votes. A
// node that is only a broker is not checked, because it can fetch the log again.
func metadataLogElsewhere(s *situation) *Finding {
	other := s.otherMetadataLog()
	if other == nil || s.own.hasMetadata() || !s.Settings.Roles.Controller {
		return nil
	}
	return because("the metadata log is in %s, but the settings put it in %s", other.Path, s.own.Path).
		advise("set metadata.log.dir=%s; without that setting the first directory of log.dirs counts", other.Path)
}

// twoMetadataLogs reports a problem if the only voter has two metadata logs and cannot tell which
// is right. Older releases began a second log when log.dirs was reordered. With several voters
// there is no problem, because the leader's log decides.
func twoMetadataLogs(s *situation) *Finding {
	other := s.otherMetadataLog()
	if other == nil || !s.onlyVoter() || s.Settings.MetadataDirSet {
		return nil
	}
	if known := s.state.directory(s.own.id()); known != nil && known.MetadataLog {
		return nil
	}
	return because("there are two metadata logs: that in %s ends at offset %d, that in %s at offset %d",
		s.own.Path, s.own.MetadataLog.EndOffset, other.Path, other.MetadataLog.EndOffset).
		advise("set metadata.log.dir to the directory whose log has the topics; kafka-dump-log --cluster-metadata-decoder shows them")
}

func unusedMetadataLog(s *situation) *Finding {
	other := s.otherMetadataLog()
	if other == nil {
		return nil
	}
	return because("%s has a metadata log that is not used, because the settings put it in %s", other.Path, s.own.Path).
		advise("set metadata.log.dir, so that the order of log.dirs does not matter")
}

// onlyVoterWithoutLog reports a problem if the only voter has been part of a cluster, but has no
// metadata log. The node would elect itself and begin an empty log, which knows none of its topics.
func onlyVoterWithoutLog(s *situation) *Finding {
	if !s.onlyVoter() || s.own.hasMetadata() || s.past == nil {
		return nil
	}
	was := ""
	if i := slices.IndexFunc(s.state.Directories, func(k KnownDirectory) bool { return k.MetadataLog }); i >= 0 {
		was = " (it was in " + s.state.Directories[i].Path + ")"
	}
	return because("%s has no metadata log%s, but %s shows that this node has been part of a cluster, and the settings name no other voter",
		s.own.Path, was, s.past.Path).
		advise(
			"mount the disk with the metadata log, or correct log.dirs, metadata.log.dir or the controller.quorum settings; if that log is lost for good, run %s",
			recoverCommand).orBeginAnew(s)
}

// onlyVoterWithOlderLog reports a problem if the only voter's metadata log lacks a batch that
// gregor-node.json records as applied. This must be detected before the log is opened, because the
// voter would lead at once and append to the stale log.
func onlyVoterWithOlderLog(s *situation) *Finding {
	held, seen := s.own.MetadataLog, s.state.Seen
	if !s.onlyVoter() || seen.IsZero() || held.Damaged || held.EndOffset > seen.Offset && !held.Contradicts {
		return nil
	}
	return because(
		"the metadata log in %s is older than what this node has seen, or of another history: it ends before offset %d, and lacks the batch at offset %d of epoch %d",
		s.own.Path, held.EndOffset, seen.Offset, seen.Epoch).advise(restoreOwnLog).orBeginAnew(s)
}

const restoreOwnLog = "put the newest copy of that directory back; if it is lost for good, run " + recoverCommand

func onlyVoterWithoutClusterID(s *situation) *Finding {
	if !s.onlyVoter() || s.past == nil || s.clusterID != "" {
		return nil
	}
	return because("%s has data, but no meta.properties says which cluster it belongs to", s.past.Path).
		advise("put that file back, or set cluster.id to the id that the cluster had").orBeginAnew(s)
}

// foundingBesideUnreadable reports a problem if the node is about to create a new cluster while a
// log directory is unreadable. That directory may hold the only evidence of an existing cluster.
func foundingBesideUnreadable(s *situation) *Finding {
	d := s.Disks.first(func(d *Directory) bool { return d.Err != nil && d.ForLogs })
	if d == nil || !s.foundsAlone() {
		return nil
	}
	return because("this node would begin a new cluster, but cannot tell whether %s belongs to an old one: %v",
		d.Path, ExplainDir(d.Err, "log.dirs"))
}

func missingMetaProperties(s *situation) *Finding {
	d := s.Disks.first(func(d *Directory) bool { return d.Meta == nil && d.Err == nil && !d.isEmpty() })
	if d == nil {
		return nil
	}
	return because("%s has data but no meta.properties; the node writes that file again when it knows its cluster", d.Path)
}

func damagedNodeState(s *situation) *Finding {
	d := s.Disks.first(func(d *Directory) bool { return d.StateErr != nil })
	if d == nil {
		return nil
	}
	return because("ignoring what a directory remembers of its cluster, so this start cannot use it to detect older metadata: %v",
		d.StateErr)
}

// directoryChanged reports a problem if a disk was mounted or unmounted at one of the node's
// directories while the node waited during startup. The earlier startup checks then saw different
// files, and the node's lock is on a file that is now hidden or gone.
func directoryChanged(s *situation) *Finding {
	if s.Changed == "" {
		return nil
	}
	return because("%s has changed while this node waited: a disk was mounted there, or taken away",
		s.Changed).advise("start the node again")
}
