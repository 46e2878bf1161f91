// Package zkadmin implements zookeeper-security-migration. It also provides the connection options
// for other tools that write to ZooKeeper directly, and finds the brokers that are registered
// there.
package zkadmin
