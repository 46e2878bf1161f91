// Package fetch answers Fetch requests from the replicas of a broker. Start reading at
// [Service.Serve].
//
// A [Call] is one request. A part is one partition of a call, and an answer is the response entry
// for a part. If a read finds too few bytes, the call becomes a long poll: it registers with its
// partitions and waits without a goroutine. When the poll ends, a worker reads again and replies.
// Every request ends exactly once.
//
// A session (KIP-227) stores the partitions and fetch positions of a consumer or follower between
// requests. A request in a session reads only the partitions that have changed, so any code that
// changes the result of a read must wake the partition's waiters. session_changes.go explains why
// no change is missed. The session of a gregor follower is a stream, in which several requests wait
// and take turns (stream.go).
//
// A partition wakes a session while it holds its role lock, which a read may need. So no partition
// is read while a session is locked. No other lock is taken under the lock of the session cache or
// of a poll.
//
// Connections, workers, timers and random numbers are supplied through [Request] and [Options], so
// the simulation runs this package unchanged. Only a poll with min.bytes above 1 may start a
// goroutine.
package fetch
