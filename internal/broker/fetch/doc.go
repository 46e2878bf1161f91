// Package fetch answers Fetch requests from the replicas of a broker, with sessions and long polls. It knows no socket and starts no
// goroutine. Connections, workers, timers and chance come to it through [Request] and [Options], so the simulation runs it as it is.
//
//	service.go           Service, its options, and what it needs from a request
//	call.go              one request: whether it is answered at once, or waits
//	gather.go            which partitions it is about
//	read.go              reading them within the limits
//	reply.go             the response
//	session.go           what the broker remembers between the requests of a client (KIP-227)
//	session_cache.go     all sessions, and their eviction
//	poll.go              how a long poll ends, exactly once
//	poll_client.go       the long poll of a client, or of a follower without a session
//	remote.go            how long a request waits for the remote tier
//	follower.go          a request in a follower's session, and its long poll
//	follower_session.go  how a follower's session learns of changes
//
// A session is locked before the partitions of package replica. The locks of the cache and of a poll are leaves.
package fetch
