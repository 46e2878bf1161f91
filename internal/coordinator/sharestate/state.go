package sharestate

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// Key names a share partition.
type Key struct {
	Group     string
	TopicID   [16]byte
	Partition int32
}

// String returns k in the form that FindCoordinator uses, "group:topicID:partition". The hash of
// this string selects the partition of __share_group_state.
func (k Key) String() string {
	return k.Group + ":" + metadata.UUID(k.TopicID).String() + ":" + strconv.Itoa(int(k.Partition))
}

// ParseKey is the reverse of String. A group id may contain colons.
func ParseKey(text string) (k Key, ok bool) {
	parts := strings.Split(text, ":")
	n := len(parts)
	if n < 3 {
		return k, false
	}
	id, idErr := ident.ParseUUID(parts[n-2])
	partition, err := strconv.ParseInt(parts[n-1], 10, 32)
	k = Key{strings.Join(parts[:n-2], ":"), id, int32(partition)}
	return k, idErr == nil && err == nil && strings.TrimSpace(k.Group) != ""
}

// The delivery states of a record.
const (
	Available    int8 = iota
	Acquired          // locked for one consumer; never stored
	Acknowledged      // accepted by a consumer
	Archiving         // on its way to the dead-letter queue
	Archived          // not accepted, and never delivered again
)

// Batch is a range of offsets with the same delivery state and count.
type Batch = records.StateBatch

// Unknown stands for an epoch, offset or count that is not known or not given.
const Unknown = -1

// State is the state of a share partition.
type State struct {
	StateEpoch  int32 // the group epoch at which the state was initialized
	LeaderEpoch int32
	StartOffset int64   // all earlier records are acknowledged or archived
	Completed   int32   // number of acknowledged or archived records after StartOffset
	Batches     []Batch // sorted; offsets between them were never delivered
}

// withPosition returns s with its LeaderEpoch, StartOffset and Completed updated from w, a newly
// written state. The epoch and the start offset never decrease, so a late or repeated write cannot
// undo progress.
func (s State) withPosition(w State) State {
	if w.StartOffset >= s.StartOffset || w.StartOffset == Unknown {
		s.Completed = w.Completed
	}
	s.LeaderEpoch = max(s.LeaderEpoch, w.LeaderEpoch)
	s.StartOffset = max(s.StartOffset, w.StartOffset)
	return s
}

// combine merges batches into a sorted list without overlaps, and drops the offsets before start.
// Where batches overlap, the higher delivery count wins, and then the later delivery state.
func combine(batches []Batch, start int64) (out []Batch) {
	slices.SortFunc(batches, func(a, b Batch) int { return cmp.Compare(a.First, b.First) })
	var open []Batch // the batches that cover the current offset
	for at := start; ; {
		for ; len(batches) > 0 && batches[0].First <= at; batches = batches[1:] {
			open = append(open, batches[0])
		}
		open = slices.DeleteFunc(open, func(b Batch) bool { return b.Last < at || b.Last == math.MaxInt64 })
		if len(open) == 0 {
			if len(batches) == 0 {
				return out
			}
			at = batches[0].First
			continue
		}
		b := slices.MaxFunc(open, compareProgress)
		b.First = at
		if len(batches) > 0 {
			b.Last = min(b.Last, batches[0].First-1)
		}
		if n := len(out) - 1; n >= 0 && out[n].Last+1 == at && compareProgress(out[n], b) == 0 {
			out[n].Last = b.Last
		} else {
			out = append(out, b)
		}
		at = b.Last + 1
	}
}

// compareProgress compares how far the delivery of a record has advanced: first by delivery count,
// then by delivery state. Kafka uses the same order to merge overlapping state batches.
func compareProgress(a, b Batch) int {
	return cmp.Or(cmp.Compare(a.Deliveries, b.Deliveries), cmp.Compare(a.State, b.State))
}
