// Package peer is a connection to another node. It sends Kafka requests without waiting for earlier responses, and
// receives the responses in order. Raft, observers of the metadata log, the forwarder, follower fetchers and the
// check for dead brokers use it.
//
// A connection ends at its first error, and all pending requests fail. The caller must then Dial again, and must
// Close each connection.
//
// The peer is not trusted: sizes are limited. An invalid response only ends its connection.
//
// Files:
//
//	conn.go, loops.go               a connection, its reader and its writer
//	versions.go                     choosing the versions of requests
//	session.go                      logging in again before a session expires
//	offers.go                       private requests that not every peer knows
//	hello.go                        the private request Hello: who is the other process?
//	socket*.go, direct_*.go         TCP options that detect a dead machine; writing without blocking
package peer
