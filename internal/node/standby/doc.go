// Package standby implements the broker's side of `gregor migrate zookeeper`. A standby is a gregor
// broker that waits to replace a ZooKeeper-based Apache Kafka broker. It runs beside Kafka's
// broker, and is configured with the same directories and ports.
//
//  1. The standby announces itself in ZooKeeper, and polls the state of the migration.
//  2. Kafka's brokers stop. This phase is called the freeze. Each standby reports when Kafka has
//     unlocked its directories.
//  3. Once all standbys have reported, they open their listeners.
//  4. Once the metadata is imported, the standby starts as a normal node.
//
// Before step 4, the standby changes nothing that Apache Kafka reads, so the migration can be
// rolled back.
package standby
