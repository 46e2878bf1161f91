// Package proto implements ZooKeeper's client protocol (3.8) and the transactions in its files.
// They are encoded with jute, ZooKeeper's record format. Each request, reply, event and transaction
// is a plain struct.
//
// Lengths are checked against the remaining input before memory is allocated. Decoded byte slices
// refer to the input, strings are copies.
//
// Source: zookeeper.jute, ZooDefs.java, KeeperException.java, MultiOperationRecord.java,
// SerializeUtils.java of Apache ZooKeeper 3.8.
package proto
