// Package controller measures three controllers, each a process with its metadata log on disk, in a
// cluster that one machine could not run: 1,000 brokers and a million partitions with three
// replicas. A goal that is missed fails the run.
//
//	make bench-controller BENCHFLAGS='-brokers=1000 -racks=3 -topics=10000 -partitions=100'
//
// The brokers are simulated. Each has its own connections, registers, sends heartbeats and
// AlterPartition, and in the steps with few records also fetches the metadata log. One real
// observer stores and applies the log. A step ends when the observer has the result, which is then
// checked; that may add 25 ms to its time. The gate runs the same steps with a tiny cluster, and
// compares no times.
//
// To add a step, write its action and its check in steps_test.go. Then give it a goal and a place
// in the sequence in measure_test.go.
package controller
