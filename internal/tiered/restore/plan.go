package restore

import (
	"fmt"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/metadata"
	"gregor/internal/registry/subjects"
	"gregor/internal/storage/log/producer"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

// Options select the data to restore, and override saved settings.
type Options struct {
	// Topics selects among the topics that were not deleted. A name or an id also selects a deleted
	// one.
	Topics      selection.Selection
	LocalTopics bool              // topics without tiered storage are created too, empty
	Replicas    int16             // replication factor; 0 keeps each topic's old value
	Settings    map[string]string // overrides for the saved settings of every topic
	// WithGaps restores all segments even if the remote store lacks some offsets between them.
	WithGaps bool
	// AfterGaps restores only the records after the last range of offsets that the remote store
	// lacks. If there is such a gap, either AfterGaps or WithGaps must be set.
	AfterGaps bool
	NoOffsets bool // the offsets of groups are not restored
	NoSchemas bool // the schema registry's records are not restored

	NoGroupSettings bool

	// At is the point in time to restore. It selects the backup, and also the version of a
	// partition's log if the remote store has diverging ones. The zero value selects the latest
	// state.
	At time.Time
	// Latest confirms that the user wants to restore the latest state, even if the old cluster had
	// recently lost data that an earlier state still contains.
	Latest bool

	// ReadOnly restores the topics without taking over the old cluster's key prefix in the remote
	// store. This cluster then never writes or deletes segments there.
	ReadOnly bool
	// Force takes over the key prefix in the remote store even if the cluster that owns it is still
	// running.
	Force bool

	Say func(line string) // receives a progress message for each step; may be nil
}

// Unknown is the value of an offset or a count that cannot be determined from the store.
const Unknown = -1

// Plan describes the changes that a restore makes, and the data that it cannot recover.
type Plan struct {
	Store  string `json:"store"`
	Prefix string `json:"prefix"`
	// BackupAt is when the settings and offsets of the topics were last saved. It is zero if they
	// never were.
	BackupAt time.Time `json:"backupAt,omitzero"`

	Topics  []*Topic `json:"topics"`
	Schemas *Schemas `json:"schemas,omitempty"` // nil if no schema records need to be written
	// GroupSettings contains the saved settings that the cluster lacks, keyed by group id.
	GroupSettings map[string]map[string]string `json:"groupSettings,omitempty"`
	Skipped       []Skipped                    `json:"skipped"`
	Notes         []string                     `json:"notes"`
	// Obstacles lists the reasons why the plan cannot be executed, with advice for the user.
	Obstacles []string `json:"obstacles"`
	Executed  bool     `json:"executed"`
}

// IsEmpty reports whether there is nothing to restore.
func (p *Plan) IsEmpty() bool { return len(p.Topics) == 0 && p.Schemas == nil }

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) obstacle(format string, args ...any) {
	p.Obstacles = append(p.Obstacles, fmt.Sprintf(format, args...))
}

// Schemas are the records of the schema registry that the cluster lacks.
type Schemas struct {
	Topic   string    `json:"topic"`
	Records int       `json:"records"`
	SavedAt time.Time `json:"savedAt"` // schemas registered after this time are lost
	// SkippedTo is the highest schema id that the restore reserves in the default context, because
	// the old cluster may have used it. New schemas get higher ids. It is 0 in a read-only restore.
	SkippedTo int32 `json:"newIdsAbove,omitempty"`

	history *history
	// skips are records that reserve the schema ids which the old cluster may have assigned since
	// the backup. They are appended to the schemas topic after the restored records.
	skips  []subjects.Record
	losses []*backup.Loss
	from   int64           // current end offset of the topic in the cluster
	create *admin.NewTopic // nil if the topic exists
}

// Skipped describes a topic in the store that is not restored.
type Skipped struct {
	Topic  string `json:"topic"`
	ID     string `json:"topicId"`
	Reason string `json:"reason"`
}

