package lag

import "gregor/internal/protocol/ident"

// Unknown stands for an offset, a count or a duration that is not known.
const Unknown = -1

// Position is where a group stands in one partition.
type Position struct {
	ident.TopicPartition
	// Offset is the committed offset, or the start offset of a share group. It is negative if the
	// partition is assigned, but has no commit.
	Offset int64 `json:"offset"`
	Times  `json:"-"`
	// Unfinished is the lag in offsets that a share group reports, or nil. It limits the count of
	// records, because a share group finishes records out of order.
	Unfinished *int64 `json:"-"`
	// IsUnsubscribed is set if the group has members, and no longer reads the topic. No record
	// waits for it there.
	IsUnsubscribed bool `json:"-"`
}

// Times is what a coordinator knows about a position besides the offset. The fields are readings of
// the coordinator's wall clock, or 0 if unknown. Their layout is part of the protocol.
type Times struct {
	AdvancedMs int64 // when a commit last changed the offset
	AssignedMs int64 // since when the partition has been assigned to any member
	NowMs      int64
}

// StillMs returns for how long the group has had the partition without advancing, or Unknown.
func (t Times) StillMs() int64 {
	since := max(t.AdvancedMs, t.AssignedMs)
	if since <= 0 {
		return Unknown
	}
	return max(t.NowMs-since, 0)
}

// Question asks what lies after a position. Its layout is part of the protocol.
type Question struct {
	Offset int64 // negative to ask for the records that have arrived since SinceMs
	// SinceMs is when the group reached Offset, or else when it got the partition. 0 is unknown.
	SinceMs int64
	// Count asks to count the records. Otherwise the log is read only up to the first record.
	Count bool
}

func (p Position) question(count bool) Question {
	if p.Offset < 0 {
		return Question{Unknown, p.AssignedMs, count}
	}
	return Question{p.Offset, p.AdvancedMs, count}
}

// Lag is what lies after a position. Its layout is part of the protocol.
type Lag struct {
	// Offsets is the distance to the high watermark, as Kafka's tools show it, or Unknown.
	Offsets int64
	// Records is how many records the group would get, or Unknown.
	Records int64
	// WaitMs is how long the first of these records has been readable. It is Unknown if Records is.
	WaitMs int64
	// Deleted is how many offsets were deleted before the group read them.
	Deleted int64
	// AtMost is set if Records includes offsets that were not examined.
	AtMost bool
}

// NotKnown returns the lag of a partition whose leader has not answered.
func NotKnown() Lag { return Lag{Offsets: Unknown, Records: Unknown, WaitMs: Unknown} }

// Sum returns the lag in several partitions, with the longest wait. A figure that is unknown in
// some partitions is taken from the others, unless that would claim that there is no lag.
func Sum(lags []Lag) Lag {
	if len(lags) == 0 {
		return NotKnown()
	}
	var sum Lag
	var lacksOffsets, lacksRecords bool
	for _, l := range lags {
		sum.Offsets += max(l.Offsets, 0)
		sum.Records += max(l.Records, 0)
		sum.WaitMs = max(sum.WaitMs, l.WaitMs)
		sum.Deleted += l.Deleted
		sum.AtMost = sum.AtMost || l.AtMost
		lacksOffsets = lacksOffsets || l.Offsets < 0
		lacksRecords = lacksRecords || l.Records < 0
	}
	if lacksOffsets && sum.Offsets == 0 {
		sum.Offsets = Unknown
	}
	if lacksRecords && sum.Records == 0 {
		sum.Records = Unknown
		sum.WaitMs = Unknown
	}
	return sum
}

// Within limits the lag to the offsets that a share group has not finished.
func (l Lag) Within(unfinished int64) Lag {
	l.Offsets = min(l.Offsets, unfinished)
	l.Records = min(l.Records, unfinished)
	if l.Records == 0 {
		l.WaitMs = 0
	}
	return l
}
