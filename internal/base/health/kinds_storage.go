package health

import (
	"slices"
	"time"
)

// The problems of logs, replicas and coordinators.
const (
	DamagedRecords      Kind = "damaged_records"
	LogDirOffline       Kind = "log_dir_offline"
	LogDirHung          Kind = "log_dir_hung"
	DiskFull            Kind = "disk_full"
	FileOperationFailed Kind = "file_operation_failed"
	SetAsideData        Kind = "set_aside_data"
	CompactionFailed    Kind = "compaction_failed"
	RetentionFailed     Kind = "retention_failed"
	FutureTimestamp     Kind = "future_timestamp"
	ScrubOverdue        Kind = "scrub_overdue"
	MetadataFilesFailed Kind = "metadata_files_failed"

	ReplicaOffline     Kind = "replica_offline"
	ReplicaLost        Kind = "replica_lost"
	ReplicationFailed  Kind = "replication_failed"
	ControllerRefuses  Kind = "controller_refuses"
	LogMoveFailed      Kind = "log_move_failed"
	InvalidTopicConfig Kind = "invalid_topic_config"

	CoordinatorFailed     Kind = "coordinator_failed"
	InternalTopicMissing  Kind = "internal_topic_missing"
	GroupBlocked          Kind = "group_blocked"
	TransactionUnfinished Kind = "transaction_unfinished"
)

// storageKinds are the problems of logs, replicas and coordinators.
func storageKinds() []Description {
	return slices.Concat(logKinds(), replicaKinds(), coordinatorKinds())
}

func logKinds() []Description {
	return []Description{{
		Kind:     DamagedRecords,
		Severity: Error,
		Summary:  "Records are damaged on disk, and have not been repaired.",
		Advice: "The broker repairs them as soon as another replica is in sync, so start the other replicas. " +
			"If there is none, stop the broker and put the file back from a backup, or give the records up with kafka-delete-records. Check the disk.",
	}, {
		Kind:     LogDirOffline,
		Severity: Error,
		Summary:  "A log directory has failed, and its replicas are offline.",
		Advice:   "Repair or replace the disk, and restart the broker.",
	}, {
		Kind:     LogDirHung,
		Severity: Error,
		Summary:  "The disk of a log directory does not answer, and its replicas are out of service.",
		Advice:   "Check the disk, its connection and the kernel's log. The replicas return by themselves when the disk answers.",
	}, {
		Kind:     DiskFull,
		Severity: Error,
		Summary:  "A disk is full, and records are refused.",
		Advice: "Delete topics, lower their retention, enlarge the disk, or move replicas with gregor balance. " +
			"For a tiered topic, lower only local.retention.ms or local.retention.bytes, and repair the store if copies fail: " +
			"its total retention deletes the remote records first.",
	}, {
		Kind:     FileOperationFailed,
		Severity: Warning,
		Summary:  "Files in a log directory cannot be written or removed.",
		Advice:   "Look at the error. If there are too many open files, raise the limit (ulimit -n, LimitNOFILE). Otherwise check the owner and the permissions of the files.",
	}, {
		Kind:     SetAsideData,
		Severity: Note,
		Summary:  "Stray or set-aside data takes disk space, and is not served.",
		Advice:   "On that node, gregor recover --config FILE --remove-set-aside lists it with the reasons. Add --execute to remove it.",
	}, {
		Kind:     CompactionFailed,
		Severity: Warning,
		Summary:  "A log cannot be compacted, so it grows.",
		Advice:   "Remove the cause that the error names. The broker tries again when the log is repaired, when its start moves, or when a setting of the cleaner changes.",
	}, {
		Kind:     RetentionFailed,
		Severity: Warning,
		Summary:  "Old segments of a log cannot be deleted, so it grows.",
		Advice:   "Remove the cause that the error names. The broker tries again every log.retention.check.interval.ms.",
	}, {
		Kind:     FutureTimestamp,
		Severity: Warning,
		Summary:  "A record with a timestamp in the future blocks retention or compaction, so the log grows.",
		Advice: "Correct the clock or the timestamps of the producer, and set message.timestamp.after.max.ms for the topic. " +
			"To free the space, set retention.bytes, or delete the records up to the end of that segment with kafka-delete-records.",
	}, {
		Kind:     ScrubOverdue,
		Severity: Warning,
		Summary:  "The scrub has not read all records for twice its interval, so damage may go unnoticed.",
		Advice:   "Raise log.scrub.io.max.bytes.per.second, or log.scrub.interval.ms.",
	}, {
		Kind:     MetadataFilesFailed,
		Severity: Warning,
		Summary:  "A snapshot of the metadata cannot be written, or other nodes cannot get the metadata log from this one.",
		Advice:   "Look at the error, and check the space and the state of the disk of metadata.log.dir, or of ZooKeeper.",
	}}
}

