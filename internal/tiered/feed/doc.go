// Package feed reads and writes __remote_log_metadata, the topic that stores the catalog of remote
// segments. Each broker fetches all partitions of this topic from their leaders. It uses Kafka's
// protocol, so the leaders may run Apache Kafka. The state that a broker builds from one partition
// is called a shard.
//
// To start faster, a broker saves its shards in the file remote-log-metadata-snapshot, which can be
// deleted at any time. Only the topic is authoritative. So after loading that file, and after a
// leader change, the broker fetches the last batch that it has applied once more. If the current
// leader has a different batch, the broker rereads the partition from its start.
//
// By default the topic has 50 partitions and 3 replicas, or as many replicas as __consumer_offsets
// if that topic has fewer. The controller refuses to add partitions, to set a retention, and to
// delete the topic while any topic is tiered.
//
// The caller must call [Feed.MetadataChanged] after each metadata change, and [Feed.Close] at the
// end.
package feed
