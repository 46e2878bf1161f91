package rebuild

import (
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// Evidence contains everything that a recovery has found of one cluster.
type Evidence struct {
	Directories []*Directory
	Copies      []*Copy
	Empty       []int32 // the nodes whose directories were inspected and are empty
}

// Directory describes what a recovery has found in one log directory.
type Directory struct {
	Path      string        `json:"path"`
	ClusterID string        `json:"clusterId"`
	NodeID    int32         `json:"nodeId"`
	ID        metadata.UUID `json:"id"`
	ZooKeeper bool          `json:"zooKeeper"`

	// The following fields come from gregor-node.json, which the directories of Apache Kafka and of
	// releases before 0.3.0 lack.
	Seen           journal.Mark    `json:"seen"`
	NextProducerID int64           `json:"nextProducerId"`
	BrokerEpoch    int64           `json:"brokerEpoch"`
	Siblings       []Sibling       `json:"siblings"`
	Voters         []journal.Voter `json:"voters"`

	Replicas []Replica `json:"replicas"`
}

// Sibling identifies one of the log directories that a node used at its last start.
type Sibling struct {
	ID   metadata.UUID `json:"id"`
	Path string        `json:"path"`
}

// Replica describes a partition's log as it was found on a disk.
type Replica struct {
	Topic          string        `json:"topic"`
	Partition      int32         `json:"partition"`
	TopicID        metadata.UUID `json:"topicId"` // zero if partition.metadata is missing
	CreatedMs      int64         `json:"createdMs"`
	LatestEpoch    int32         `json:"latestEpoch"`
	EndOffset      int64         `json:"endOffset"`
	NextProducerID int64         `json:"nextProducerId"`
	SizeBytes      int64         `json:"sizeBytes"`
	Stray          bool          `json:"stray"` // the log was set aside, because the metadata did not list the replica

	// Trashed is true if the log was set aside because its topic was deleted.
	Trashed    bool `json:"trashed,omitempty"`
	HasOpenTxn bool `json:"hasOpenTxn,omitempty"` // a transaction lacks its marker
	Tiered     bool `json:"tiered,omitempty"`     // the log has had tiered storage
	// StartsEarlier is true if the log's leader epochs begin at a lower offset than its first local
	// segment.
	StartsEarlier bool `json:"startsEarlier,omitempty"`
}

// Kind says where a copy of the metadata comes from.
type Kind string

// The sources from which a recovery reads the cluster's metadata.
const (
	// Replaced is the metadata log that the recovery replaces: either this controller's own log, or
	// the log in ZooKeeper.
	Replaced Kind = "replaced"
	// OtherLog is the metadata log of another voter or of a broker.
	OtherLog Kind = "log"
	// SetAsideLog is a metadata log that a node or an earlier recovery has set aside.
	SetAsideLog Kind = "set aside"
	// SnapshotFile is the file in which a broker in ZooKeeper mode keeps a copy of the metadata.
	// Its leaders and epochs may be stale, because changing them does not rewrite the file.
	SnapshotFile Kind = "snapshot"
)

// Copy is the cluster's metadata as read from one source, such as a node's metadata log or a
// snapshot file.
type Copy struct {
	Path      string `json:"path"`
	Kind      Kind   `json:"kind"`
	ClusterID string `json:"clusterId"` // "" if the cluster is unknown
	// Directory is the id of the log directory that contains this copy of the metadata.
	Directory metadata.UUID   `json:"directory"`
	Image     *metadata.Image `json:"-"`
	ChangedMs int64           `json:"changedMs"` // the timestamp of the last record

	// Marks lists the offset, epoch and timestamp of the metadata log's batches, in order. It is
	// complete from the offset MarksFrom on. Control batches have a zero timestamp.
	Marks       []journal.Mark `json:"marks"`
	MarksFrom   int64          `json:"marksFrom"`
	IsCommitted bool           `json:"isCommitted"` // the log is an observer's, so all of it is committed
	// Deleted lists the topics that were deleted according to this copy of the metadata.
	Deleted []metadata.UUID `json:"deleted"`

	// HighestOffset and HighestEpoch are the highest values found in any file of this copy of the
	// metadata. If the files are damaged, Image ends at an earlier offset.
	HighestOffset int64 `json:"highestOffset"`
	HighestEpoch  int32 `json:"highestEpoch"`

	Voters []journal.Voter `json:"voters"`
	// voters that an earlier recovery removed, and that have not rejoined
	FormerVoters []journal.Voter `json:"formerVoters"`
	Damage       []string        `json:"damage"`
}

// IsEmpty reports whether this copy of the metadata lacks even the feature levels, which are the
// first records of every cluster.
func (c *Copy) IsEmpty() bool { return len(c.Image.Features()) == 0 }

// Records returns the encoded records of an image.
func Records(image *metadata.Image) (values [][]byte) {
	for r := range image.Records() {
		values = append(values, r.Append(nil))
	}
	return values
}

// SnapshotOf returns encoded records as a snapshot.
func SnapshotOf(at journal.Mark, values [][]byte) journal.Snapshot {
	return journal.Snapshot{
		LastOffset: at.Offset, Epoch: at.Epoch, TimestampMs: at.TimestampMs, Values: func(yield func([]byte, error) bool) {
			for _, value := range values {
				if !yield(value, nil) {
					return
				}
			}
		},
	}
}

// topicsWithLog returns the ids of the topics that have a replica for which matches returns true.
func (e Evidence) topicsWithLog(matches func(Replica) bool) map[metadata.UUID]bool {
	ids := map[metadata.UUID]bool{}
	for _, d := range e.Directories {
		for _, r := range d.Replicas {
			if matches(r) {
				ids[r.TopicID] = true
			}
		}
	}
	return ids
}
