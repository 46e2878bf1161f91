// Package zkadmin implements zookeeper-security-migration. It also provides the connection options
// for other tools that write to ZooKeeper directly.
package zkadmin
