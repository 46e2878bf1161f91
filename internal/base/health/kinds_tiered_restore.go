package health

import "time"

// The problems of the remote store as a whole, and of the backup in it.
const (
	RemoteStoreUnusable  Kind = "remote_store_unusable"
	RemotePrefixNotOwned Kind = "remote_prefix_not_owned"
	RemoteClusterBehind  Kind = "remote_cluster_behind"
	RemoteBackupFailing  Kind = "remote_backup_failing"
	RestoreUnfinished    Kind = "restore_unfinished"
	LeaderWaitsForStore  Kind = "leader_waits_for_store"
	RemoteStartUnknown   Kind = "remote_start_unknown"
)

func restoreKinds() []Description {
	return []Description{{
		Kind:     RemoteStoreUnusable,
		Severity: Error,
		Summary:  "The remote store has not passed the check at the start of the broker.",
		Advice: "Check the address of the store, the bucket and the credentials. They must allow to list, read, write and delete. " +
			"The broker repeats the check by itself.",
	}, {
		Kind:     RemotePrefixNotOwned,
		Severity: Error,
		Summary:  "The cluster does not own its prefix in the remote store, so the broker copies nothing and deletes nothing there.",
		Advice: "Check that all brokers have the same store, and that no other cluster has it. If this cluster replaces another one, " +
			"run gregor tiered restore. gregor tiered claim takes the prefix over without restoring anything.",
	}, {
		Kind:     RemoteClusterBehind,
		Severity: Error,
		Summary:  "This cluster is a copy, or the remote store has gone on without it, so the broker only reads there, and keeps its local segments.",
		Advice: "That is right for a copy of a cluster that is still in use. If the cluster has moved, an upgrade has skipped a release, " +
			"a backup was put back, or __remote_log_metadata has lost records, " +
			"stop all copies and run gregor tiered claim. It shows what a takeover costs, and the options for it.",
	}, {
		Kind:        RemoteBackupFailing,
		Severity:    Warning,
		GracePeriod: 10 * time.Minute,
		Summary:     "The settings of topics, the offsets of groups or the schemas are not saved in the remote store, so a restore would use older ones.",
		Advice:      "Check that the store can be reached, and that all partitions and group coordinators have leaders.",
	}, {
		Kind:        RestoreUnfinished,
		Severity:    Warning,
		GracePeriod: 10 * time.Minute,
		Summary:     "The restore of a topic has begun and has not ended, so retention does not work on it.",
		Advice:      "Run gregor backup restore or gregor tiered restore again, with --execute. It goes on where it has stopped.",
	}, {
		Kind:        LeaderWaitsForStore,
		Severity:    Error,
		GracePeriod: 10 * time.Second,
		Summary:     "A partition serves nobody, because the remote store may have records that its new leader lacks.",
		Advice: "Repair the store, and give all partitions of __remote_log_metadata leaders, with gregor recover if their disks are lost. " +
			"To give up the remote records that cannot be read now, set remote.log.recovery.timeout.ms=0 for the topic, and remove that afterwards.",
	}, {
		Kind:        RemoteStartUnknown,
		Severity:    Warning,
		GracePeriod: time.Minute,
		Summary:     "The files of a replica do not prove where its log starts. Its remote records and its copies may have to wait until the store tells.",
		Advice: "Repair the store, and give all partitions of __remote_log_metadata leaders. " +
			"To give up the remote records, run kafka-delete-records with the earliest local offset.",
	}}
}
