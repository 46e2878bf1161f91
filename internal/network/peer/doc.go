// Package peer implements a connection to another node. A [Conn] pipelines Kafka requests: it sends
// a request without waiting for earlier responses, and delivers the responses in order, unless
// [Options.AnyOrder] is set. Raft, observers of the metadata log, request forwarding, follower
// fetchers and the check for dead brokers use it.
//
// A connection ends at its first error, and all pending requests fail. The caller must then [Dial]
// again, and must Close each connection.
//
// The peer is not trusted. Response sizes are limited, and an invalid response ends only its own
// connection.
//
// A private request, such as [HelloRequest], is an API that only gregor nodes understand; see
// [FirstPrivateKey].
package peer
