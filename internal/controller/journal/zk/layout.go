package zk

import (
	"encoding/json"
	"fmt"
	"strconv"
)

// These are the paths of the znodes that store the metadata log. Only this package reads and writes
// them.
const (
	ownPath       = "/gregor"
	headPath      = ownPath + "/head"
	logPath       = ownPath + "/log"
	snapshotsPath = ownPath + "/snapshots"
	// processesPath has one child for each broker id. The child identifies the log directory of the
	// newest process that has run with that id.
	processesPath = ownPath + "/processes"
	// standbysPath has a child for each gregor process that waits for a migration from Apache
	// Kafka.
	standbysPath = ownPath + "/standbys"
)

const (
	// maxZnodeBytes is the largest chunk of the log or of a snapshot that one znode stores. A
	// request must be smaller than ZooKeeper's jute.maxbuffer, one megabyte by default, and so must
	// the messages between the servers of an ensemble. The value is much smaller, because the
	// servers also keep the last 500 requests in memory (commitLogCount).
	maxZnodeBytes = 256 << 10
	// znodeCostBytes estimates the overhead of one znode, in server memory and in reading time. A
	// snapshot is taken when the metadata log has grown by enough bytes, and each new znode adds
	// znodeCostBytes to that count. Otherwise small batches could create a huge number of znodes
	// before the next snapshot.
	znodeCostBytes = 2 << 10
)

const (
	layoutVersion = 1
	// movedVersion is the format version that /gregor/head gets when the cluster migrates from
	// ZooKeeper to a quorum of controllers. Releases that do not know of this migration refuse the
	// version, so they cannot use the log in ZooKeeper while those controllers run.
	movedVersion = 2
)

// about is the JSON that is stored in the znode /gregor.
type about struct {
	Version int    `json:"version"`
	About   string `json:"about"`
	// Migration is the phase of an unfinished migration from Apache Kafka. While it is set, there
	// is no metadata log yet: the znode /gregor/head does not exist.
	Migration Phase `json:"migration,omitempty"`
}

func aboutJSON(p Phase) []byte {
	// numbers and strings always encode
	b, _ := json.Marshal(about{
		layoutVersion, "The metadata of this cluster. It is lost if anything below is changed or deleted by hand.", p,
	})
	return b
}

func phaseOf(data []byte) Phase {
	var a about
	// If the data is invalid, assume that no migration is in progress. The existence of the znode
	// /gregor/head then decides whether there is a metadata log.
	_ = json.Unmarshal(data, &a)
	return a.Migration
}

// head is the content of the znode /gregor/head. The metadata log is stored as a sequence of
// znodes. The head says which of them are valid, who writes them, and which snapshot precedes them.
//
// Every write to the log also updates the head, in a ZooKeeper multi operation that checks the
// head's version.
type head struct {
	Version int   `json:"version"`
	Epoch   int32 `json:"epoch"`
	Leader  int32 `json:"leader"`
	// Endpoint is the leader's address for controller requests.
	Endpoint string `json:"endpoint"`
	// Directory is the id of a log directory that the leader has locked. If another process holds
	// that lock now, the leader is dead.
	Directory string `json:"directory,omitempty"`
	// Writer identifies the leader's process. A candidate becomes the leader by writing this znode.
	// If the response to that write is lost, the candidate reads this field to learn whether it has
	// won.
	Writer string `json:"writer"`

	// BaselinesSince is the controller epoch since which /gregor/baselines has been kept up to
	// date. That subtree records the last known content of each config znode, so that direct
	// changes by tools can be detected. A head that a release before 0.4.0 has written lacks this
	// field, and the subtree is then missing or outdated.
	BaselinesSince int32 `json:"baselinesSince,omitempty"`

	// First is the number of the first znode of the log. That znode starts at a batch boundary.
	First int64 `json:"first"`
	// Last is the number of the last znode, or First-1 if the log is empty. That znode ends at a
	// batch boundary.
	Last      int64 `json:"last"`
	EndOffset int64 `json:"endOffset"` // offset of the next record

	Snapshot *snapshotRef `json:"snapshot,omitempty"`

	Move *Move `json:"movedToControllers,omitempty"`
}

// snapshotRef refers to a snapshot, stored in the znodes 0 to Chunks-1 below snapshotsPath/Name.
type snapshotRef struct {
	Name        string `json:"name"`
	LastOffset  int64  `json:"lastOffset"`
	Epoch       int32  `json:"epoch"`
	TimestampMs int64  `json:"timestampMs"`
	Chunks      int    `json:"chunks"`
	Bytes       int64  `json:"bytes"`
}

// version returns the format version with which h is stored.
func (h head) version() int {
	if h.Move != nil {
		return movedVersion
	}
	return layoutVersion
}

func (h head) encode() []byte {
	h.Version = h.version()
	b, err := json.Marshal(h)
	if err != nil {
		panic("zk: " + err.Error()) // numbers and strings can always be encoded
	}
	return b
}

// parseHead decodes and validates the data of the znode /gregor/head. It fails if the cluster has
// migrated from ZooKeeper to KRaft controllers.
func parseHead(b []byte) (head, error) {
	h, err := decodeHead(b)
	if err == nil && h.Move != nil {
		err = h.Move.Err()
	}
	return h, err
}

// decodeHead decodes and validates the data of the znode /gregor/head. Unlike parseHead, it
// succeeds even if the cluster has migrated from ZooKeeper to KRaft controllers.
func decodeHead(b []byte) (h head, err error) {
	if err := json.Unmarshal(b, &h); err != nil {
		return h, fmt.Errorf("znode %s: %w", headPath, err)
	}
	switch {
	case h.Version != h.version():
		err = fmt.Errorf("znode %s has version %d, but this release supports only %d; use the newer release that wrote it",
			headPath, h.Version, layoutVersion)
	case h.First < 1 || h.Last < h.First-1 || h.EndOffset < 0 || h.Epoch < 0:
		err = fmt.Errorf("znode %s has invalid values: %s", headPath, b)
	case h.Snapshot != nil && (h.Snapshot.LastOffset >= h.EndOffset || h.Snapshot.Chunks < 0 ||
		h.Snapshot.Chunks > maxChunks || h.Snapshot.Bytes < 0 || h.Snapshot.Bytes > int64(h.Snapshot.Chunks)*maxZnodeBytes):
		err = fmt.Errorf("znode %s has invalid values: %s", headPath, b)
	}
	return h, err
}

// maxChunks limits a snapshot to 16 GB.
const maxChunks = 64 << 10

// firstHead returns the content of the znode /gregor/head for an empty metadata log.
func firstHead() head { return head{Leader: -1, First: 1} }

// entryPath returns the path of the nth znode of the log. The names sort in numeric order.
func entryPath(n int64) string { return fmt.Sprintf("%s/%019d", logPath, n) }

func parseEntryName(name string) (int64, bool) {
	n, err := strconv.ParseInt(name, 10, 64)
	return n, err == nil && n > 0 && len(name) == 19
}

func snapshotPath(name string) string { return snapshotsPath + "/" + name }

func chunkPath(name string, i int) string { return fmt.Sprintf("%s/%06d", snapshotPath(name), i) }
