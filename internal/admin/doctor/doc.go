// Package doctor checks a running cluster as a read-only client, and recommends remedies. The
// command gregor doctor and the console use it.
//
// A run first collects facts (see collector.collect), and then evaluates them with pure functions
// (see judge). Facts that change over time are sampled twice, one interval apart. A fact that could
// not be collected is recorded as a gap, and a check with a gap is never reported as ok.
//
// A run ends in bounded time: every request has a timeout, all brokers are queried concurrently,
// and the number of requests per broker does not grow with the cluster.
package doctor
