// Package feed reads and writes __remote_log_metadata, the topic that stores the catalog of remote
// segments. Each broker fetches all partitions of this topic from their leaders over Kafka's
// protocol, so a leader may run Apache Kafka. The broker's state for one such partition is called a
// shard.
//
// Only the topic is authoritative. State that comes from the local snapshot or from a former leader
// is confirmed by fetching the last applied batch again from the current leader. If the batch
// differs, the shard is read again from its start. The file remote-log-metadata-snapshot only
// speeds up a start, and can be deleted at any time.
//
// By default the topic has 50 partitions and 3 replicas, or as many replicas as __consumer_offsets
// if that topic has fewer. The controller refuses to add partitions, to set a retention, and to
// delete the topic while any topic is tiered.
//
// The caller must call [Feed.MetadataChanged] after each metadata change, and [Feed.Close] at the
// end.
package feed
