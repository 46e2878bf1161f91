package reader

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
)

// These constants set how long a problem is reported after the last failed read. Unreadable records
// are reported longer, because they do not repair themselves. An outage of the store may already be
// over.
const (
	unreadableMemory = 15 * time.Minute
	failedMemory     = time.Minute
)

// problem is the last failed read of a partition.
type problem struct {
	log         tiered.Log
	offset      int64
	err         error
	since, last time.Time
}

func (p *problem) kind() health.Kind {
	if isUnreadable(p.err) {
		return health.RemoteRecordsUnreadable
	}
	return health.RemoteReadFailed
}

// isOver reports whether the problem has expired: the log start has passed the offset, or no read
// has failed recently.
func (p *problem) isOver(now time.Time) bool {
	memory := failedMemory
	if isUnreadable(p.err) {
		memory = unreadableMemory
	}
	return p.offset < p.log.StartOffset() || now.Sub(p.last) >= memory
}

// withNextReadable adds the next readable offset to an error about missing or damaged records. The
// operator can pass it to kafka-delete-records to drop those records.
func withNextReadable(err error, readable int64) error {
	if !isUnreadable(err) || errors.Is(err, layout.ErrNoKey) {
		return err
	}
	return fmt.Errorf("%w; reading can go on at offset %d", err, readable)
}

// noteFailedRead counts and reports the failure of a read or a search at an offset.
func (r *Reader) noteFailedRead(l tiered.Log, offset int64, err error) {
	// If retention deleted the segment during the read, there is no problem to report. The offset
	// is then below the log start, because retention raises the log start first.
	if errors.Is(err, ErrClosed) || offset < l.StartOffset() {
		return
	}
	partition := tiered.PartitionOf(l)
	now := time.Now()
	current := &problem{log: l, offset: offset, err: err, since: now, last: now}

	r.mu.Lock()
	counts := r.counters.of(partition.Topic)
	counts.FetchRequests++
	counts.FetchErrors++
	if known := r.problems[partition]; known != nil && known.kind() == current.kind() && !known.isOver(now) {
		current.since = known.since
	}
	r.problems[partition] = current
	r.sweepLater()
	r.mu.Unlock()

	// Consumers retry, so do not log failures that last less than a second, as when the remote log
	// metadata lags briefly.
	if now.Sub(current.since) < time.Second {
		return
	}
	if _, ok := r.lines.Allow(logging.Source{}, "remote read", partition.String()); ok {
		r.o.Log.Warn("cannot read remote records; their consumers wait", "partition", partition.String(), "offset", offset, "error", err)
	}
}

// noteServed counts a read that has returned the records up to end. The caller holds mu.
func (r *Reader) noteServed(rd *read, end, bytes int64) {
	counts := r.counters.of(rd.partition.Topic)
	counts.FetchRequests++
	counts.FetchBytes += bytes
	r.served.Charge(bytes)
	delete(rd.segment.badReads, rd.Offset)
	if p := r.problems[rd.partition]; p != nil && rd.Offset <= p.offset && p.offset < end {
		delete(r.problems, rd.partition)
	}
}

func (r *Reader) expireProblems(now time.Time) {
	maps.DeleteFunc(r.problems, func(_ tiered.Partition, p *problem) bool { return p.isOver(now) })
}

func (r *Reader) reportProblems(report health.Report) {
	r.mu.Lock()
	r.expireProblems(time.Now())
	problems := maps.Clone(r.problems)
	r.mu.Unlock()
	for partition, p := range problems {
		if r.isDeleted(partition) {
			continue
		}
		detail := fmt.Sprintf("offset %d: %v", p.offset, p.err)
		report(health.Problem{Kind: p.kind(), Subject: partition.String(), Detail: detail, Since: p.since})
	}
}

func (r *Reader) isDeleted(p tiered.Partition) bool {
	if r.o.HasTopic != nil && !r.o.HasTopic(p.Topic) {
		return true
	}
	view, err := r.o.Catalog.View(p)
	return err == nil && view.PartitionDeleted()
}
