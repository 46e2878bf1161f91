// Package fetcher is the follower's side of Kafka's replication protocol. It sends Fetch requests
// to the leaders of this broker's replicas, and passes the responses to a [Follower] for each
// replica. It touches no log itself.
//
// A fetcher is a [Machine], which builds the requests for one leader and handles the responses, and
// a loop that runs the Machine over one connection. A [Pool] distributes the followers among the
// fetchers. A follower's position is the offset and leader epoch at which its next fetch begins. If
// the leader cannot serve a position, the Machine finds a new position with a series of ListOffsets
// and OffsetForLeaderEpoch requests, which this package calls questions.
//
// With a gregor leader the fetch session is a stream: several fetches wait at the leader, which
// sends on without waiting for the next position (stream.go). A partition flows from the request
// that opens it, for as long as the follower appends every answer.
//
// The package keeps three invariants:
//
//   - A fetch offset acknowledges all records below it. So a position is always read from the
//     Follower after the append has returned, and is never computed from a response.
//   - A response is applied to a partition only if it continues exactly where the log ends.
//   - A partition that fails, or whose log needs syncs, waits alone. The other partitions on the
//     connection continue.
//
// Adding and removing followers is asynchronous. A Follower must therefore refuse every change of
// its log as soon as its replica has another role.
package fetcher
