package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/config"
	"gregor/internal/log"
	"gregor/internal/log/vfs"
	"gregor/internal/metadata"
)

// ErrIdentity is returned if a directory belongs to another cluster or node than configured.
var ErrIdentity = errors.New("directory of another node or cluster")

// identity is the identity of this node, as in meta.properties.
type identity struct {
	clusterID string // "" while unknown
	nodeID    int32  // noNodeID while unknown, which happens only with ZooKeeper
	formatted bool   // the metadata directory has a cluster id
}

// noNodeID is the id of a node that will get its id from ZooKeeper.
const noNodeID = -1

// defaultNodeID is used if neither the configuration nor a directory has a node id.
const defaultNodeID = 1

// identify finds the identity of this node in its directories and the configuration, and refuses directories of
// another node or cluster. A single node creates its cluster id here; the nodes of a quorum agree on one later. It
// writes nothing.
func identify(disk vfs.FS, v *config.Values) (identity, error) {
	id := identity{clusterID: v.String("cluster.id")}
	clusterFrom := "the configuration (cluster.id)"
	var nodeFrom string
	nodeID, haveNode := v.NodeID()
	if haveNode {
		nodeFrom = "the configuration (node.id)"
	}
	if id.clusterID != "" {
		if _, err := metadata.ParseUUID(id.clusterID); err != nil && strings.ContainsAny(id.clusterID, " \t\r\n") {
			return id, fmt.Errorf("cluster.id=%s is invalid: it must not contain spaces", id.clusterID)
		}
	}
	for _, dir := range Directories(v) {
		m, err := log.ReadMetaProperties(disk, dir)
		if err != nil {
			return id, explainDir(err, "log.dirs")
		}
		if m == nil {
			continue
		}
		if err := m.CheckEngine(log.MetaPropertiesPath(dir), v.OnZooKeeper()); err != nil {
			return id, fmt.Errorf("%w: %w", ErrIdentity, err)
		}
		if m.ClusterID != "" {
			if id.clusterID != "" && m.ClusterID != id.clusterID {
				return id, fmt.Errorf("%w: %s belongs to cluster %s, but %s says cluster %s; "+
					"use another directory in log.dirs, or empty this one if its data is not needed", ErrIdentity, dir, m.ClusterID, clusterFrom, id.clusterID)
			}
			id.clusterID, clusterFrom = m.ClusterID, log.MetaPropertiesPath(dir)
			id.formatted = id.formatted || dir == v.MetadataDir()
		}
		if m.NodeID >= 0 {
			if haveNode && m.NodeID != nodeID {
				return id, fmt.Errorf("%w: %s belongs to node %d, but %s says node %d; "+
					"use another directory in log.dirs, set node.id=%d, or empty this one if its data is not needed", ErrIdentity, dir, m.NodeID, nodeFrom, nodeID, m.NodeID)
			}
			nodeID, haveNode, nodeFrom = m.NodeID, true, log.MetaPropertiesPath(dir)
		}
	}
	if v.OnZooKeeper() {
		return id.onZooKeeper(v, nodeID, haveNode)
	}
	if !haveNode {
		q, err := v.Quorum()
		if err != nil {
			return id, err
		}
		if !v.IsAlone() {
			return id, errors.New("node.id is not set; each node of a cluster needs its own number")
		}
		nodeID = defaultNodeID
		if len(q.Voters) == 1 {
			nodeID = q.Voters[0].ID
		}
	}
	id.nodeID = nodeID
	if id.clusterID == "" && v.IsAlone() {
		id.clusterID = metadata.NewUUID().String()
	}
	return id, nil
}

// Directories returns log.dirs and the metadata directory, if it is a separate one.
func Directories(v *config.Values) []string {
	dirs := v.LogDirs()
	if v.OnZooKeeper() {
		return dirs
	}
	own := v.MetadataDir()
	for _, d := range dirs {
		if filepath.Clean(d) == filepath.Clean(own) {
			return dirs
		}
	}
	return append(append([]string(nil), dirs...), own)
}
