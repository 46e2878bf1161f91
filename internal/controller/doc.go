// Package controller is the only writer of the metadata log. A state machine decides what requests and timeouts
// change: brokers, topics, leaders, ISRs and configurations. An event loop runs it on top of a journal.
//
// The state machine (machine.go and one file for each request) is pure. It gets the state, an event and the time, and
// returns records and a reply. It uses no clock, files, goroutines or random numbers of its own. Its state has two
// parts. hardState follows from the records in the log, so every node has the same. softState has the heartbeats of
// the brokers and is lost in a failover: the new controller gives each broker a full session timeout.
//
// partitionChange is the only place that computes the leader, the ISR and the eligible leader replicas of a
// partition. Callers (a fenced broker, AlterPartition, a reassignment, an election) only set what they want: who
// leaves or joins the ISR, the replicas, and which replicas may lead. See docs/decisions/0008.
//
// The event loop (controller.go, loop.go) is one goroutine. It appends the records, and sends the reply when they are
// committed. The loader (loader.go) turns committed records into images; saver.go writes snapshots. None of them waits for the
// broker of this node, which gets the images in a goroutine of its own (publishing.go).
//
// The caller must give the controller a journal that is not started, must not block in callbacks, and must call
// Close.
//
// Where things are:
//
//	machine.go, state.go, replicaindex.go                  the state machine
//	partitionchange.go                                     who leads: leader, ISR and ELR of a partition
//	completeness.go                                        who leads when no replica is known to be complete
//	departures.go, departures_takeover.go                  which replicas outside the ISR an election waits for
//	reportlogs.go, postponed.go, waits.go                  the brokers' reports of their logs, and what waits for them
//	balance.go, electleaders.go                            elections of preferred leaders, and on request
//	alterpartition.go, reassign.go, placement.go           ISR changes, reassignments, new replicas
//	registration.go, heartbeat.go, dirs.go                 brokers: registration, fencing, log directories
//	current.go                                             how a broker learns that its metadata is current
//	dirs_hung.go                                           disks that hang or stay full
//	unreached.go                                           leaders to which no follower can connect
//	createtopics.go, createpartitions.go, deletetopics.go  topics
//	topiccase.go  topics whose names differ only in upper and lower case
//	configs.go, features.go, elr.go                        configurations, feature levels
//	tiered.go                                              guards __remote_log_metadata
//	protection.go                                          deletion.protection
//	schemas.go                                             guards _schemas, and checks where schemas can be validated
//	restore.go                                             a new topic that continues an old one in the remote tier
//	protection_pins.go                                     what keeps a protected topic whole on brokers that differ
//	shared_cleanup.go                                      the retention of a topic on other brokers
//	trash.go, trash_restore.go, trash_election.go          deleted topics that are kept, their restore, and their first leaders
//	trash_news.go                                          what brokers say about their logs and transactions in the trash
//	quotas.go, quotahosts.go, scram.go, acls.go            client quotas, users, ACLs
//	mutationquota.go                                       the quota on new and deleted partitions
//	tokens.go                                              delegation tokens
//	controller.go, loop.go, loader.go, saver.go            the event loop, images, snapshots
//	tenure.go                                              which machine may append
//	quorum.go                                              requests about the quorum itself
//	refusal.go, failall.go, apierror.go                    errors
package controller