func replicaKinds() []Description {
	return []Description{{
		Kind:     ReplicaOffline,
		Severity: Error,
		Summary:  "A replica is offline although its disk works.",
		Advice:   "Remove the cause that the error names. After a full disk or too many open files the broker opens the log again by itself.",
	}, {
		Kind:     ReplicaLost,
		Severity: Error,
		Summary:  "The log of a replica, or a part of it, is gone, and no other replica has filled it again.",
		Advice: "Start the other replicas. Or mount the disk, put the files back, and restart the broker. " +
			"If the records are gone for good, see gregor recover --bootstrap-server HOST:PORT.",
	}, {
		Kind:        ReplicationFailed,
		Severity:    Warning,
		GracePeriod: 30 * time.Second,
		Summary:     "A follower cannot fetch from its leader.",
		Advice:      "Look at the error. Check that this broker reaches the leader's listener between brokers and may log in there, and that its own disk has room.",
	}, {
		Kind:        ControllerRefuses,
		Severity:    Warning,
		GracePeriod: time.Minute,
		Summary:     "The controller keeps refusing this broker's requests for changes of ISRs, log directories or producer ids, so producers may wait.",
		Advice:      "Look at the error and at the log of the active controller. The broker's user needs the permission ClusterAction.",
	}, {
		Kind:        LogMoveFailed,
		Severity:    Warning,
		GracePeriod: 10 * time.Second,
		Summary:     "A replica cannot be moved to another log directory.",
		Advice:      "Make room in the new directory, or remove the cause that the error names. To cancel the move, move the replica to the directory that has it now.",
	}, {
		Kind:     InvalidTopicConfig,
		Severity: Warning,
		Summary:  "The settings of a topic are invalid on this broker, so nothing is deleted from its logs.",
		Advice:   "Correct the topic's settings, or the broker's defaults, with kafka-configs.",
	}}
}

func coordinatorKinds() []Description {
	return []Description{{
		Kind:        CoordinatorFailed,
		Severity:    Error,
		GracePeriod: 15 * time.Second,
		Summary:     "A coordinator cannot load or write its partition, so its groups or transactions stand still.",
		Advice:      "Look at the error. Start the missing replicas of that partition, make room on the disk, or repair the log.",
	}, {
		Kind:        InternalTopicMissing,
		Severity:    Error,
		GracePeriod: 10 * time.Second,
		Summary:     "The topic of a coordinator cannot be created, so clients cannot use groups or transactions.",
		Advice:      "Start as many brokers as its replication factor needs, or correct its settings.",
	}, {
		Kind:        GroupBlocked,
		Severity:    Warning,
		GracePeriod: 30 * time.Second,
		Summary:     "The members of a group do not get all their partitions or records.",
		Advice:      "Remove the cause that the error names. If something does not fit into a record, raise max.message.bytes of __consumer_offsets.",
	}, {
		Kind:        TransactionUnfinished,
		Severity:    Error,
		GracePeriod: time.Minute,
		Summary:     "The markers that end transactions cannot be written to a partition, so its read_committed consumers stand still.",
		Advice:      "Give the partition a leader and enough replicas in sync. Check that this broker reaches that leader. Check the partitions of __transaction_state too.",
	}}
}
