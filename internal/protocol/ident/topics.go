package ident

// These topics hold the state of the cluster itself.
const (
	// OffsetsTopic has the groups and their committed offsets.
	OffsetsTopic = "__consumer_offsets"
	// TransactionsTopic has the state of each transactional id.
	TransactionsTopic = "__transaction_state"
	// ShareStateTopic records which offsets each share group has acknowledged.
	ShareStateTopic = "__share_group_state"
	// RemoteLogTopic lists the segments in tiered storage.
	RemoteLogTopic = "__remote_log_metadata"
	// MetadataTopic is the name of the controllers' log. No real topic may have this name.
	MetadataTopic = "__cluster_metadata"
)

// ProbeTopic is a name that only a wildcard ACL is expected to match. A tool asks for this topic to
// find out whether its user may describe all topics.
const ProbeTopic = "-any-topic-at-all-"

// IsInternal reports whether a topic belongs to a coordinator. Kafka marks only these three topics
// as internal, and treats RemoteLogTopic like a topic of a user.
func IsInternal(topic string) bool {
	return topic == OffsetsTopic || topic == TransactionsTopic || topic == ShareStateTopic
}

// IsOfBrokers reports whether only the brokers write to a topic.
func IsOfBrokers(topic string) bool { return IsInternal(topic) || topic == RemoteLogTopic }