// These are values of Skipped.Reason.
const (
	SkippedExists  = "the cluster has it already"
	SkippedDeleted = "it was deleted"
	SkippedLocal   = "it had no tiered storage, so the store has none of its records"
	SkippedOlder   = "a newer topic has the same name"
	SkippedLater   = "it is newer than the chosen time"
)

// Topic is a topic that is restored.
type Topic struct {
	Name string `json:"topic"`
	ID   string `json:"topicId"`
	// Local is true if the topic had no tiered storage. Such a topic is created empty, with a new
	// id.
	Local bool `json:"local,omitempty"`
	// Begun is true if an earlier run has already created the topic.
	Begun      bool              `json:"begun,omitempty"`
	Replicas   int16             `json:"replicationFactor"`
	Settings   map[string]string `json:"settings"`
	Partitions []*Partition      `json:"partitions"`
	Groups     []*Group          `json:"groups"`

	restore metadata.Restore
}

// Partition describes a restored partition, which covers the offsets [Start, End).
type Partition struct {
	Index    int32     `json:"partition"`
	Start    int64     `json:"startOffset"`
	End      int64     `json:"endOffset"`
	Segments int       `json:"segments"`
	Bytes    int64     `json:"bytes"`
	Newest   time.Time `json:"newestRecord,omitzero"`

	// Missing counts the offsets after End that existed at the last backup, but cannot be restored.
	// It may be Unknown. Records produced after that backup are not counted.
	Missing int64 `json:"missingOffsets"`
	// MissingBefore counts the offsets below Start that the partition still had at the last backup.
	// Retention may have deleted their records after that backup.
	MissingBefore int64 `json:"missingOffsetsBefore"`
	// Gaps are the ranges of offsets between Start and End that the remote store lacks.
	Gaps []Range `json:"gaps,omitempty"`
	// OpenTransactions counts the transactions that are open at End and have no recorded commit.
	// The restore aborts them.
	OpenTransactions int `json:"abortedTransactions"`
	// CommittedTransactions counts the transactions that are open at End and were committed later.
	// The restore commits them, although their records after End are lost.
	CommittedTransactions int `json:"committedTransactions"`
	// CutTransactions lists all transactions that are open at End.
	CutTransactions []producer.CutTransaction `json:"cutTransactions,omitempty"`

	name     tiered.Partition
	segments []tiered.Segment // sorted by offset
	// naturalStart is the log start offset that the leader would derive from the remote segments by
	// itself.
	naturalStart   int64
	replacing      int64 // how many offsets just below End hold other records than at the backup
	startsAfterGap bool  // the segments before the last gap are omitted
	// leavesOut is true if the remote store also has segments of a diverged version of the log,
	// which are not restored.
	leavesOut    bool
	lastEpoch    int32     // highest known leader epoch of the old partition
	lastProducer int64     // highest producer id in the last segment's producer snapshot
	committed    []int64   // the producer ids of the transactions counted in CommittedTransactions
	otherHistory time.Time // upload time of the last segment lost in an unclean election, or zero
}

// Range is the offsets from First to Last, both included.
type Range struct {
	First int64 `json:"firstOffset"`
	Last  int64 `json:"lastOffset"`
}

func (r Range) String() string { return fmt.Sprintf("%d to %d", r.First, r.Last) }

// Offsets returns the number of offsets that are restored for the partition.
func (p *Partition) Offsets() int64 {
	n := p.End - p.Start
	for _, gap := range p.Gaps {
		n -= gap.Last - gap.First + 1
	}
	return n
}

// Group contains the offsets to restore for one group in one topic.
type Group struct {
	ID      string          `json:"group"`
	Share   bool            `json:"share,omitempty"`
	Offsets map[int32]int64 `json:"offsets"` // keyed by partition
	// Moved counts the group's committed offsets that pointed outside the restored records, and
	// were clamped to the nearest end.
	Moved int `json:"moved"`

	offsets []admin.GroupOffset
}
