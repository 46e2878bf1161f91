package metrics

func mirrorsSubject() Subject {
	const about = "Only the brokers of a cluster with mirrors report these, each for the partitions that it leads and that follow their " +
		"source. Over all brokers, take the sum of offsets, partitions and bytes, and the maximum of seconds."
	return Subject{"Mirrors", about, []Metric{
		{"gregor_mirror_info", gauge, "always 1", "mirror state",
			"The state of a mirror: following, paused, or ended after a promotion or a failover has begun."},
		{"gregor_mirror_lag_offsets", gauge, "offsets", "mirror topic",
			"The offsets that are not copied yet, of those that the source had when it was last heard. The series is absent while a " +
				"new leader has not heard from the source."},
		{"gregor_mirror_lag_seconds", gauge, "seconds", "mirror topic",
			"How long ago a partition last had all records of the source, which also grows while the source does not answer. It is " +
				"the longest such time in the topic. Until a new leader has caught up, it counts from the newest record of the copy."},
		{"gregor_mirror_max_lag_seconds", gauge, "seconds", "mirror",
			"The longest lag in seconds among the topics of a mirror. The limit on the number of series does not apply to it."},
		{"gregor_mirror_missed_offsets", gauge, "offsets", "mirror topic",
			"The offsets that the source has deleted before they were copied, since this broker began to lead. The series is absent " +
				"if there are none."},
		{"gregor_mirror_failing_partitions", gauge, "partitions", "mirror",
			"The partitions that have an error. gregor mirror status shows the errors."},
		{"gregor_mirror_copied_bytes_total", counter, "bytes", "mirror",
			"The size of the batches that were copied from the source."},
		{"gregor_mirror_group_offsets_age_seconds", gauge, "seconds", "mirror",
			"How long ago the offsets of all groups were last copied, or this broker began to try. One broker reports it, while a " +
				"mirror with groups follows."},
	}}
}
