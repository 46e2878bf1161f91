package membership

import (
	"errors"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// AcceptOlderCopy lets the next start of a broker serve these directories, although the cluster has known a later copy of them.
// Records that only the later copy has are given up. It skips directories that are not formatted. The caller must have locked them.
func AcceptOlderCopy(fsys vfs.FS, dirs []string) error {
	for _, dir := range dirs {
		m, err := ReadMemory(fsys, dir)
		if err != nil && !errors.Is(err, ErrDamagedMemory) {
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
			m = &Memory{ClusterID: meta.ClusterID, NodeID: meta.NodeID, DirectoryID: meta.DirectoryID, ZooKeeper: meta.Version == 0}
		}
		m.OlderCopyAccepted = true
		if err := WriteMemory(fsys, dir, m); err != nil {
			return err
		}
	}
	return nil
}
