// Package kit provides the helpers that the tests of all packages share.
//
// The kit starts brokers and clusters as processes (Apache Kafka's with GREGOR_TARGET=apache), runs
// the tools, produces and consumes records, sends raw requests, and issues certificates. The logs
// of the processes are kept if the test fails.
//
// Tests run in two modes. The gate is the repeatable run that every change must pass. The soak
// (`make soak`) uses random seeds and larger sizes, and enforces time limits. A test gets these
// values from [Seed], [Size] and [AtMost]. It must pass on a busy machine, so it waits with
// [Eventually], or on the simulated clock of [testing/synctest].
//
// To start a node inside the test's process, use package gregor. The kit cannot do that, because
// the tests of the node's components import the kit.
package kit
