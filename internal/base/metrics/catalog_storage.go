package metrics

func disksSubject() Subject {
	const about = "Every broker reports these. A controller without a broker reports only its disk space and its set-aside data. The " +
		"scrub is the background check of all records on disk."
	return Subject{"Disks", about, []Metric{
		{"gregor_log_dir_free_bytes", gauge, "bytes", "dir",
			"The free space on the disk of a log directory or of the metadata log."},
		{"gregor_log_dir_total_bytes", gauge, "bytes", "dir",
			"The size of the disk of a log directory or of the metadata log."},
		{"kafka_log_logmanager_offlinelogdirectorycount", gauge, "directories", "",
			"The log directories that have failed, or whose disks do not answer."},
		{"gregor_fsync_seconds", histogram, "seconds", "",
			"The time to sync a file of a partition to its disk."},
		{"kafka_server_kafkaserver_linux_disk_read_bytes", gauge, "bytes", "",
			"The bytes that the process has read from disks since its start. Only on Linux."},
		{"kafka_server_kafkaserver_linux_disk_write_bytes", gauge, "bytes", "",
			"The bytes that the process has written to disks since its start. Only on Linux."},
		{"gregor_set_aside_directories", gauge, "directories", "",
			"The directories with records that are kept on disk but not served. gregor recover --remove-set-aside lists them."},
		{"gregor_set_aside_bytes", gauge, "bytes", "",
			"The size of the directories with records that are kept on disk but not served."},
		{"gregor_scrub_bytes_total", counter, "bytes", "",
			"The bytes that the scrub has read."},
		{"gregor_scrub_passes_total", counter, "passes", "",
			"The passes of the scrub over all logs."},
		{"gregor_scrub_progress_ratio", gauge, "share from 0 to 1", "",
			"The share of the bytes that the current pass of the scrub has read. It is 1 between two passes."},
		{"gregor_scrub_age_seconds", gauge, "seconds", "",
			"The time since the last pass of the scrub has ended, or since the scrub was turned on."},
		{"gregor_damaged_ranges", gauge, "ranges", "",
			"The damaged ranges in this broker's open logs that are not repaired yet."},
		{"gregor_damaged_bytes", gauge, "bytes", "",
			"The size of the damaged ranges that are not repaired yet."},
		{"gregor_repaired_ranges_total", counter, "ranges", "",
			"The damaged ranges that were repaired from other replicas."},
	}}
}

func compactionSubject() Subject {
	const about = "Every broker reports the compaction of its own replicas."
	return Subject{"Compaction", about, []Metric{
		{"gregor_compactions_total", counter, "compactions", "",
			"The compactions of logs."},
		{"gregor_compaction_failures_total", counter, "compactions", "",
			"The compactions that have failed."},
		{"gregor_compaction_read_bytes_total", counter, "bytes", "",
			"The size of the segments that were compacted."},
		{"gregor_compaction_removed_bytes_total", counter, "bytes", "",
			"The disk space that compaction has freed."},
		{"kafka_log_logcleanermanager_max_dirty_percent", gauge, "percent", "",
			"The largest share of any compacted log that waits for compaction."},
		{"kafka_log_logcleanermanager_time_since_last_run_ms", gauge, "milliseconds", "",
			"The time since the log cleaner last looked for a log to compact."},
		{"kafka_log_logcleanermanager_uncleanable_partitions_count", gauge, "logs", "logDirectory",
			"The logs whose last compaction has failed."},
		{"kafka_log_logcleanermanager_uncleanable_bytes", gauge, "bytes", "logDirectory",
			"The bytes that wait for compaction in the logs whose last compaction has failed."},
		{"kafka_log_logcleaner_max_clean_time_secs", gauge, "seconds", "",
			"The time that the last compaction took."},
		{"kafka_log_logcleaner_cleaner_recopy_percent", gauge, "percent", "",
			"The share of the bytes that the last compaction kept."},
	}}
}

