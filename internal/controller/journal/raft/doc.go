// Package raft keeps the metadata log with go.etcd.io/raft/v3. The Raft log is the metadata log on disk,
// `__cluster_metadata-0` in Kafka's format: one log and one fsync. A batch of the log is an entry of the Raft log, an
// epoch is a term, and the empty entry with which a leader begins its term is a LeaderChange batch.
//
// One goroutine owns the Raft machine and the files; everything else leaves requests for it in a queue. A node that is the
// only voter needs neither ticks nor messages. See docs/decisions/0002-raft-index-and-offset.md
// and 0009-voters-among-themselves.md.
//
// Where things are:
//
//	raft.go, loop.go                                              the engine: a voter, and its goroutine
//	member.go, observer.go, observer_fetch.go, observer_route.go  a node that may vote, or only follows
//	observer_takeover.go                                          an observer that starts with the log of a voter
//	history.go, guard.go, report.go, observer_check.go            leaders with an older or another log
//	witness.go                                                    elections after a voter was restored from a backup
//	rival.go                                                      two recovered nodes that both lead
//	aside.go                                                      copies of a log whose records are replaced
//	elect.go, join.go, leaderless.go                              elections; a voter whose disk was replaced; why nobody leads
//	voters.go, change.go                                          who votes, and changes of that
//	change_check.go, removal.go                                   changes that a leader refuses; a voter that is being removed
//	autojoin.go                                                   a controller that adds itself to the voters
//	addresses.go, endpoints.go                                    where the other controllers are; this voter's own endpoints
//	takeback.go, takeback_file.go                                 the voters that a recovery has left out
//	links.go, message.go, send.go, receive.go                     messages between voters
//	offsets.go                                                    their positions in the log, for each voter's own indexes
//	apache.go, apache_ask.go, apache_answer.go, apache_wire.go    voters that run Apache Kafka, during a migration
//	metalog.go, segment.go, recover.go, torn.go, sharedread.go    the log on disk
//	storage.go, control.go, quorumstate.go                        what Raft needs of it, in Kafka's format
//	snapshot.go, checkpoint.go, snapshot_fetch.go                 snapshots, also from the leader
//	snapshot_wait.go                                              the wait for observers before a snapshot
//	rebuild.go, rebuild_read.go                                   the log of a stopped node, for gregor recover
//	seed.go                                                       the first log of a voter that comes from ZooKeeper
//	stall.go, fulldisk.go                                         a disk that hangs, or is full
//	problems.go                                                   what is wrong, for the metrics and gregor doctor
package raft
