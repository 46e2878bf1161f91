// Package tasks copies sealed segments to the remote store, tells each log how far it is copied, and deletes remote segments.
// It is the part of Kafka's RemoteLogManager that writes, and the only code of a broker that deletes remote data.
//
// What to copy and what to delete are pure functions of the catalog and the log. Each step reads those anew, so it may fail or be
// killed at any point, and any broker can go on from there. Nothing here is kept on disk.
//
// Before a leader raises the log start or deletes, the controller must accept a heartbeat of its broker. So a former leader that is cut
// off deletes nothing. A segment is checked while it is copied, and a damaged one is first repaired from another replica.
//
//	options.go       the parts that it works with, and its settings
//	tasks.go         the list of replicas, and the loop that notices what has changed
//	facts.go         what a step knows about a replica
//	plan_copy.go     pure: how far a log is copied, and whether its next segment is due
//	plan_delete.go   pure: where a log must start, and which segments must go
//	survey.go        compares one replica with the catalog, and queues its work
//	copy.go          copies one segment
//	delete.go        raises the log start, and deletes segments
//	sweep.go         work without a replica: deleted topics, forgotten deletions, unfinished uploads
//	trash.go         topics that have left the trash for good
//	missed.go        deletions of topics that only the metadata remembers
//	offload.go       looks at the copies of local segments that are due, and then has the log delete those
//	renew.go         copies local records again whose copies are lost
//	spare.go         keeps an unfinished or failed copy if the finished one is lost
//	compacted.go     recognizes the copies of a log that was compacted once
//	notice.go        pure: the entry of the catalog that warns of deleting the copies of local segments
//	switch_off.go    writes such a notice, and then the deletion
//	switch_on.go     keeps local segments while a notice is open
//	grace.go         delays local retention if a leader may write no notice
//	pool.go          queues of jobs, with their limits and retries
//	quota.go         the limit of copied bytes
//	stats.go         counters and figures for the metrics
//	passing.go       which failures are reported only if they last
//	problems.go      what the health board and the log are told
package tasks
