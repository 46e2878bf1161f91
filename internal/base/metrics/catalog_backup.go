package metrics

func backupSubject() Subject {
	const about = "Only brokers with backup.url report these. Over all brokers, take the maximum of the time, and the sum of the others."
	return Subject{"The automatic backup", about, []Metric{
		{"gregor_backup_last_complete_timestamp_seconds", gauge, "seconds since 1970", "",
			"The time of the newest complete backup with all topics. It is 0 while this broker knows of none."},
		{"gregor_backup_written_bytes_total", counter, "bytes", "",
			"The size of the records that this broker has written to the backup."},
		{"gregor_backup_failures_total", counter, "attempts", "",
			"The attempts of this broker to make a backup, or to list the generations, that have failed."},
	}}
}
