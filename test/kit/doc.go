// Package kit has what the tests of all packages share. A test that needs one of these things takes it from here.
//
// The kit starts brokers and clusters as processes (Apache Kafka's with GREGOR_TARGET=apache), runs
// the tools, produces and consumes records, sends raw requests, and makes certificates. The logs
// of the processes are kept if the test fails.
//
// A test must pass on a busy machine. So it waits with [Eventually], or on the simulated clock of
// a [Bubble], and takes its seeds, sizes and limits on times from [Seed], [Size] and [AtMost],
// which differ between the gate and the soak.
//
// The kit starts no node inside the test's process, because the tests of the node's parts import it. Package gregor does that.
package kit
