package restore

import (
	"fmt"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/registry/subjects"
	"gregor/internal/storage/log/producer"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

// Options say what to restore, and how.
type Options struct {
	// Topics are the names or ids of the topics to restore, also of deleted ones. None: all that were not deleted.
	Topics      []string
	LocalTopics bool              // topics without tiered storage are created too, empty
	Replicas    int16             // 0: as many as each topic had
	Settings    map[string]string // for each topic, over those that it had
	WithGaps    bool              // segments before a missing one are restored too
	AfterGaps   bool              // they are given up; without either option a gap is an obstacle
	NoOffsets   bool              // the offsets of groups are not restored
	NoSchemas   bool              // nor are the records of the schema registry

	NoGroupSettings bool

	// At chooses the generation of the backup, and the history that each partition had then. Zero is the latest.
	At time.Time
	// Latest is the user's word that the latest is meant, even if the cluster had lost something by then.
	Latest bool

	ReadOnly bool // the prefix keeps its owner
	Force    bool // the prefix is taken over even if its owner runs

	Say func(line string) // is told of each step; may be nil
}

// Unknown stands for an offset or a number that the store does not tell.
const Unknown = -1

// Plan is what a restore does.
type Plan struct {
	Store  string `json:"store"`
	Prefix string `json:"prefix"`
	// BackupAt is when the settings and offsets of the topics were last saved. It is zero if they never were.
	BackupAt time.Time `json:"backupAt,omitzero"`

	Topics  []*Topic `json:"topics"`
	Schemas *Schemas `json:"schemas,omitempty"` // nil if none are written
	// GroupSettings are those that the cluster lacks, by group.
	GroupSettings map[string]map[string]string `json:"groupSettings,omitempty"`
	Skipped       []Skipped                    `json:"skipped"`
	Notes         []string                     `json:"notes"`
	// Obstacles keep the plan from being carried out. Each says what to do.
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
	SavedAt time.Time `json:"savedAt"` // what was registered later is lost
	// SkippedTo is the id above which new schemas of the default context get theirs; 0 in a read-only restore.
	SkippedTo int32 `json:"newIdsAbove,omitempty"`

	history *history
	skips   []subjects.Record // follow the history, and retire the ids that may have been given after it
	losses  []*backup.Loss
	from    int64           // where the topic ends in the cluster
	create  *admin.NewTopic // nil if the cluster has it
}

// Skipped is a topic that the store knows, and that is not restored.
type Skipped struct {
	Topic  string `json:"topic"`
	ID     string `json:"topicId"`
	Reason string `json:"reason"`
}

// Why a topic is skipped.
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
	// Local says that it had no tiered storage. It is created empty, with a new id.
	Local bool `json:"local,omitempty"`
	// Begun says that an earlier run has created it.
	Begun      bool              `json:"begun,omitempty"`
	Replicas   int16             `json:"replicationFactor"`
	Settings   map[string]string `json:"settings"`
	Partitions []*Partition      `json:"partitions"`
	Groups     []*Group          `json:"groups"`

	restore metadata.Restore
}

// Partition is a partition that is restored. It has the offsets from Start to below End.
type Partition struct {
	Index    int32     `json:"partition"`
	Start    int64     `json:"startOffset"`
	End      int64     `json:"endOffset"`
	Segments int       `json:"segments"`
	Bytes    int64     `json:"bytes"`
	Newest   time.Time `json:"newestRecord,omitzero"`

	// Missing is the number of offsets after End that the partition had at the last backup, or Unknown. What was produced after that
	// backup is missing too.
	Missing int64 `json:"missingOffsets"`
	// MissingBefore is the number of offsets before Start that it had then. Retention may have deleted them since.
	MissingBefore int64 `json:"missingOffsetsBefore"`
	// Gaps are the ranges between Start and End that the store lacks.
	Gaps []Range `json:"gaps,omitempty"`
	// OpenTransactions have records below End, and the store does not say that they were committed. They are aborted.
	OpenTransactions int `json:"abortedTransactions"`
	// CommittedTransactions were committed after End, and are so again. They lack the records that they had after End.
	CommittedTransactions int `json:"committedTransactions"`
	// CutTransactions names those of both kinds.
	CutTransactions []producer.CutTransaction `json:"cutTransactions,omitempty"`

	name           tiered.Partition
	segments       []tiered.Segment // by offset
	naturalStart   int64            // where its leader starts if it is told nothing
	replacing      int64            // the offsets before End whose records have taken the place of those that the saved groups knew
	startsAfterGap bool             // segments before a missing one are left out
	leavesOut      bool             // the store has segments of a history that was not chosen
	lastEpoch      int32            // the highest that the old partition is known to have had
	lastProducer   int64            // the highest id in its last snapshot
	committed      []int64          // the producers of CommittedTransactions
	otherHistory   time.Time        // when the last segment was copied that an election has taken from it; zero if there is none
}

// Range is the offsets from First to Last, both included.
type Range struct {
	First int64 `json:"firstOffset"`
	Last  int64 `json:"lastOffset"`
}

func (r Range) String() string { return fmt.Sprintf("%d to %d", r.First, r.Last) }

// Offsets returns how many offsets the partition has.
func (p *Partition) Offsets() int64 {
	n := p.End - p.Start
	for _, gap := range p.Gaps {
		n -= gap.Last - gap.First + 1
	}
	return n
}

// Group has the offsets of a group in one topic.
type Group struct {
	ID      string          `json:"group"`
	Share   bool            `json:"share,omitempty"`
	Offsets map[int32]int64 `json:"offsets"` // by partition
	// Moved counts the offsets that were outside the restored records, and are now at their nearest end.
	Moved int `json:"moved"`

	offsets []admin.GroupOffset
}
