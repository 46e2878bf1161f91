package check

import (
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// Report is the result of a check.
type Report struct {
	Store  string `json:"store"`
	Prefix string `json:"prefix"`
	// NotOwner explains why the cluster does not own its key prefix in the remote store. It is
	// empty if the cluster is the owner.
	NotOwner string    `json:"notOwner,omitempty"`
	BackupAt time.Time `json:"backupAt,omitzero"` // when a broker last saved settings and offsets

	Segments int   `json:"segments"` // number of finished segments that were checked
	Bytes    int64 `json:"bytes"`    // total size of the checked objects
	Verified int   `json:"verified"` // segments that were read completely without an error

	Missing []Fault  `json:"missing"`
	Damaged []Fault  `json:"damaged"`
	Gaps    []Gap    `json:"gaps"`
	Orphans []Orphan `json:"orphans"`
	Notes   []string `json:"notes"`
}

// IsSound reports whether all remote records can be read, as far as the check can tell.
func (r *Report) IsSound() bool { return len(r.Missing)+len(r.Damaged)+len(r.Gaps) == 0 }

// OrphansMayFillAGap reports whether one of r.Orphans may contain records that are missing in one
// of r.Gaps. That requires a complete segment that begins in or before the gap.
func (r *Report) OrphansMayFillAGap() bool {
	lastMissing := map[ident.TopicPartition]int64{}
	for _, gap := range r.Gaps {
		p := ident.TopicPartition{Topic: gap.Topic, Partition: gap.Partition}
		lastMissing[p] = max(lastMissing[p], gap.Last)
	}
	return slices.ContainsFunc(r.Orphans, func(o Orphan) bool {
		last, hasGap := lastMissing[ident.TopicPartition{Topic: o.Topic, Partition: o.Partition}]
		return hasGap && len(o.Keys) == objectsPerSegment && o.segment.First <= last
	})
}

// objectsPerSegment is the number of objects in a complete segment: records, indexes and manifest.
const objectsPerSegment = 3

// Fault is a segment that cannot be read.
type Fault struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	First     int64    `json:"firstOffset"`
	Last      int64    `json:"lastOffset"`
	Keys      []string `json:"keys,omitempty"`  // keys of the missing objects
	Error     string   `json:"error,omitempty"` // description of the damage
}

func faultOf(s tiered.Segment) Fault {
	return Fault{Topic: s.Partition.Topic, Partition: s.Partition.Index, First: s.First, Last: s.Last}
}

// Gap is a range of a partition's offsets that is neither on the leader's disk nor in any known
// remote segment.
type Gap struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"firstOffset"`
	Last      int64  `json:"lastOffset"`
}

// Orphan is a complete or partial segment in the store that no partition of the cluster uses.
type Orphan struct {
	Topic     string    `json:"topic"`
	TopicID   string    `json:"topicId"`
	Partition int32     `json:"partition"`
	Keys      []string  `json:"keys"`
	Bytes     int64     `json:"bytes"`
	Modified  time.Time `json:"modified,omitzero"`
	// Kept is the reason why the orphan must not be deleted. It is empty if deletion is safe.
	Kept    string `json:"kept,omitempty"`
	Deleted bool   `json:"deleted,omitempty"`

	segment   tiered.Segment
	inCatalog bool
}
