// Package zookeeper starts gregor's or Apache's ZooKeeper server for tests, and provides a
// low-level client. The client has its own codec, so that a bug in the server's codec cannot cancel
// itself out. It can format all messages of a server as text, so that two servers can be compared.
package zookeeper
