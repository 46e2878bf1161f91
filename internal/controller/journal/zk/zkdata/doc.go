// Package zkdata encodes and decodes the znodes of Apache Kafka 3.9: brokers, topics, partition
// states, settings, quotas and SCRAM credentials. It corresponds to Kafka's kafka.zk.ZkData.
//
// Scripts often read these znodes as plain text, so the JSON has Kafka's order of fields. The tests
// here and in package zk compare it with the znodes that a broker of Kafka 3.9.2 wrote.
//
// The package does not talk to ZooKeeper. All paths are relative to the cluster's chroot.
package zkdata
