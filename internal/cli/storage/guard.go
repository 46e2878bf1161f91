package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logfile"
)

// use is the evidence that a node has already used a directory.
type use struct {
	// The what field describes the evidence, for error messages. It is empty for an unused
	// directory.
	what      string
	nodeState *membership.NodeState
}

// useOf searches dir for signs that a node has used it: partitions, a metadata log with records, or
// gregor-node.json.
func useOf(dir string) (u use, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return u, nil
	}
	if err != nil {
		return u, err
	}
	u.nodeState, err = membership.ReadNodeState(vfs.OS{}, dir)
	if err != nil && !errors.Is(err, membership.ErrDamagedNodeState) {
		return u, err
	}
	for _, e := range entries {
		_, _, isPartition := logfile.ParsePartitionDirName(e.Name())
		switch {
		case e.Name() == logfile.MetadataTopicDir:
			used, err := hasRecords(filepath.Join(dir, logfile.MetadataTopicDir))
			if err != nil {
				return u, err
			}
			if used {
				u.what = "a metadata log"
				return u, nil
			}
		case e.IsDir() && (isPartition || strings.HasSuffix(e.Name(), logfile.StrayDirSuffix) ||
			strings.HasSuffix(e.Name(), logfile.FutureDirSuffix)):
			u.what = "the partition " + e.Name()
			return u, nil
		}
	}
	if u.nodeState != nil {
		u.what = "the file " + membership.NodeStateFile + " of cluster " + u.nodeState.ClusterID
	}
	return u, nil
}

// hasRecords reports whether a metadata log contains records. It ignores the snapshot at offset 0,
// which an interrupted format may have left behind.
func hasRecords(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return false, err
		}
		isSegment := strings.HasSuffix(e.Name(), ".log") && info.Size() > 0
		isSnapshot := strings.HasSuffix(e.Name(), ".checkpoint") && !strings.HasPrefix(e.Name(), "00000000000000000000-")
		if isSegment || isSnapshot {
			return true, nil
		}
	}
	return false, nil
}

// checkUsed decides whether a directory that has data, but no meta.properties, may be formatted. It
// returns an error unless the directory's gregor-node.json has the requested cluster id and node
// id. Formatting with other ids would assign the data to another cluster or node.
//
// gregor-node.json is also needed because it holds the old directory id. With a new directory id,
// the replicas in the directory would count as lost, and the quorum would not recognize the node as
// a voter.
func checkUsed(dir string, u use, f options, nodeID int32) error {
	switch m := u.nodeState; {
	case m == nil:
		return fmt.Errorf(
			"%s has %s, but no meta.properties. It is not formatted, because its data could get the ids of another cluster or node. "+
				"Put meta.properties back, or start the node without formatting: it says what it needs. To begin anew, move the content of the directory elsewhere.",
			dir, u.what)
	case m.ClusterID != f.clusterID || m.NodeID != nodeID:
		return fmt.Errorf(
			"%s has no meta.properties, but belongs to node %d of cluster %s, as %s says. It is not formatted for node %d of cluster %s. "+
				"Correct the ids. To begin anew, move the content of the directory elsewhere.",
			dir, m.NodeID, m.ClusterID, membership.NodeStateFile, nodeID, f.clusterID)
	}
	return nil
}

// checkNewQuorum returns an error if any directory of the node has been part of a cluster. Writing
// initial voters to an empty metadata log would then create either a second quorum with the same
// cluster id, or a voter that has forgotten its votes.
func checkNewQuorum(v *config.Values, f options) error {
	for _, dir := range v.Directories() {
		u, err := useOf(dir)
		if err != nil {
			return err
		}
		if u.what != "" {
			return fmt.Errorf(
				"%s is not formatted with --standalone or --initial-controllers, which begin a new quorum, because %s has %s. "+
					"If the disk with the metadata log is not mounted, mount it; if the log is in another directory, set metadata.log.dir to that one. "+
					"If it is lost and the other controllers work, format with --no-initial-controllers, start the node, and run remove-controller and add-controller of kafka-metadata-quorum. "+
					"If there are none, run: gregor recover --config %s", v.MetadataDir(), dir, u.what, words.Command(f.config))
		}
	}
	return nil
}
