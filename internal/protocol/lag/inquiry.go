package lag

import (
	"context"

	"gregor/internal/protocol/ident"
)

// Log reads a partition at its leader. Its methods may block.
type Log interface {
	// Read calls visit with about maxBytes from the offset on, and at least one batch if there is
	// any. Unless committed is set, it reads beyond the last stable offset.
	Read(ctx context.Context, offset int64, maxBytes int, committed bool, visit func(Batches) error) error
	// Search returns the first record whose timestamp is at least ms, or the offset -1.
	Search(ctx context.Context, ms int64) (offset, timestampMs int64, err error)
	// Written returns two times between which the record at offset was written. 0 is unknown.
	// For a negative offset, begunMs is when this replica of the log was created.
	Written(offset int64) (begunMs, writtenMs int64)
}

// Partition is the state of a partition at one moment.
type Partition struct {
	Log
	ID                           ident.TopicIDPartition
	LeaderEpoch                  int32
	Start, Stable, HighWatermark int64
	// LocalStart is the first offset that is cheap to read. Lower offsets come over the network.
	LocalStart int64
	// Device names the disk or the broker that has the log. A device that hangs holds up no other.
	Device string

	foreign bool // The log is read from another broker, with Fetch.
}

// Inquiry is a question about a partition.
type Inquiry struct {
	*Partition
	Question
}

const (
	// maxRemoteOffsets is the longest backlog that is counted over the network. A longer one in the
	// remote store is assumed to begin with a record.
	maxRemoteOffsets = 10_000
	// maxCountedBytes is how much of a backlog is counted. Each later offset counts as a record.
	maxCountedBytes = 4 << 20
	// maxSkippedBytes is how far one inquiry searches for the first record. The next one continues.
	maxSkippedBytes = 64 << 20
	maxReadBytes    = 256 << 10
	// recountMs is the age at which a tally is made again, since compaction changes logs.
	recountMs = 60_000
	// fileTimeSlackMs is how coarse the times of files may be.
	fileTimeSlackMs = 2000
)

// end returns the offset up to which the group can read. Brokers do not know a group's isolation
// level, but only a read_uncommitted group can have passed the last stable offset.
func (q Inquiry) end() int64 {
	if q.Offset > q.Stable {
		return q.HighWatermark
	}
	return q.Stable
}

// refreshed returns the part of an earlier tally that still holds. Offsets without a record for the
// group never get one, so they are not read again.
func (q Inquiry) refreshed(t tally, nowMs int64) tally {
	resume := t.next
	if t.records > 0 {
		resume = t.first.offset
	}
	mayChange := t.failed || resume >= q.LocalStart
	if resume < q.Start || mayChange && nowMs-t.begunMs > recountMs {
		return tally{from: t.from, next: max(resume, q.Start), begunMs: nowMs}
	}
	return t
}

func (q Inquiry) isTooFar(t tally) bool {
	if q.foreign && t.records == 0 {
		return false // One aborted transaction may have any number of offsets.
	}
	return min(q.LocalStart, q.end())-t.next > maxRemoteOffsets
}

// needsLog reports whether reading the log would improve the tally.
func (q Inquiry) needsLog(t tally) bool {
	switch {
	case t.failed:
		return false
	case t.from < 0:
		return true
	case t.next >= q.end() || q.isTooFar(t):
		return false
	}
	return t.records == 0 || q.Count && t.readBytes < maxCountedBytes
}

// locate finds the first offset that arrived after the assignment, which lies between two samples.
// If the timestamps do not tell, it takes the later sample, so that no older record counts.
func (q Inquiry) locate(ctx context.Context, before, after point) (int64, error) {
	offset, timestampMs, err := q.Search(ctx, q.SinceMs)
	switch {
	case err != nil:
		return Unknown, err
	case offset < before.end || timestampMs > after.ms:
		return after.end, nil
	}
	// A file that was complete before the assignment has older records, with future timestamps.
	if _, writtenMs := q.Written(offset); writtenMs > 0 && writtenMs < q.SinceMs-fileTimeSlackMs {
		return after.end, nil
	}
	return min(offset, after.end), nil
}

// read continues a tally. After the first record it reads about countBytes more.
func (q Inquiry) read(ctx context.Context, t tally, countBytes int64) (tally, error) {
	size := headerChunkBytes
	for passed := int64(0); q.needsLog(t) && passed < maxSkippedBytes && (t.records == 0 || passed < countBytes); {
		if err := ctx.Err(); err != nil {
			return t, err
		}
		before := t
		err := q.Read(ctx, t.next, size, q.Offset <= q.Stable, func(b Batches) error {
			passed += b.SizeBytes
			return t.add(b, q.end())
		})
		if before.records == 0 && t.records > 0 {
			t.first = q.withFileTimes(t.first)
		}
		if err != nil {
			return t, err
		}
		if t.next == before.next { // Compaction has left no batch up to the end.
			t.next = q.end()
		}
		size = min(4*size, maxReadBytes)
	}
	return t, nil
}

func (q Inquiry) withFileTimes(r firstRecord) firstRecord {
	r.begunMs, r.writtenMs = q.Written(r.offset)
	if r.timestampMs < r.begunMs {
		r.logCreatedMs, _ = q.Written(Unknown)
	}
	return r
}

// lag turns a tally into the answer.
func (q Inquiry) lag(t tally, h history, nowMs int64) Lag {
	l := NotKnown()
	if t.from < 0 {
		return l
	}
	l.Offsets = max(q.HighWatermark-t.from, 0)
	// A single offset that cannot be examined may be a marker, which many consumers never commit.
	const marker = 1
	if q.Start-t.from > marker {
		l.Deleted = q.Start - t.from
	}
	rest := max(q.end()-t.next, 0)
	switch {
	case t.records > 0:
	case rest == 0:
		return Lag{Offsets: l.Offsets, Deleted: l.Deleted}
	case q.isTooFar(t) || (t.failed || q.foreign) && rest > marker:
		t.first = firstRecord{offset: t.next}
	default:
		return l
	}
	l.Records = t.records + rest
	l.AtMost = rest > 0
	l.WaitMs = max(nowMs-h.arrivalMs(t.first, q.SinceMs), 0)
	return l
}
