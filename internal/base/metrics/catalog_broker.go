package metrics

func trafficSubject() Subject {
	const about = "Every broker reports the topics of which it has a replica. Sum over the brokers for the traffic of a topic."
	return Subject{"Traffic of topics", about, []Metric{
		{"kafka_server_brokertopicmetrics_messagesin_total", counter, "records", "topic",
			"The records that producers and coordinators have written."},
		{"kafka_server_brokertopicmetrics_bytesin_total", counter, "bytes", "topic",
			"The bytes that producers and coordinators have written."},
		{"kafka_server_brokertopicmetrics_bytesout_total", counter, "bytes", "topic",
			"The bytes that were sent to consumers."},
		{"kafka_server_brokertopicmetrics_replicationbytesout_total", counter, "bytes", "topic",
			"The bytes that were sent to followers."},
		{"kafka_server_brokertopicmetrics_totalproducerequests_total", counter, "requests", "topic",
			"The Produce requests, counted once for each partition in them."},
		{"kafka_server_brokertopicmetrics_failedproducerequests_total", counter, "requests", "topic",
			"The Produce requests, counted once for each partition that got an error."},
		{"kafka_server_brokertopicmetrics_totalfetchrequests_total", counter, "requests", "topic",
			"The Fetch requests, counted once for each partition that they have read."},
		{"kafka_server_brokertopicmetrics_failedfetchrequests_total", counter, "requests", "topic",
			"The Fetch requests, counted once for each partition that got an error."},
	}}
}

func replicationSubject() Subject {
	const about = "Every broker reports these totals. ISR means the in-sync replicas of a partition."
	return Subject{"Replication", about, []Metric{
		{"kafka_broker_info", gauge, "always 1", "address id",
			"The address and the id of this broker."},
		{"kafka_server_replicamanager_partitioncount", gauge, "replicas", "",
			"The replicas on this broker."},
		{"kafka_server_replicamanager_leadercount", gauge, "partitions", "",
			"The partitions that this broker leads."},
		{"kafka_server_replicamanager_offlinereplicacount", gauge, "replicas", "",
			"The replicas on this broker whose log is not available, for example because their disk has failed."},
		{"kafka_server_replicamanager_underreplicatedpartitions", gauge, "partitions", "",
			"The partitions that this broker leads, and that have a replica that is not in sync. A replica that a reassignment is " +
				"still adding does not count."},
		{"kafka_server_replicamanager_atminisrpartitioncount", gauge, "partitions", "",
			"The partitions that this broker leads, and that have just enough in-sync replicas for acks=all."},
		{"kafka_server_replicamanager_underminisrpartitioncount", gauge, "partitions", "",
			"The partitions that this broker leads, and that have too few in-sync replicas for acks=all."},
		{"kafka_server_replicamanager_reassigningpartitions", gauge, "partitions", "",
			"The partitions that this broker leads, and that are being moved to other brokers."},
		{"kafka_server_replicamanager_isrshrinks_total", counter, "changes", "",
			"How often the ISR has shrunk in the partitions that this broker leads."},
		{"kafka_server_replicamanager_isrexpands_total", counter, "changes", "",
			"How often the ISR has grown in the partitions that this broker leads."},
	}}
}

func partitionsSubject() Subject {
	const about = "Every replica reports its size, and the leader of a partition reports the rest. For a partition without a leader, the " +
		"active controller reports the five metrics that follow the size."
	return Subject{"Partitions", about, []Metric{
		{"kafka_log_log_size", gauge, "bytes", "topic partition",
			"The size of a replica on this broker's disk."},
		{"kafka_topic_partition_leader", gauge, "node id", "topic partition",
			"The leader of the partition, or -1 if it has none."},
		{"kafka_topic_partition_leader_is_preferred", gauge, "0 or 1", "topic partition",
			"1 if the leader is the preferred replica, which is the first in the list of replicas."},
		{"kafka_topic_partition_replicas", gauge, "replicas", "topic partition",
			"The replicas of the partition."},
		{"kafka_topic_partition_in_sync_replica", gauge, "replicas", "topic partition",
			"The replicas of the partition that are in sync."},
		{"kafka_topic_partition_under_replicated_partition", gauge, "0 or 1", "topic partition",
			"1 if a replica is not in sync. A replica that a reassignment is still adding does not count."},
		{"kafka_topic_partition_oldest_offset", gauge, "offset", "topic partition",
			"The offset at which the log starts."},
		{"kafka_topic_partition_current_offset", gauge, "offset", "topic partition",
			"The high watermark, which is the offset up to which records are committed and visible."},
		{"kafka_cluster_partition_replicascount", gauge, "replicas", "topic partition",
			"The replicas of the partition, under the name that Kafka's own metric has."},
		{"kafka_cluster_partition_atminisr", gauge, "0 or 1", "topic partition",
			"1 if the partition has just enough in-sync replicas for acks=all."},
		{"kafka_cluster_partition_underminisr", gauge, "0 or 1", "topic partition",
			"1 if the partition has too few in-sync replicas for acks=all."},
	}}
}

