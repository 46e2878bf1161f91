package collect

import "gregor/internal/base/metrics"

// compaction adds the metrics of the log cleaner.
func (s *scrape) compaction() {
	stats := s.Broker.Dirs.CleanerStats()
	const manager = "kafka_log_logcleanermanager_"
	s.Gauge(manager+"max_dirty_percent", "The largest share of a compacted log that waits for compaction.").Int("",
		int64(100*stats.MaxDirtyRatio))
	s.Gauge(manager+"time_since_last_run_ms", "Time since the cleaner has looked for a log to compact.").Int("",
		stats.SinceLook.Milliseconds())
	logs := s.Gauge(manager+"uncleanable_partitions_count", "Logs whose last compaction has failed.")
	bytes := s.Gauge(manager+"uncleanable_bytes", "Bytes that wait for compaction in logs whose last compaction has failed.")
	for _, u := range stats.Uncleanable {
		logs.Int(metrics.Label("logDirectory", u.Dir), u.Logs)
		bytes.Int(metrics.Label("logDirectory", u.Dir), u.Bytes)
	}
	const cleaner = "kafka_log_logcleaner_"
	took := s.Gauge(cleaner+"max_clean_time_secs", "Time that the last compaction took.")
	kept := s.Gauge(cleaner+"cleaner_recopy_percent", "The share of the bytes that the last compaction kept.")
	if stats.Compactions > 0 {
		took.Float("", stats.LastTook.Seconds())
		kept.Int("", int64(100*stats.LastKeptRatio))
	}
	s.Counter("gregor_compactions_total", "Compactions of logs.").Int("", stats.Compactions)
	s.Counter("gregor_compaction_failures_total", "Compactions that have failed.").Int("", stats.Failures)
	s.Counter("gregor_compaction_read_bytes_total", "Bytes of the segments that were compacted.").Int("", stats.ReadBytes)
	s.Counter("gregor_compaction_removed_bytes_total", "Bytes that compaction has freed.").Int("", stats.RemovedBytes)
}

// scrubbing adds the metrics of the background check of stored segments (the scrub), and of the
// damage that this check or a reader has found.
func (s *scrape) scrubbing() {
	scrub := s.Broker.Dirs.ScrubStats()
	s.Counter("gregor_scrub_bytes_total", "Bytes that the scrub has read.").Int("", scrub.Bytes)
	s.Counter("gregor_scrub_passes_total", "Passes of the scrub over all logs.").Int("", scrub.Passes)
	s.Gauge("gregor_scrub_progress_ratio", "The share of the bytes that the current pass has read; 1 between two passes.").Float("",
		scrub.Progress)
	age := s.Gauge("gregor_scrub_age_seconds", "Time since the last pass has ended, or since the scrub was turned on.")
	if scrub.Age > 0 {
		age.Float("", scrub.Age.Seconds())
	}
	damage := s.Broker.Dirs.DamageStats()
	s.Gauge("gregor_damaged_ranges", "Damaged ranges of open logs that are not repaired.").Int("", damage.Ranges)
	s.Gauge("gregor_damaged_bytes", "Bytes of the damaged ranges that are not repaired.").Int("", damage.Bytes)
	s.Counter("gregor_repaired_ranges_total", "Damaged ranges that were repaired from other replicas.").Int("", damage.RepairedRanges)
}
