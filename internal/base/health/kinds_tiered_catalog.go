package health

import "time"

// These are the problems of the topic __remote_log_metadata.
const (
	RemoteMetadataUnavailable Kind = "remote_metadata_unavailable"
	RemoteMetadataDamaged     Kind = "remote_metadata_damaged"
)

func catalogKinds() []Description {
	return []Description{{
		Kind:        RemoteMetadataUnavailable,
		Severity:    Error,
		GracePeriod: time.Minute,
		Summary:     "The broker cannot create or read __remote_log_metadata, so segments are not copied, and remote records may not be served.",
		Advice: "Start as many brokers as the topic has replicas, and check that its partitions have leaders. " +
			"With ACLs, allow the brokers' principal to read and write the topic.",
	}, {
		Kind:     RemoteMetadataDamaged,
		Severity: Warning,
		Summary:  "Records of __remote_log_metadata are lost or cannot be used, so the broker may not know all remote segments.",
		Advice: "Run gregor tiered check. Let only brokers write to the topic: Apache Kafka stops reading it at a record that it cannot decode. " +
			"A restart of the broker ends the report.",
	}}
}
