// Package znodes implements `gregor migrate zookeeper`, which takes over a cluster of Apache Kafka
// 3 on ZooKeeper.
//
// The user starts a gregor process, called a standby, next to each Kafka broker. The command then
// freezes the cluster: it fences Kafka's controller, so that leaders and ISRs stop changing. When
// all Kafka brokers have stopped, it converts the znodes to metadata records and imports them.
// Every step before the import can be rolled back.
//
// Start at run.execute, and at convert, which is a pure function. See
// docs/operate/migration-zookeeper.md for the steps, and
// docs/decisions/0015-metadata-in-zookeeper.md for why they are safe.
package znodes
