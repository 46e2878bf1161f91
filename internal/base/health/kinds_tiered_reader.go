package health

import "time"

// The problems of reading from tiered storage.
const (
	RemoteReadFailed        Kind = "remote_read_failed"
	RemoteRecordsUnreadable Kind = "remote_records_unreadable"
)

func remoteReadKinds() []Description {
	return []Description{{
		Kind:        RemoteReadFailed,
		Severity:    Error,
		GracePeriod: time.Minute,
		Summary:     "The broker cannot read from the remote store, so consumers of old records wait.",
		Advice:      "Check that the store is reachable from this broker, and that its credentials are valid. Reads continue by themselves.",
	}, {
		Kind:        RemoteRecordsUnreadable,
		Severity:    Error,
		GracePeriod: 10 * time.Second,
		Summary:     "Remote records are missing, damaged, or encrypted with a key that the broker lacks. Consumers cannot get past them.",
		Advice: "Run gregor tiered check. Put the objects back from an older version or a copy of the bucket, or configure the key pair. " +
			"If that is not possible, give the records up with kafka-delete-records.",
	}}
}
