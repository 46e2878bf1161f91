package tocontrollers

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery"
	"gregor/internal/node/recovery/rebuild"
)

// nodeLog is the metadata log of a node that returns to ZooKeeper.
type nodeLog struct {
	node   *node
	dir    string        // the node's metadata directory; "" if the node has no log
	copy   *rebuild.Copy // the content of the log; nil if it is missing, damaged or stale
	stored metalog.Stored
}

// readLogs reads the metadata logs of the local nodes whose rollback is not complete.
func (s *survey) readLogs() (logs []nodeLog, err error) {
	for _, n := range s.nodes {
		l, err := s.readLog(n)
		if err != nil {
			return nil, err
		}
		if l.dir == "" && n.isWholly(onZooKeeper) {
			s.plan.found("The directories of broker %d are those of a broker on ZooKeeper.", n.id)
			continue
		}
		known := s.metadata
		switch {
		case l.copy != nil:
			known = l.copy
		case l.dir == "":
			s.plan.found("Node %d has no metadata log in %s. If that disk is not mounted, mount it, and run this command again.",
				n.id, n.settings.MetadataDir())
		default:
			s.plan.found("The metadata log of node %d is damaged, or older than what the node has seen. It does not count.", n.id)
		}
		s.describeMissingDirectory(n)
		if err := n.checkOldSettings(known.Image); err != nil {
			return nil, err
		}
		if err := s.willChange(n); err != nil {
			return nil, err
		}
		logs = append(logs, l)
	}
	return logs, nil
}

func (s *survey) readLog(n *node) (nodeLog, error) {
	for _, dir := range s.metadataDirs(n) {
		path := filepath.Join(dir, metalog.TopicDir)
		loader := rebuild.NewLoader(path, rebuild.OtherLog, s.stored.ClusterID)
		stored, err := metalog.ReadStored(s.o.FS, path, loader.Load, loader.Commit)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return nodeLog{}, err
		case loader.Err != nil:
			return nodeLog{}, fmt.Errorf("%s has records that this version cannot apply (%w); use the version that the nodes run",
				path, loader.Err)
		}
		l := nodeLog{node: n, dir: dir, stored: stored}
		if c := loader.Copy(stored.End, stored.Epoch, stored.Damage); !c.IsEmpty() && len(c.Damage) == 0 && c.Covers(n.dirs) {
			l.copy = c
		}
		return l, nil
	}
	return nodeLog{node: n}, nil
}

// metadataDirs returns the directories that may contain the node's metadata log: the one named in
// gregor-node.json, and the one to which the migration has copied the log.
func (s *survey) metadataDirs(n *node) (dirs []string) {
	// Ignore the error, because readDirectories has already reported it.
	if state, _ := membership.ReadNodeState(s.o.FS, n.dirs[0].Path); state != nil {
		for _, known := range state.Directories {
			if known.MetadataLog {
				dirs = append(dirs, known.Path)
			}
		}
	}
	return slices.DeleteFunc(append(dirs, n.settings.MetadataDir()), func(dir string) bool {
		d, err := recovery.Identify(s.o.FS, dir)
		return err != nil || d.ClusterID != s.stored.ClusterID || d.NodeID != n.id
	})
}

// handOver returns the ZooKeeper write that marks this node as rolled back from `gregor migrate
// to-controllers`. If the node's metadata is more recent than the newest copy found so far, the
// write includes a snapshot of it.
func (l nodeLog) handOver(move zk.Move, newest *rebuild.Copy) zk.MoveStep {
	step := zk.MoveStep{Move: &move, Epoch: l.stored.Epoch}
	// An observer (IsCommitted) does not count toward the majority. Nor does a voter that is still
	// catching up (IsJoining), because it may have lost changes that it had acknowledged.
	counts := !l.stored.IsCommitted && !l.stored.IsJoining
	if counts && !slices.Contains(move.Returned, l.node.id) {
		move.Returned = append(slices.Clone(move.Returned), l.node.id)
	}
	own, other := l.copy.Image, newest.Image
	if cmp.Or(cmp.Compare(own.Epoch(), other.Epoch()), cmp.Compare(own.Offset(), other.Offset())) > 0 {
		step.Snapshot = new(snapshotOf(l.copy))
		move.Quorum = l.voters(quorumOf(move))
	}
	return step
}

// voters returns the ids of the most recent voters of the metadata log. It returns its argument if
// they cannot be determined.
//
// The voters of a static quorum are not in the log, but in the file quorum-state. On an observer
// that file is empty or outdated, so gregor-node.json is used instead.
func (l nodeLog) voters(known []int32) (ids []int32) {
	named := l.stored.Voters
	isStatic := len(named) == 0 || len(named[0].Endpoints) == 0
	if isStatic && l.stored.IsCommitted {
		named = l.node.dirs[0].Voters
	}
	for _, v := range named {
		ids = append(ids, v.ID)
	}
	if len(ids) == 0 {
		return known
	}
	return ids
}
