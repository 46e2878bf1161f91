// Package fetch answers Fetch requests from the replicas of a broker, with sessions and long polls. It knows no socket.
// Connections, workers, timers and random numbers come to it through [Request] and [Options], so the simulation runs it as it is. Only a
// poll for more than one byte may start a goroutine.
//
//	service.go           Service, its options, and what it needs from a request
//	call.go              one request: whether it is answered at once, or waits
//	gather.go            which partitions it is about
//	parts.go             the memory for them
//	read.go              reading them within the limits
//	reply.go             the response
//	session.go           what the broker remembers between the requests of a client (KIP-227)
//	session_changes.go   how a session learns of changes, and why it misses none
//	session_read.go      a request in a session reads only what has changed
//	session_cache.go     all sessions, and their eviction
//	follower_session.go  what only a follower's session needs
//	poll.go              how a long poll ends, exactly once
//	poll_watch.go        which changes of a partition end it
//	poll_tally.go        how it counts bytes for min.bytes
//	remote.go            how long a request waits for the remote tier
//
// Partitions wake a session while they hold their role, so nothing is read while a session is locked.
// The locks of the cache and of a poll are leaves.
package fetch
