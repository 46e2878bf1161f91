// Package replica keeps the partitions that this broker has replicas of: their leaders, in-sync replicas and high watermarks, and the
// requests that wait for these.
//
// [Manager] follows the metadata: it creates and deletes logs, and gives each [Partition] its role. A role is an immutable value that
// is replaced as a whole, so a read never waits for an append. The state that changes while a broker leads (log ends of the followers,
// ISR, waiting requests) is in [leader] and has its own lock.
//
// The work between brokers is done by state machines without goroutines: [fetcher] makes the requests of a follower and handles the
// responses, [leader] moves the high watermark and changes the ISR, [proposals] sends these changes to the controller. Small loops run
// them (fetchers.go, tick.go); for an Inline manager the caller does (stepped.go). See docs/replication.md.
//
// Lock order: Manager.publishing, Manager.lockReplica, Partition.futureMu,
// Partition.epochMu, Partition.roleMu, Manager.mu, moves.mu or leader.mu, then the log's. Callbacks of
// waiters and acknowledgements are called with no lock held, except epochMu: they must not append to a [CoordinatorLog].
//
// Where things are:
//
//	manager.go, publish.go, workers.go               follows the metadata, with workers for each disk
//	hung.go, hung_calls.go, full.go                  replicas on a disk that hangs, is behind, or stays full
//	logs.go, lost.go                                 finds the log of a replica; replicas whose logs are gone
//	config.go                                        gives logs their topics' settings; only then retention and compaction begin
//	partition.go, become.go                          a replica and its role
//	report.go, report_*.go                           tells the controller how complete the logs are
//	append.go, read.go, offsets.go, delete.go        requests of clients
//	acks.go, waiters.go                              requests that wait: acks=all, long polls
//	leader.go, remotereplica.go                      the leader: high watermark, followers
//	isr.go, isr_departures.go, proposals.go          the leader: changes of the ISR
//	follower.go, fetcher.go, fetchers.go, remote.go  the follower
//	fetcher_ask.go                                   a follower whose position the leader does not have
//	fetcher_idle.go                                  longer polls of a follower whose partitions are idle
//	fetcher_old_leader.go                            a tiered follower whose leader has no tiered storage
//	follower_adding.go                               the copy of a reassignment reaches the disk before it counts
//	setaside.go                                      which records need not be set aside, or stay so
//	follower_hole.go                                 a log from which segments were removed by hand
//	trash.go, comeback.go                            the logs of deleted topics that are kept, and their return
//	missed_markers.go, doubts.go                     transactions from before the trash or a recovery
//	tier.go, tier_read.go                            tiered storage: the replicas that have it; reads and offsets below the local start
//	follower_tier.go, tier_resume.go                 a follower, or a leader that lacks them, continues after remote records
//	tier_restore.go                                  what clients may do during a restore
//	quota.go, throttle.go, read_nearest.go           limits of replication; reads from the nearest replica
//	stalls.go                                        reassignments that make no progress
//	movedir.go, movedir_copy.go, movedir_switch.go   moves between log directories
//	assigndirs.go, offline.go                        log directories: reports, failures
//	repair.go, repair_closed.go, retry.go            damaged logs, and logs that could not be opened
//	repair_tier.go                                   repairs from the copy in the remote tier
//	problems.go                                      what is wrong with replicas, for package health
//	verify.go                                        transactions: asks the coordinator before the first batch
//	coordlog.go                                      an internal topic as its coordinator sees it
package replica
