// Package standby lets a broker wait to replace a broker of Apache Kafka on ZooKeeper, while
// `gregor migrate zookeeper` runs.
//
// A standby runs beside Kafka's broker, with the same directories and ports. It announces itself in
// ZooKeeper and polls the state of the migration. During the freeze, the phase in which Kafka's
// brokers stop, it reports when its directories are unlocked, and opens its listeners once all
// standbys have reported that. The node starts when the metadata is imported. Until then the
// standby changes nothing that Apache Kafka reads, so the migration can be rolled back.
package standby
