package health

import "time"

// Problems with the topic in which the schema registry stores its schemas.
const (
	SchemasUnavailable   Kind = "schemas_unavailable"
	SchemasTopicUnfit    Kind = "schemas_topic_unfit"
	SchemasLost          Kind = "schemas_lost"
	SchemaRecordsSkipped Kind = "schema_records_skipped"
)

func registryKinds() []Description {
	return []Description{{
		Kind:        SchemasUnavailable,
		Severity:    Error,
		GracePeriod: time.Minute,
		Summary:     "The broker cannot read the topic of the schema registry, so it serves only the schemas that it knows, and takes no new ones.",
		Advice:      "Check that the topic has a leader and enough in-sync replicas, and that this broker reaches the leader.",
	}, {
		Kind:     SchemasTopicUnfit,
		Severity: Error,
		Summary:  "Schemas are not safe in the topic of the schema registry, so the registry refuses changes.",
		Advice:   "The topic needs one partition, cleanup.policy=compact, and the same name on all brokers. Set the policy at once: retention deletes the oldest schemas.",
	}, {
		Kind:     SchemasLost,
		Severity: Error,
		Summary:  "The topic of the schema registry has lost records, so consumers may not find the schemas of their records.",
		Advice:   "Register the missing schemas under their old ids in mode IMPORT. Then restart the broker, which ends the report.",
	}, {
		Kind:     SchemaRecordsSkipped,
		Severity: Warning,
		Summary:  "The topic of the schema registry has damaged or unknown records, which the registry skips.",
		Advice:   "Let only registries write to the topic. Write a tombstone for each such key; the report ends at the first start after compaction.",
	}}
}
