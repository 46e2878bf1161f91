// Package feed follows and writes __remote_log_metadata. Each broker reads all partitions of the topic from their leaders, with
// Kafka's protocol, so a leader may be Apache Kafka. A snapshot on the local disk spares a start most of that reading.
//
// Only the topic is authoritative. A snapshot, and what was read from a former leader, is used only after the present leader has
// shown that it has the same batch at the same offset.
//
// The caller must call MetadataChanged after each change of the metadata, and Close at the end.
//
// Files:
//
// By default the topic has 50 partitions and 3 replicas, or as many as __consumer_offsets if that has fewer. The controller refuses to
// delete it while a topic is tiered, to add partitions, and to give it a retention. The file remote-log-metadata-snapshot only shortens a
// start, and can be deleted at any time.
//
//	feed.go      what the other parts ask
//	topic.go     creates the topic, and keeps a fetcher for each leader
//	fetcher.go   reads the partitions that one broker leads
//	shard.go     what is known of one partition of the topic
//	write.go     appends records, and waits until they are applied
//	token.go     writes and finds the tokens of the owner
//	trim.go      deletes the records that nobody needs
//	requests.go  Kafka's requests
//	snapshot.go  the file, and when it is written
package feed
