// Package znodes is `gregor migrate zookeeper`: it takes over a cluster of Apache Kafka 3 on ZooKeeper. See
// docs/migration-zookeeper.md for the steps, and docs/decisions/0015-metadata-in-zookeeper.md for why they are safe.
//
// Files:
//
//	command.go, check.go, steps.go        the command, its check and its steps
//	convert.go                            a pure function from znodes to metadata records and findings
//	topics.go, configs.go, security.go    its parts
package znodes
