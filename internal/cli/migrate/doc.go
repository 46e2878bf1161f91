// Package migrate is `gregor migrate`: it guides the move of a running cluster from Apache Kafka to gregor, or back. It keeps no
// state. Each step follows from what the cluster says, so a run can end anywhere, and the next one can go either way.
//
//	migrate.go, options.go   the commands and their options
//	cluster.go, look.go      the state of the cluster, and the requests for it
//	check.go, settings.go    what will not work
//	tiered.go                the same for tiered storage
//	successors.go            the same for new brokers with other settings, and for the trash of the old ones
//	plan.go                  the next step: a function of that state
//	run.go                   shows each step, does its part, and waits
//	move.go                  has package run move the replicas of the brokers that leave
//	cordon.go                keeps new partitions away from a broker that leaves
//	znodes/                  clusters of Apache Kafka on ZooKeeper
//	tocontrollers.go         the options of the move from ZooKeeper to controllers, which package tocontrollers does
package migrate