func tieredTopicsSubject() Subject {
	const about = "Only brokers with tiered storage report these, each for the partitions that it leads or reads. Sum the bytes, " +
		"segments, requests and errors of a topic over all brokers. The remote sizes of a topic are absent until a new leader " +
		"has measured them."
	return Subject{"Tiered storage: topics", about, []Metric{
		{"kafka_server_brokertopicmetrics_remotecopybytes_total", counter, "bytes", "topic",
			"The size of the segments that were copied to the remote store."},
		{"kafka_server_brokertopicmetrics_remotecopyrequests_total", counter, "attempts", "topic",
			"The attempts to copy a segment to the remote store."},
		{"kafka_server_brokertopicmetrics_remotecopyerrors_total", counter, "attempts", "topic",
			"The failed attempts to copy a segment to the remote store."},
		{"kafka_server_brokertopicmetrics_remotecopylagbytes", gauge, "bytes", "topic",
			"The size of the closed segments that are not copied to the remote store yet."},
		{"kafka_server_brokertopicmetrics_remotecopylagsegments", gauge, "segments", "topic",
			"The closed segments that are not copied to the remote store yet."},
		{"gregor_remote_copy_lag_seconds", gauge, "seconds", "topic",
			"How long a partition has had segments to copy without ever catching up. It is the longest such time in the topic."},
		{"kafka_server_brokertopicmetrics_remotefetchbytes_total", counter, "bytes", "topic",
			"The bytes of remote records that were served."},
		{"kafka_server_brokertopicmetrics_remotefetchrequests_total", counter, "reads", "topic",
			"The reads of remote records, including those that the cache has served."},
		{"kafka_server_brokertopicmetrics_remotefetcherrors_total", counter, "reads", "topic",
			"The reads of remote records that have failed."},
		{"kafka_server_brokertopicmetrics_remotedeleterequests_total", counter, "attempts", "topic",
			"The attempts to delete a remote segment."},
		{"kafka_server_brokertopicmetrics_remotedeleteerrors_total", counter, "attempts", "topic",
			"The failed attempts to delete a remote segment."},
		{"kafka_server_brokertopicmetrics_remotedeletelagbytes", gauge, "bytes", "topic",
			"The size of the remote segments that are due for deletion."},
		{"kafka_server_brokertopicmetrics_remotedeletelagsegments", gauge, "segments", "topic",
			"The remote segments that are due for deletion."},
		{"kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total", counter, "attempts", "topic",
			"The attempts of a replica to load its state from the remote store, so that its local log can begin after the remote " +
				"records."},
		{"kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total", counter, "attempts", "topic",
			"The failed attempts of a replica to load its state from the remote store."},
		{"kafka_server_brokertopicmetrics_remotelogsizebytes", gauge, "bytes", "topic",
			"The size of the remote segments, before the compression for the store."},
		{"kafka_server_brokertopicmetrics_remotelogmetadatacount", gauge, "segments", "topic",
			"The remote segments, including those that are being copied or deleted."},
		{"kafka_server_brokertopicmetrics_remotelogsizecomputationtime", gauge, "milliseconds", "topic",
			"The time that the last computation of the remote size took."},
		{"kafka_log_remote_remotelogmanager_retentionsizeinpercent", gauge, "percent", "topic partition",
			"The size of a log in percent of retention.bytes, or 0 if there is no such limit."},
		{"kafka_log_remote_remotelogmanager_localretentionsizeinpercent", gauge, "percent", "topic partition",
			"The size of the local part of a log in percent of local.retention.bytes, or 0 if there is no such limit."},
	}}
}

func tieredBrokerSubject() Subject {
	const about = "Only brokers with tiered storage report these."
	return Subject{"Tiered storage: brokers", about, []Metric{
		{"kafka_log_remote_remotelogmanager_remotelogmanagertasksavgidle_percent", gauge, "share from 0 to 1", "",
			"The idle share of the workers that copy segments to the remote store."},
		{"kafka_log_remote_remotestoragethreadpool_remotelogreaderavgidle_percent", gauge, "share from 0 to 1", "",
			"The share of remote.log.reader.threads that is not downloading."},
		{"kafka_log_remote_remotestoragethreadpool_remotelogreadertaskqueuesize", gauge, "downloads", "",
			"The downloads from the remote store that wait for their turn."},
		{"kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems", gauge, "milliseconds", "quantile",
			"The recent time of a download, including its wait in the queue. The quantile is 0.50, 0.95 or 0.99."},
		{"kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems_count", gauge, "downloads", "",
			"The downloads of records since the broker's start."},
		{"gregor_remote_downloaded_bytes_total", counter, "bytes", "",
			"The bytes of records that were downloaded, including those that were read ahead of their consumers."},
		{"gregor_remote_cache_bytes", gauge, "bytes", "kind",
			"The memory that remote reads take. The kind is records or indexes for the caches, or responses for responses that are " +
				"not sent yet."},
		{"kafka_server_remotelogmanager_remote_copy_throttle_time_avg", gauge, "milliseconds", "",
			"The average of the recent waits for the quota on copies to the remote store."},
		{"kafka_server_remotelogmanager_remote_copy_throttle_time_max", gauge, "milliseconds", "",
			"The longest of the recent waits for the quota on copies to the remote store."},
		{"kafka_server_remotelogmanager_remote_fetch_throttle_time_avg", gauge, "milliseconds", "",
			"The average of the recent waits for the quota on reads from the remote store."},
		{"kafka_server_remotelogmanager_remote_fetch_throttle_time_max", gauge, "milliseconds", "",
			"The longest of the recent waits for the quota on reads from the remote store."},
		{"kafka_server_delayedremotefetchmetrics_expires_total", counter, "requests", "",
			"The Fetch requests whose remote records did not arrive in time."},
		{"kafka_server_delayedremotelistoffsetsmetrics_expires_total", counter, "searches", "",
			"The searches by timestamp in the remote store that did not end in time, counted once for each partition."},
		{"gregor_remote_metadata_segments", gauge, "segments", "",
			"The remote segments of the whole cluster that this broker knows."},
		{"gregor_remote_metadata_unloaded_partitions", gauge, "partitions", "",
			"The partitions of __remote_log_metadata that this broker has not yet read to their end."},
		{"gregor_remote_metadata_read_records_total", counter, "records", "",
			"The records of __remote_log_metadata that this broker has read. Those that it took from its snapshot do not count."},
	}}
}
