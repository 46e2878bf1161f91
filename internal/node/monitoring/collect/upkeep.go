package collect

import "gregor/internal/base/metrics"

// compaction adds the metrics of the log cleaner.
func (s *scrape) compaction() {
	stats := s.Broker.Dirs.CleanerStats()
	const manager = "kafka_log_logcleanermanager_"
	s.Add(manager+"max_dirty_percent").Int("", int64(100*stats.MaxDirtyRatio))
	s.Add(manager+"time_since_last_run_ms").Int("", stats.SinceLook.Milliseconds())
	logs := s.Add(manager + "uncleanable_partitions_count")
	bytes := s.Add(manager + "uncleanable_bytes")
	for _, u := range stats.Uncleanable {
		logs.Int(metrics.Label("logDirectory", u.Dir), u.Logs)
		bytes.Int(metrics.Label("logDirectory", u.Dir), u.Bytes)
	}
	const cleaner = "kafka_log_logcleaner_"
	took := s.Add(cleaner + "max_clean_time_secs")
	kept := s.Add(cleaner + "cleaner_recopy_percent")
	if stats.Compactions > 0 {
		took.Float("", stats.LastTook.Seconds())
		kept.Int("", int64(100*stats.LastKeptRatio))
	}
	s.Add("gregor_compactions_total").Int("", stats.Compactions)
	s.Add("gregor_compaction_failures_total").Int("", stats.Failures)
	s.Add("gregor_compaction_read_bytes_total").Int("", stats.ReadBytes)
	s.Add("gregor_compaction_removed_bytes_total").Int("", stats.RemovedBytes)
}

// scrubbing adds the metrics of the background check of stored segments (the scrub), and of the
// damage that this check or a reader has found.
func (s *scrape) scrubbing() {
	scrub := s.Broker.Dirs.ScrubStats()
	s.Add("gregor_scrub_bytes_total").Int("", scrub.Bytes)
	s.Add("gregor_scrub_passes_total").Int("", scrub.Passes)
	s.Add("gregor_scrub_progress_ratio").Float("", scrub.Progress)
	age := s.Add("gregor_scrub_age_seconds")
	if scrub.Age > 0 {
		age.Float("", scrub.Age.Seconds())
	}
	damage := s.Broker.Dirs.DamageStats()
	s.Add("gregor_damaged_ranges").Int("", damage.Ranges)
	s.Add("gregor_damaged_bytes").Int("", damage.Bytes)
	s.Add("gregor_repaired_ranges_total").Int("", damage.RepairedRanges)
}
