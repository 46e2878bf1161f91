// Package cluster reads and changes a cluster for the console, as an ordinary Kafka client with one
// user's credentials.
//
// Client.State returns a briefly cached snapshot of brokers, topics and groups. Record rates are
// derived from the end offsets of successive snapshots. Pointers to topics and partitions belong to
// one snapshot, and must not be used with another.
//
// Each request goes to one specific broker, without failover, because a page must show a dead
// broker rather than wait for it. Only the clients returned by ForMoves and ForRun fail over.
package cluster
