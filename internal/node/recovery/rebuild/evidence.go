package rebuild

import (
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// Evidence is all that was found of one cluster.
type Evidence struct {
	Directories []*Directory
	Copies      []*Copy
	Empty       []int32 // nodes whose directories were looked at, and have nothing
}

// Directory is a log directory.
type Directory struct {
	Path      string        `json:"path"`
	ClusterID string        `json:"clusterId"`
	NodeID    int32         `json:"nodeId"`
	ID        metadata.UUID `json:"id"`
	ZooKeeper bool          `json:"zooKeeper"`

	// What it remembers; zero if Apache Kafka or an older version has written it.
	Seen           journal.Mark    `json:"seen"`
	NextProducerID int64           `json:"nextProducerId"`
	BrokerEpoch    int64           `json:"brokerEpoch"`
	Siblings       []Sibling       `json:"siblings"`
	Voters         []journal.Voter `json:"voters"`

	Replicas []Replica `json:"replicas"`
}

// Sibling is a directory that a node has used.
type Sibling struct {
	ID   metadata.UUID `json:"id"`
	Path string        `json:"path"`
}

// Replica is the directory of a partition.
type Replica struct {
	Topic          string        `json:"topic"`
	Partition      int32         `json:"partition"`
	TopicID        metadata.UUID `json:"topicId"` // zero if its file is missing
	CreatedMs      int64         `json:"createdMs"`
	LatestEpoch    int32         `json:"latestEpoch"`
	EndOffset      int64         `json:"endOffset"`
	NextProducerID int64         `json:"nextProducerId"`
	SizeBytes      int64         `json:"sizeBytes"`
	Stray          bool          `json:"stray"` // set aside, because the metadata did not name it

	Trashed       bool `json:"trashed,omitempty"`       // it is a stray log because its topic was deleted
	HasOpenTxn    bool `json:"hasOpenTxn,omitempty"`    // a transaction lacks its marker
	Tiered        bool `json:"tiered,omitempty"`        // its directory says that the topic has had tiered storage
	StartsEarlier bool `json:"startsEarlier,omitempty"` // its leader epochs begin below its first segment
}

// Kind says where a copy of the metadata comes from.
type Kind string

// The kinds of copies.
const (
	// Replaced is the copy that the recovery replaces: this controller's log, or the one in ZooKeeper.
	Replaced Kind = "replaced"
	// OtherLog is the metadata log of another voter or of a broker.
	OtherLog Kind = "log"
	// SetAsideLog is a metadata log that a node or an earlier recovery has set aside.
	SetAsideLog Kind = "set aside"
	// SnapshotFile is the file that a broker on ZooKeeper writes when more than leaders and epochs has changed.
	SnapshotFile Kind = "snapshot"
)

// Copy is a copy of the metadata.
type Copy struct {
	Path      string          `json:"path"`
	Kind      Kind            `json:"kind"`
	ClusterID string          `json:"clusterId"` // "" if nothing beside it tells
	Directory metadata.UUID   `json:"directory"` // the log directory that it was found in
	Image     *metadata.Image `json:"-"`
	ChangedMs int64           `json:"changedMs"` // when its last record was written

	// Marks are the batches that its log has, in order. From the offset MarksFrom on none is missing. A control batch has no time.
	Marks       []journal.Mark  `json:"marks"`
	MarksFrom   int64           `json:"marksFrom"`
	IsCommitted bool            `json:"isCommitted"` // the whole log is committed, because its node does not vote
	Deleted     []metadata.UUID `json:"deleted"`     // the topics that those batches delete

	// The highest offset and epoch that its files name. They are above those of the image if the files are damaged.
	HighestOffset int64 `json:"highestOffset"`
	HighestEpoch  int32 `json:"highestEpoch"`

	Voters       []journal.Voter `json:"voters"`
	FormerVoters []journal.Voter `json:"formerVoters"` // that an earlier recovery has left out, and that are not back yet
	Damage       []string        `json:"damage"`
}

// IsEmpty reports whether the copy lacks even the first records of a cluster.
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
	return journal.Snapshot{LastOffset: at.Offset, Epoch: at.Epoch, TimestampMs: at.TimestampMs, Values: func(yield func([]byte, error) bool) {
		for _, value := range values {
			if !yield(value, nil) {
				return
			}
		}
	}}
}

// topicsWithLog returns the ids of the topics that have a log of some kind.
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
