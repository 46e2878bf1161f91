package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"gregor/internal/config"
	"gregor/internal/holder"
	"gregor/internal/log"
	"gregor/internal/log/vfs"
	"gregor/internal/metadata"
)

// ErrIdentity is returned if a directory belongs to another cluster or node than configured.
var ErrIdentity = errors.New("directory of another node or cluster")

// Identity is the identity of this node, as in meta.properties.
type Identity struct {
	ClusterID string // "" while unknown
	NodeID    int32  // noNodeID while unknown, which happens only with ZooKeeper
	Formatted bool   // the metadata directory has a cluster id
}

// noNodeID is the id of a node that will get its id from ZooKeeper.
const noNodeID = -1

// defaultNodeID is used if neither the configuration nor a directory has a node id.
const defaultNodeID = 1

// Identify finds the identity of this node in its directories and the configuration, and refuses directories of
// another node or cluster. A single node creates its cluster id here; the nodes of a quorum agree on one later. It
// writes nothing.
func Identify(disk vfs.FS, v *config.Values) (Identity, error) {
	id := Identity{ClusterID: v.String("cluster.id")}
	clusterFrom := "the configuration (cluster.id)"
	var nodeFrom string
	nodeID, haveNode := v.NodeID()
	if haveNode {
		nodeFrom = "the configuration (node.id)"
	}
	if id.ClusterID != "" {
		if _, err := metadata.ParseUUID(id.ClusterID); err != nil && strings.ContainsAny(id.ClusterID, " \t\r\n") {
			return id, fmt.Errorf("cluster.id=%s is invalid: it must not contain spaces", id.ClusterID)
		}
	}
	for _, dir := range v.Directories() {
		m, err := log.ReadMetaProperties(disk, dir)
		if err != nil {
			return id, ExplainDir(err, "log.dirs")
		}
		if m == nil {
			continue
		}
		if err := m.CheckEngine(log.MetaPropertiesPath(dir), v.OnZooKeeper()); err != nil {
			return id, fmt.Errorf("%w: %w", ErrIdentity, err)
		}
		if m.ClusterID != "" {
			if id.ClusterID != "" && m.ClusterID != id.ClusterID {
				return id, fmt.Errorf("%w: %s belongs to cluster %s, but %s says cluster %s; "+
					"use another directory in log.dirs, or empty this one if its data is not needed", ErrIdentity, dir, m.ClusterID, clusterFrom, id.ClusterID)
			}
			id.ClusterID, clusterFrom = m.ClusterID, log.MetaPropertiesPath(dir)
			id.Formatted = id.Formatted || dir == v.MetadataDir()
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
	id.NodeID = nodeID
	if id.ClusterID == "" && v.IsAlone() {
		id.ClusterID = metadata.NewUUID().String()
	}
	return id, nil
}

// ApplyTo sets the node id that was found on disk or created.
func (id Identity) ApplyTo(v *config.Values) (*config.Values, error) {
	set := map[string]string{}
	if _, ok := v.NodeID(); !ok && id.NodeID != noNodeID {
		set["node.id"] = fmt.Sprint(id.NodeID)
	}
	return v.Set(set)
}

// onZooKeeper sets the node id of a node on ZooKeeper, or noNodeID if ZooKeeper has to generate one.
func (id Identity) onZooKeeper(v *config.Values, nodeID int32, haveNode bool) (Identity, error) {
	z := v.ZooKeeper()
	if said, ok := v.NodeID(); ok && z.GenerateBrokerID && said > z.ReservedMaxID {
		return id, fmt.Errorf("broker.id=%d is above reserved.broker.max.id=%d, in the range of generated ids; use a smaller number, raise reserved.broker.max.id, "+
			"or set broker.id.generation.enable=false", said, z.ReservedMaxID)
	}
	if id.NodeID = noNodeID; haveNode {
		id.NodeID = nodeID
	}
	return id, nil
}

// ExplainDir adds to an error why the directory cannot be used, which process holds it if there is one, and which
// setting to change.
func ExplainDir(err error, setting string) error {
	var locked *vfs.LockedError
	var path *fs.PathError
	switch {
	case errors.As(err, &locked):
	case errors.As(err, &path):
		return fmt.Errorf("%w; this user must be able to create the directory and write to it; fix the permissions, or use another directory in %s", err, setting)
	default:
		return err
	}
	return fmt.Errorf("%w: %s is held by %s; stop it, or use another directory in %s", log.ErrLocked, filepath.Dir(locked.Path), holder.OfLock(locked.PID), setting)
}
