// Package harness compares servers. It runs each case on each server in turn, for several rounds (A
// B A B), because the speed of a shared machine changes from minute to minute. The meaningful
// results are the ratios to Apache Kafka and to the physical limit (package limit).
//
// A [Case] describes the work, a [Server] describes how to start a server, and a figure is one
// named measurement. A server that does not speak Kafka's protocol provides a [Driver] for the same
// workload. Only one server runs at a time, and the others are paused with SIGSTOP. Before each run
// the harness touches memory, because on a virtual machine the first write to a page that the host
// has not yet backed is many times slower than later writes. After each run it deletes the written
// data.
//
// A case whose data takes long to prepare is a series: each server runs all its rounds before the
// next server starts. A server that fails drops out of its case, and everything else is still
// measured. [Shared] runs many series on one start of each server.
package harness
