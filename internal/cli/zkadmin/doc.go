// Package zkadmin is zookeeper-security-migration, and the connection of the tools that change a cluster in ZooKeeper itself.
//
//	connect.go   TLS and the login of such a tool
//	security.go  zookeeper-security-migration
package zkadmin
