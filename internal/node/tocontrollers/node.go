package tocontrollers

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/userfile"
	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/node/membership"
	"gregor/internal/node/recovery"
	"gregor/internal/node/recovery/rebuild"
	"gregor/internal/storage/log/logfile"
)

// maxFileBytes limits the size of a properties file. Real files are far smaller.
const maxFileBytes = 16 << 20

// node is a broker on this machine that is being migrated.
type node struct {
	file, newFile string
	text          []byte            // the content of file
	overrides     map[string]string // from the command line
	written       map[string]string // the file merged with the overrides, with ${...} references unresolved
	// settings is the broker's parsed configuration in ZooKeeper mode.
	settings *config.Values

	id   int32
	dirs []*rebuild.Directory // the directories in log.dirs
}

func readNode(file string, o Options) (n *node, err error) {
	name := strings.TrimSuffix(filepath.Base(file), ".properties") + "-controllers.properties"
	n = &node{file: file, newFile: filepath.Join(cmp.Or(o.OutputDir, filepath.Dir(file)), name), overrides: map[string]string{}}
	if n.text, err = userfile.ReadRegular(file, maxFileBytes); err != nil {
		return nil, err
	}
	if n.written, err = config.ReadProperties(file); err != nil {
		return nil, err
	}
	if err := config.Override(n.overrides, o.Overrides); err != nil {
		return nil, err
	}
	maps.Copy(n.written, n.overrides)
	if n.settings, err = parseSettings(n.written, o.Java); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if !n.settings.OnZooKeeper() {
		return nil, fmt.Errorf("%s has no zookeeper.connect; give the file with which the broker runs on ZooKeeper, also for --rollback",
			file)
	}
	return n, nil
}

// parseSettings parses properties in the same way as the start of a node.
func parseSettings(written map[string]string, java jvm.Options) (*config.Values, error) {
	props := maps.Clone(written)
	config.AddJava(props, java)
	v, _, err := config.ParseBroker(props)
	return v, err
}

// readDirectories identifies the directories in log.dirs. It returns an error unless they all
// belong to the same broker.
func (n *node) readDirectories(fsys vfs.FS) error {
	id, hasID := n.settings.NodeID()
	n.dirs = nil
	for _, path := range n.settings.LogDirs() {
		d, err := recovery.Identify(fsys, path)
		if err != nil {
			return err
		}
		if d.ClusterID == "" {
			return fmt.Errorf(
				"no broker has used %s; mount its disk, or run the command on the broker's machine and in its working directory. If the directory is new, leave it out of log.dirs for now",
				path)
		}
		if !hasID {
			id, hasID = d.NodeID, true
		}
		if d.NodeID != id {
			return fmt.Errorf("%s belongs to broker %d, and not to broker %d; correct the file, or mount the right disk",
				path, d.NodeID, id)
		}
		if err := checkOwner(fsys, path); err != nil {
			return err
		}
		n.dirs = append(n.dirs, d)
	}
	n.id = id
	return nil
}

// checkOwner returns an error if the command runs as a different user than the broker, such as
// root. The broker could not write to files that this user creates.
func checkOwner(fsys vfs.FS, dir string) error {
	path := logfile.LockPath(dir)
	if info, err := fsys.Stat(path); err == nil {
		if uid, isOther := otherOwner(info); isOther {
			return fmt.Errorf("%s belongs to user %d; run the command as the user that runs the broker, for example with sudo -u '#%[2]d'",
				path, uid)
		}
	}
	return nil
}

// missingDirectory returns a directory that has been removed from log.dirs since the broker's last
// start, or "" if there is none.
func (n *node) missingDirectory() string {
	for _, d := range n.dirs {
		for _, sibling := range d.Siblings {
			if d.BrokerEpoch > 0 && !slices.ContainsFunc(n.dirs, func(other *rebuild.Directory) bool { return other.ID == sibling.ID }) {
				return sibling.Path
			}
		}
	}
	return ""
}

// side says whether a log directory is formatted for ZooKeeper or for KRaft. Its value is the
// version in meta.properties.
type side int

const (
	onZooKeeper side = iota
	onControllers
)

// isWholly reports whether all of the node's directories are formatted for s, which is ZooKeeper or
// KRaft. Only then can the node start in that mode.
func (n *node) isWholly(s side) bool {
	return !slices.ContainsFunc(n.dirs, func(d *rebuild.Directory) bool { return d.ZooKeeper != (s == onZooKeeper) })
}

// switchTo durably converts all log directories to the mode s, ZooKeeper or KRaft. In each
// directory it writes meta.properties last, because that file determines the mode. If a crash
// interrupts the switch, some directory is still in the old mode. The node then cannot start in the
// new mode until the switch is repeated.
func (n *node) switchTo(fsys vfs.FS, s side) error {
	for _, d := range n.dirs {
		state, err := membership.ReadNodeState(fsys, d.Path)
		if state != nil && state.ZooKeeper != (s == onZooKeeper) {
			state.ZooKeeper = s == onZooKeeper
			if s == onControllers { // Forget the voters of any earlier quorum.
				state.Voter, state.Voters, state.VotersEpoch = false, nil, 0
			}
			err = membership.WriteNodeState(fsys, d.Path, state)
		}
		// A damaged gregor-node.json need not be updated, because a node ignores it.
		if err != nil && !errors.Is(err, membership.ErrDamagedNodeState) {
			return err
		}
		meta := logfile.MetaProperties{Version: int(s), ClusterID: d.ClusterID, NodeID: n.id, DirectoryID: d.ID}
		if err := logfile.WriteMetaProperties(fsys, d.Path, meta); err != nil {
			return err
		}
	}
	return nil
}

// writeNewFile atomically creates the new properties file. Only the current user may read it,
// because it may contain passwords.
func (n *node) writeNewFile(fsys vfs.FS, text string) error {
	f, err := vfs.CreateAtomic(fsys, n.newFile, vfs.AtomicOptions{Private: true})
	if err != nil {
		return err
	}
	defer f.Abort()
	if _, err := f.Write([]byte(text)); err != nil {
		return err
	}
	return f.Commit()
}
