package health

import "time"

// The problems of copying segments to the remote store, and of deleting them there.
const (
	RemoteCopyFailing     Kind = "remote_copy_failing"
	RemoteCopyBehind      Kind = "remote_copy_behind"
	RemoteCopiesNotFound  Kind = "remote_copies_not_found"
	RemoteDeletionFailing Kind = "remote_deletion_failing"
	RemoteRecordsMissing  Kind = "remote_records_missing"
	RemoteOtherHistory    Kind = "remote_other_history"
	RemoteEpochAhead      Kind = "remote_epoch_ahead"
	RemoteTopicUnknown    Kind = "remote_topic_unknown"
)

func copyKinds() []Description {
	return []Description{{
		Kind:        RemoteCopyFailing,
		Severity:    Warning,
		GracePeriod: time.Minute,
		Summary:     "Segments cannot be copied to the remote store, so they stay on the local disks.",
		Advice:      "Check the store, its credentials, and that __remote_log_metadata has enough replicas in sync. Watch the free space on the disks.",
	}, {
		Kind:        RemoteCopyBehind,
		Severity:    Warning,
		GracePeriod: 30 * time.Minute,
		Summary:     "The copies to the remote store do not catch up, so the local disks hold more than the local retention says.",
		Advice: "This is normal for a while after tiering was switched on for a large topic. Otherwise raise " +
			"remote.log.manager.copy.max.bytes.per.second or remote.log.manager.copier.thread.pool.size, or check the network to the store.",
	}, {
		Kind:        RemoteCopiesNotFound,
		Severity:    Error,
		GracePeriod: 30 * time.Second,
		Summary:     "A broker cannot read the remote copies of its local segments, so it keeps those on its disk.",
		Advice: "Check that the store can be reached, and that all brokers have the same bucket, prefix and key pairs. " +
			"A leader copies lost segments again, after gregor tiered claim --own-topics if the bucket was emptied. If only a follower has the records, " +
			"make it the leader. If no replica has them, put the objects back, or give those records up with kafka-delete-records.",
	}, {
		Kind:        RemoteDeletionFailing,
		Severity:    Warning,
		GracePeriod: 10 * time.Minute,
		Summary:     "Segments cannot be deleted from the remote store, so they outlast their retention or their topic.",
		Advice:      "Check the store, and that its credentials allow to delete objects. The broker retries by itself.",
	}, {
		Kind:        RemoteRecordsMissing,
		Severity:    Error,
		GracePeriod: 30 * time.Second,
		Summary:     "Records of a log are neither local nor listed in __remote_log_metadata. Consumers and retention stop before them.",
		Advice: "Find out with gregor tiered check whether the store still has them. Then a second cluster can read them " +
			"after gregor tiered restore --read-only. If they are lost, give them up with kafka-delete-records.",
	}, {
		Kind:        RemoteOtherHistory,
		Severity:    Warning,
		GracePeriod: time.Minute,
		Summary:     "The remote store has records of a partition that its leader does not have, as after an unclean election.",
		Advice: "Consumers do not see them. If you need them, save their objects before retention.ms has passed for them, " +
			"or the log start has passed their offsets. Then they are deleted.",
	}, {
		Kind:        RemoteEpochAhead,
		Severity:    Error,
		GracePeriod: time.Minute,
		Summary:     "The remote store has records of a later leader epoch than the leader's, so the leader neither copies nor deletes.",
		Advice: "Check that the broker reaches the controllers. If the metadata was restored from an older state, " +
			"change the leader of the partition until its epoch is higher than that in the store.",
	}, {
		Kind:        RemoteTopicUnknown,
		Severity:    Note,
		GracePeriod: 30 * time.Minute,
		Summary:     "The remote store has segments of a topic that does not exist. They are kept, because no broker has seen its deletion.",
		Advice:      "Bring the topic back with gregor tiered restore, or look at its objects with gregor tiered check.",
	}}
}
