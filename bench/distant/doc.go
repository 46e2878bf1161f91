// Package distant measures three brokers that are far from each other and have slow disks. Each
// broker runs on a host of a [namespace.Network], which delays packets and syncs alike for gregor
// and for Apache Kafka. Clients are near all brokers, unless a case calls them distant.
//
// There are two suites. [Goals] is the table in docs/performance.md. [Variations] varies the
// settings of clients and topics, to find cases in which gregor is much worse than Apache Kafka.
// The command in bench/cmd runs both.
//
// All cases share one cluster of each system, because three JVMs need minutes to warm up. A case
// creates its own topics, and the suite deletes them afterwards. Syncs are slow only from
// run.slowSyncs on, so that preparations are quick.
//
// A time "in round trips" is divided by the time that one byte needs from one broker's host to
// another and back, on the idle link. A time "in syncs" is divided by the added time of one sync.
package distant
