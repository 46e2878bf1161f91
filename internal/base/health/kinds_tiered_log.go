package health

// TieringMismatch means that a log has remote segments, but tiered storage is turned off for its
// topic or broker.
const TieringMismatch Kind = "tiering_mismatch"

func tieredLogKinds() []Description {
	return []Description{{
		Kind:     TieringMismatch,
		Severity: Error,
		Summary:  "A log has tiered storage, but its topic or its broker has not. Its remote records are kept but may not be served, and its local ones are not deleted.",
		Advice: "Configure tiered storage on the broker, and set remote.storage.enable=true for the topic. " +
			"To give up the remote records instead, set remote.storage.enable=false and remote.log.delete.on.disable=true.",
	}}
}
