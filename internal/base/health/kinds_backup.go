package health

import "time"

// The problems of the automatic backup. They have no subject.
const (
	BackupTooOld     Kind = "backup_too_old"
	BackupIncomplete Kind = "backup_incomplete"
)

func backupKinds() []Description {
	return []Description{{
		Kind:     BackupTooOld,
		Severity: Error,
		Summary:  "The newest complete backup is older than twice backup.interval.ms, or there is none.",
		Advice: "Remove the cause that the detail of the coordinating broker names; the backup is tried again by itself. " +
			"If there is no error, a backup takes longer than the interval: wait for the first one to end, or raise backup.interval.ms.",
	}, {
		Kind:       BackupIncomplete,
		Severity:   Note,
		AlertAfter: 3 * time.Hour,
		Summary:    "The newest backup lacks something, such as the passwords of users.",
		Advice: "The detail says what is missing, and why. Users and secret settings are saved only with " +
			"rsm.config.encryption.enabled=true.",
	}}
}
