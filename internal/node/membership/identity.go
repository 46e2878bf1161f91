package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/holder"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/storage/log/logdirs"
)

var (
	// ErrIdentity is returned if a directory belongs to another cluster or node than configured.
	ErrIdentity = errors.New("directory of another node or cluster")
	// ErrNodeInUse is returned if another process has the same node id.
	ErrNodeInUse = errors.New("node id in use")
)

// Identity is the identity of this node, as in meta.properties.
type Identity struct {
	ClusterID string // "" while unknown
	NodeID    int32  // noNodeID while unknown, which happens only with ZooKeeper

	facts Facts // the settings and directory contents from which the ids were derived
}

// noNodeID is the id of a node that will get its id from ZooKeeper.
const noNodeID = -1

// defaultNodeID is used if neither the configuration nor a directory has a node id.
const defaultNodeID = 1

// Identify derives the node's cluster id and node id from its directories and configuration. It
// returns an error if these alone show that the node must not start. It writes nothing.
func Identify(disk vfs.FS, v *config.Values) (Identity, error) {
	settings, err := SettingsOf(v)
	if err != nil {
		return Identity{}, err
	}
	facts := Facts{Settings: settings, Disks: SurveyDisks(disk, v)}
	d := Decide(facts)
	return Identity{ClusterID: d.Plan.ClusterID, NodeID: d.Plan.NodeID, facts: facts}, d.Err()
}

// ApplyTo returns v with node.id set to the identity's node id, unless v already has a node id.
func (id Identity) ApplyTo(v *config.Values) (*config.Values, error) {
	set := map[string]string{}
	if _, ok := v.NodeID(); !ok && id.NodeID != noNodeID {
		set["node.id"] = fmt.Sprint(id.NodeID)
	}
	return v.Set(set)
}

// ExplainDir adds advice to an error about an unusable directory. It names the process that holds
// the directory, if any, and the setting to change.
func ExplainDir(err error, setting string) error {
	if locked, ok := errors.AsType[*vfs.LockedError](err); ok {
		return fmt.Errorf("%w: %s is held by %s; stop it, or use another directory in %s",
			logdirs.ErrLocked, filepath.Dir(locked.Path), holder.OfLock(locked.PID), setting)
	}
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf(
			"%w; this user must be able to create the directory and write to it; fix the permissions, or use another directory in %s",
			err, setting)
	}
	return err
}