func groupsSubject() Subject {
	const about = "Every broker reports the groups that it coordinates, including share groups and streams groups. The label type is " +
		"classic, consumer, share or streams."
	return Subject{"Groups and their lag", about, []Metric{
		{"kafka_consumergroup_lag", gauge, "offsets", "consumergroup topic partition",
			"The lag of a group in a partition: the offsets that it has not finished yet."},
		{"kafka_consumergroup_lag_sum", gauge, "offsets", "consumergroup topic",
			"The lag of a group in all partitions of a topic that have a leader."},
		{"kafka_consumergroup_lag_seconds", gauge, "seconds", "consumergroup topic partition",
			"How long the next record that the group would get has been waiting."},
		{"kafka_consumergroup_current_offset", gauge, "offset", "consumergroup topic partition",
			"The offset that a group has committed, or the start offset of a share group."},
		{"kafka_consumergroup_current_offset_sum", gauge, "offsets", "consumergroup topic",
			"The sum of a group's offsets in a topic. Its rate shows how fast the group reads."},
		{"gregor_group_deleted_unread_offsets", gauge, "offsets", "consumergroup topic",
			"The offsets that were deleted before the group read them. The series is absent if there are none."},
		{"kafka_consumergroup_members", gauge, "members", "consumergroup",
			"The members of a group."},
		{"gregor_group_info", gauge, "always 1", "consumergroup type state",
			"The type of a group, and its state, such as Stable or Empty."},
		{"gregor_group_epoch", gauge, "epoch", "consumergroup",
			"The generation of a classic group, or the epoch of another group. Each rebalance raises it."},
		{"gregor_groups", gauge, "groups", "type state",
			"The groups that this broker coordinates, by type and state."},
		{"gregor_group_rebalances_total", counter, "rebalances", "type",
			"The rebalances: new generations of classic groups, and new epochs of other groups."},
	}}
}

func transactionsSubject() Subject {
	const about = "Every broker reports the transactions that it coordinates, and the partitions that it leads."
	return Subject{"Transactions", about, []Metric{
		{"gregor_transactions_total", counter, "transactions", "outcome",
			"The transactions that have ended. The outcome is committed, aborted (by the producer), timed_out, or fenced (by the " +
				"next producer with the same transactional id)."},
		{"gregor_open_transactions", gauge, "transactions", "",
			"The transactions that have begun, and are neither committed nor aborted yet."},
		{"gregor_oldest_open_transaction_seconds", gauge, "seconds", "",
			"How long the oldest open transaction has been open."},
		{"gregor_ending_transactions", gauge, "transactions", "",
			"The transactions that are committed or aborted, but whose markers are not yet written to all their partitions."},
		{"kafka_cluster_partition_laststableoffsetlag", gauge, "offsets", "topic partition",
			"The offsets that read_committed consumers cannot read yet, because a transaction is open. The series is absent if " +
				"there are none."},
		{"kafka_server_replicamanager_partitionswithlatetransactionscount", gauge, "partitions", "",
			"The partitions that this broker leads, and in which a transaction has been open for five minutes longer than " +
				"transaction.max.timeout.ms."},
	}}
}

func schemasSubject() Subject {
	const about = "A broker reports the four gauges after it has loaded the topic of the schema registry. It reports the counter for each " +
		"topic with schema validation."
	return Subject{"Schemas", about, []Metric{
		{"gregor_registry_subjects", gauge, "subjects", "",
			"The subjects in the schema registry."},
		{"gregor_registry_versions", gauge, "versions", "",
			"The versions of all subjects in the schema registry."},
		{"gregor_registry_schemas", gauge, "schemas", "",
			"The schemas that have an id in the schema registry."},
		{"gregor_registry_skipped_records", gauge, "records", "",
			"The damaged or unknown records that this broker has found in the topic of the schema registry."},
		{"gregor_schema_validation_refused_records_total", counter, "records", "topic",
			"The records in the batches that schema validation has refused."},
	}}
}
