package reader

import "gregor/internal/base/timing"

// TopicStats counts the remote reads of a topic since the broker started.
type TopicStats struct {
	FetchRequests int64 // reads that have returned records or failed
	FetchErrors   int64
	FetchBytes    int64
	// StateRequests counts the calls of [Reader.StateAt], which reads the producer state and the
	// leader epochs from the remote store.
	StateRequests int64
	StateErrors   int64
}

// Stats are the counters and the state of a Reader.
type Stats struct {
	Topics map[string]TopicStats

	Threads     int // downloads that may run at once
	Downloading int
	// Queued counts the jobs that wait to open or download a remote segment.
	Queued int

	CacheBytes    int64
	IndexBytes    int64
	ResponseBytes int64

	DownloadedBytes int64         // bytes of records, after decompression
	DownloadTimes   timing.Counts // time from the queueing of a download to its end
	ThrottleTimes   timing.Counts // delay that the quota required, for each throttled read
}

type counters struct {
	topics          map[string]*TopicStats
	downloadedBytes int64
	downloadTimes   timing.Histogram
	throttleTimes   timing.Histogram
}

func (c *counters) of(topic string) *TopicStats {
	counts := c.topics[topic]
	if counts == nil {
		counts = &TopicStats{}
		c.topics[topic] = counts
	}
	return counts
}

// Stats returns a snapshot of the metrics for remote reads.
func (r *Reader) Stats() Stats {
	r.mu.Lock()
	stats := Stats{
		Topics:          make(map[string]TopicStats, len(r.counters.topics)),
		Threads:         r.concurrency(),
		Downloading:     r.jobs.downloading,
		Queued:          r.jobs.opens.length + r.jobs.downloads.length,
		CacheBytes:      r.pages.used,
		IndexBytes:      r.segments.used,
		ResponseBytes:   r.responseBytes.Load(),
		DownloadedBytes: r.counters.downloadedBytes,
		DownloadTimes:   timing.Read(&r.counters.downloadTimes),
		ThrottleTimes:   timing.Read(&r.counters.throttleTimes),
	}
	for topic, counts := range r.counters.topics {
		stats.Topics[topic] = *counts
	}
	r.mu.Unlock()

	for topic := range stats.Topics {
		if r.o.HasTopic != nil && !r.o.HasTopic(topic) {
			delete(stats.Topics, topic)
			r.mu.Lock()
			delete(r.counters.topics, topic)
			r.mu.Unlock()
		}
	}
	return stats
}
