package logfile

import (
	"bufio"
	"bytes"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logio"
)

// MetaProperties is the content of meta.properties, which says which node a log directory belongs
// to. The file has version 1 in KRaft mode, and version 0 in ZooKeeper mode. Apache Kafka 3.9 never
// adds a directory id to a version 0 file, but preserves one that is already there.
type MetaProperties struct {
	Version     int
	ClusterID   string
	NodeID      int32 // -1 if the file has none
	DirectoryID [16]byte
}

// maxMetaBytes is the maximum size of meta.properties.
const maxMetaBytes = 64 << 10

// DecodeMetaProperties parses meta.properties. It accepts broker.id, which version 0 uses, in place
// of node.id. An error wraps ErrCorrupt, and explains how to repair the file.
func DecodeMetaProperties(path string, b []byte) (MetaProperties, error) {
	m, err := parseMetaProperties(path, b)
	if err != nil {
		err = fmt.Errorf(
			"%w; write it again with version=1 (0 on ZooKeeper), the cluster.id and node.id (broker.id) of this node, and its old directory.id",
			err)
	}
	return m, err
}

func parseMetaProperties(path string, b []byte) (MetaProperties, error) {
	m := MetaProperties{NodeID: -1}
	if len(b) > maxMetaBytes {
		return m, logio.Corruptf(path, "%d bytes are too many", len(b))
	}
	values := map[string]string{}
	lines := bufio.NewScanner(bytes.NewReader(b))
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return m, logio.Corruptf(path, "line %q is not key=value", line)
		}
		values[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	if err := lines.Err(); err != nil {
		return m, logio.Corruptf(path, "%v", err)
	}
	var err error
	if m.Version, err = strconv.Atoi(values["version"]); err != nil || m.Version < 0 || m.Version > 1 {
		return m, logio.Corruptf(path, "version=%s is unknown, 0 or 1 was expected", values["version"])
	}
	m.ClusterID = values["cluster.id"]
	id, ok := values["node.id"]
	if !ok {
		id, ok = values["broker.id"]
	}
	if ok {
		n, err := strconv.ParseInt(id, 10, 32)
		if err != nil || n < 0 {
			return m, logio.Corruptf(path, "node.id=%s is not a number from 0 on", id)
		}
		m.NodeID = int32(n)
	}
	if id, ok := values["directory.id"]; ok {
		if m.DirectoryID, err = ParseID(id); err != nil {
			return m, logio.Corruptf(path, "directory.id: %v", err)
		}
	}
	return m, nil
}

// nodeIDKey is the key of the node id in each version of meta.properties.
var nodeIDKey = [2]string{"broker.id", "node.id"}

// Encode returns the content of the file. The given time appears in its header comment.
func (m MetaProperties) Encode(now time.Time) []byte {
	b := fmt.Appendf(nil, "#\n#%s\n", now.UTC().Format("Mon Jan 02 15:04:05 MST 2006"))
	b = fmt.Appendf(b, "cluster.id=%s\n", m.ClusterID)
	b = fmt.Appendf(b, "directory.id=%s\n", ident.UUID(m.DirectoryID).String())
	b = fmt.Appendf(b, "%s=%d\n", nodeIDKey[m.Version], m.NodeID)
	return fmt.Appendf(b, "version=%d\n", m.Version)
}

// CheckEngine returns ErrInconsistent if the directory was formatted for ZooKeeper mode and the
// node runs in KRaft mode, or the reverse. If the node started anyway, its metadata would lack the
// directory's topics, and it would mark all their logs as stray.
func (m MetaProperties) CheckEngine(path string, zooKeeper bool) error {
	switch {
	case zooKeeper && m.Version != 0:
		return fmt.Errorf(
			"%w: %s belongs to a node that uses controllers and not ZooKeeper; remove zookeeper.connect, or use another directory in log.dirs",
			ErrInconsistent, path)
	case !zooKeeper && m.Version == 0:
		return fmt.Errorf("%w: %s belongs to a broker that uses ZooKeeper; set zookeeper.connect, or use another directory in log.dirs",
			ErrInconsistent, path)
	}
	return nil
}

// MetaPropertiesPath returns the path of a log directory's meta.properties.
func MetaPropertiesPath(dir string) string { return filepath.Join(dir, MetaPropertiesFile) }

// ReadMetaProperties reads a log directory's meta.properties. It returns nil if the directory was
// never formatted. It neither locks nor modifies the directory.
func ReadMetaProperties(fsys vfs.FS, dir string) (*MetaProperties, error) {
	path := MetaPropertiesPath(dir)
	b, err := logio.ReadFile(fsys, path)
	if logio.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	m, err := DecodeMetaProperties(path, b)
	if err != nil {
		return nil, err
	}
	return &m, nil
}

// Format creates a log directory, and writes its meta.properties with a new directory id.
func Format(fsys vfs.FS, dir, clusterID string, nodeID int32) error {
	return FormatAs(fsys, dir, clusterID, nodeID, [16]byte{})
}

// FormatAs is like Format, but uses directoryID unless it is zero.
func FormatAs(fsys vfs.FS, dir, clusterID string, nodeID int32, directoryID [16]byte) error {
	if err := vfs.MakeDir(fsys, dir); err != nil {
		return err
	}
	if err := vfs.SyncAbove(fsys, dir); err != nil {
		return err
	}
	m := MetaProperties{Version: 1, ClusterID: clusterID, NodeID: nodeID, DirectoryID: directoryID}
	if directoryID == [16]byte{} {
		m.DirectoryID = ident.NewUUID()
	}
	return WriteMetaProperties(fsys, dir, m)
}

// WriteMetaProperties replaces the meta.properties of a directory, atomically and durably.
func WriteMetaProperties(fsys vfs.FS, dir string, m MetaProperties) error {
	return vfs.ReplaceFile(fsys, MetaPropertiesPath(dir), m.Encode(time.Now()), vfs.Synced)
}

// Map returns the properties as keys and values.
func (m MetaProperties) Map() map[string]string {
	values := map[string]string{"version": strconv.Itoa(m.Version), "cluster.id": m.ClusterID}
	if m.DirectoryID != [16]byte{} {
		values["directory.id"] = ident.UUID(m.DirectoryID).String()
	}
	if m.NodeID >= 0 {
		values[nodeIDKey[m.Version]] = strconv.Itoa(int(m.NodeID))
	}
	return values
}

// LockPath returns the path of a directory's lock file.
func LockPath(dir string) string { return filepath.Join(dir, LockFile) }

// Origins returns values that distinguish a log directory from its copies: the file system's
// identities of meta.properties and of the lock file. One file is not enough, because either may be
// replaced in normal use. Apache Kafka, for example, recreates the lock file. The identity of the
// directory itself is useless, because all machines built from one disk image may share it.
func Origins(fsys vfs.FS, dir string) (origins []vfs.Origin) {
	for _, name := range []string{MetaPropertiesFile, LockFile} {
		if origin, err := vfs.OriginOf(fsys, filepath.Join(dir, name)); err == nil {
			origins = append(origins, origin)
		}
	}
	return origins
}
