package membership

import (
	"errors"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// AcceptOlderCopy lets a broker serve the given directories at its next start, although they were
// replaced by older copies, such as backups. The records written since the copies were made are
// given up. Unformatted directories are skipped. The caller must have locked the directories.
func AcceptOlderCopy(fsys vfs.FS, dirs []string) error {
	for _, dir := range dirs {
		m, err := ReadNodeState(fsys, dir)
		if err != nil && !errors.Is(err, ErrDamagedNodeState) {
			return err
		}
		if m == nil {
			meta, err := logfile.ReadMetaProperties(fsys, dir)
			if err != nil {
				return err
			}
			if meta == nil {
				continue
			}
			m = &NodeState{ClusterID: meta.ClusterID, NodeID: meta.NodeID, DirectoryID: meta.DirectoryID, ZooKeeper: meta.Version == 0}
		}
		m.OlderCopyAccepted = true
		if err := WriteNodeState(fsys, dir, m); err != nil {
			return err
		}
	}
	return nil
}
