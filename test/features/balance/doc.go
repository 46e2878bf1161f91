// Package balance tests `gregor balance` and `gregor decommission` against brokers that run as processes.
//
//	cluster_test.go  the cluster, what it looks like, and the commands
//	load_test.go     a producer and a watcher of the in-sync replicas, beside a command
//	balance_test.go  a fourth broker; plans, options and output
//	connect_test.go  the way to the brokers when one dies
package balance
