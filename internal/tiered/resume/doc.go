// Package resume compares a log that may be incomplete with the remote store, which counts as one of its replicas (decision 42).
//
// After a restore, a recovery or an unclean election the leader waits. If the store has a newer record than its log, it continues after
// the last copied segment. A replica whose start is in doubt does not wait, and gets the right start in the background.
//
//	options.go  the parts that it works with
//	resume.go   one job for each replica that has a question; retries, timeouts and problems
//	history.go  pure: which record is the newest, and where a history starts
//	copies.go   pure: which segments of the store may be the end
//	end.go      where a waiting leader goes on
//	start.go    where a log starts whose files cannot tell
//	gaps.go     remote records of a serving leader that the catalog has lost
//	store.go    lists a partition's objects, and records the segments that the catalog has lost
//	shared.go   one request to the store for many partitions
package resume
