// Package controller benchmarks three controllers with 1,000 brokers and a million partitions of
// three replicas each. Each controller is a real process with its metadata log on disk. The run
// fails if it misses a performance goal.
//
//	make bench-controller BENCHFLAGS='-brokers=1000 -racks=3 -topics=10000 -partitions=100'
//
// The brokers are simulated, because one machine could not run that many. Each has its own
// connections, registers, and sends heartbeats and AlterPartition requests.
//
// The benchmark is a sequence of timed steps. One real Raft observer stores and applies the
// metadata log. A step ends when the observer has the step's result, which is then checked. That
// may add 25 ms to the measured time. In steps that write few records, the simulated brokers fetch
// the metadata log too.
//
// A normal test run executes the same steps on a tiny cluster, and ignores the times.
//
// To add a step, write its action and its check in steps_test.go. Then add it, with a goal, to the
// sequence in measure_test.go.
package controller
