// Package load generates load for a Kafka broker. It uses very little CPU, so that a benchmark
// measures the broker and not the client. It encodes a record batch once, sends it repeatedly over
// raw connections, and checks only the error code of each response. It uses Produce v8 and Fetch
// v11, which identify topics by name and work with all recent Kafka releases.
//
// Two types use the newer, flexible protocol versions instead:
//   - [Traffic] runs many clients on many partitions, with idempotence, fetch sessions and commits.
//   - [Query] sends one request and checks its response.
package load
