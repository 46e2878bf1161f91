// Package controller measures three controllers, each a process with its metadata log on disk, in a cluster that one machine could not
// run: 1,000 brokers and a million partitions with three replicas. A goal that is missed fails the run.
//
//	make bench-controller BENCHFLAGS='-brokers=1000 -racks=3 -topics=10000 -partitions=100'
//
// The brokers are simulated. Each has its own connections, registers, sends heartbeats and AlterPartition, and in the steps with few
// records also fetches the metadata log. One real observer stores and applies the log. A step ends when that one has the result, which
// is then checked; that may add 25 ms to its time. The gate runs the same steps with a tiny cluster, and compares no times.
//
//	measure_test.go  the sizes, the goals, the order of the steps, and their figures
//	steps_test.go    what each step does and checks
//	cluster_test.go  the controllers, the way to the active one, and the real observer
//	broker_test.go   a simulated broker
package controller
