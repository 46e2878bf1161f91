// Package faults runs a cluster of real processes under load, breaks processes and network links,
// heals them, and checks the whole history: every acknowledged record is present exactly once, each
// producer's records are in order within a partition, and the consumer group has received all
// records.
//
// Another cluster runs transactions, which copy records between topics and move money between
// accounts. Some are aborted on purpose. A read_committed consumer must see every copy once and in
// order, and never half a transfer.
//
// Two more kinds of cluster have 30 ms between their nodes, so that each fault meets replication
// with several fetches in flight. One kind mixes this version with the latest release and Apache
// Kafka. At their end, all replicas of a partition must have the same batches.
//
// Each process has its own network namespace. The links between them are TUN devices that end in
// the test's process, which forwards, delays or drops each packet. That needs Linux and the right
// to create namespaces. Otherwise the tests are skipped with a message.
//
// The tests run with GREGOR_FAULTS=1, as in `make faults`. By default they inject a short, fixed
// list of faults into each kind of cluster. The soak injects all faults, in an order chosen by
// $GREGOR_SEED, under more load. See plan_linux_test.go.
package faults
