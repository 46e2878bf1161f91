package collect

import "gregor/internal/backup/auto"

// backup adds the metrics of the automatic backup, unless stats is nil.
func (s *scrape) backup(stats *auto.Stats) {
	if stats == nil {
		return
	}
	s.Add("gregor_backup_last_complete_timestamp_seconds").Int("", max(stats.Newest.Unix(), 0))
	s.Add("gregor_backup_written_bytes_total").Int("", stats.WrittenBytes)
	s.Add("gregor_backup_failures_total").Int("", stats.Failures)
}
