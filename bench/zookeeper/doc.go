// Package zookeeper benchmarks gregor's ZooKeeper server against Apache ZooKeeper. The speed of a
// shared machine varies, so each case alternates between the two servers several times. Rely on the
// ratios rather than the absolute figures. Both servers sync every write before they answer it.
//
//	make bench-zookeeper
//
// Apache ZooKeeper needs Java and Maven.
package zookeeper
