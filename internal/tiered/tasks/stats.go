package tasks

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/tiered"
)

// Stats contains the values of Kafka's metrics for remote copies and deletions.
type Stats struct {
	Total      Counters            // includes topics that this broker no longer has
	Topics     map[string]Counters // topics with a tiered replica on this broker
	Partitions []PartitionStats    // partitions that this broker leads, sorted

	CopiersIdle float64 // fraction of the copy workers that are idle
	// ThrottleAverage and ThrottleMax are the average and the longest delay that the upload rate
	// limit has imposed in the last minute.
	ThrottleAverage, ThrottleMax time.Duration
}

// Counters accumulate from the broker's start. One request is the upload or the deletion of one
// segment.
type Counters struct {
	CopyBytes, CopyRequests, CopyErrors int64
	DeleteRequests, DeleteErrors        int64
}

// PartitionStats contains the metrics of a partition that this broker leads.
type PartitionStats struct {
	Partition tiered.Partition

	// CopyLagSegments and CopyLagBytes measure the sealed segments that have not been uploaded,
	// even if their upload is not due yet. They are zero if uploads are disabled.
	CopyLagSegments int
	CopyLagBytes    int64
	// CopyDueSince is when the current backlog of uploads began. It is zero if no segment is
	// waiting for upload.
	CopyDueSince time.Time

	// Planned is set once the following fields have been computed.
	Planned bool

	DeleteLagSegments int
	DeleteLagBytes    int64

	RemoteSegments int           // number of remote segments, regardless of state and leader epochs
	RemoteBytes    int64         // size of the remote segments, without unfinished uploads
	PlanTime       time.Duration // duration of the last computation of sizes and deletions

	// RetentionPercent is the size of the whole log as a percentage of retention.bytes.
	// LocalRetentionPercent is the local size as a percentage of local.retention.bytes. Each is 0
	// if there is no limit.
	RetentionPercent, LocalRetentionPercent int64
}

// Stats returns the current upload and deletion metrics. It does not wait for the store, the
// catalog or a disk.
func (t *Tasks) Stats() Stats {
	stats := Stats{CopiersIdle: t.copies.idleShare()}
	stats.Total, stats.Topics = t.counters.read()
	stats.ThrottleAverage, stats.ThrottleMax = t.quota.throttled()
	for id, p := range *t.partitions.Load() {
		found := p.currentFindings()
		if found.leads {
			found.stats.Partition = id
			stats.Partitions = append(stats.Partitions, found.stats)
		}
	}
	slices.SortFunc(stats.Partitions, func(a, b PartitionStats) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Index, b.Partition.Index))
	})
	return stats
}

func (p *partition) currentFindings() findings {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.findings
}

func (s *PartitionStats) notePlan(f facts, plan deletionPlan, took time.Duration) {
	_, finishedBytes := f.view.Total(tiered.CopyFinished)
	_, deletingBytes := f.view.Total(tiered.DeleteStarted)
	s.Planned = true
	s.RemoteSegments = f.view.Len()
	s.RemoteBytes = finishedBytes + deletingBytes
	s.DeleteLagSegments = plan.due.segments
	s.DeleteLagBytes = plan.due.bytes
	s.PlanTime = took
	s.RetentionPercent = percent(plan.totalBytes, f.config.RetentionBytes)
	s.LocalRetentionPercent = percent(f.localBytes, f.config.Tiering.LocalRetentionBytes)
}

func percent(size, limit int64) int64 {
	if limit <= 0 {
		return 0
	}
	return size * 100 / limit
}

type counters struct {
	mu     sync.Mutex // no other lock is acquired while mu is held
	total  Counters
	topics map[string]Counters
}

func (c *counters) add(topic string, more Counters) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total = c.total.plus(more)
	if old, known := c.topics[topic]; known {
		c.topics[topic] = old.plus(more)
	}
}

// keepTopics sets the topics that have their own counters, and drops the counters of all other
// topics.
func (c *counters) keepTopics(topics map[string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := make(map[string]Counters, len(topics))
	for topic := range topics {
		kept[topic] = c.topics[topic]
	}
	c.topics = kept
}

func (c *counters) read() (total Counters, topics map[string]Counters) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total, maps.Clone(c.topics)
}

func (c Counters) plus(more Counters) Counters {
	c.CopyBytes += more.CopyBytes
	c.CopyRequests += more.CopyRequests
	c.CopyErrors += more.CopyErrors
	c.DeleteRequests += more.DeleteRequests
	c.DeleteErrors += more.DeleteErrors
	return c
}
