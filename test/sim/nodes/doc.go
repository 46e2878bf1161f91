// Package nodes simulates clusters of whole nodes: with outages and an operator who makes mistakes,
// with groups of all types, with tiered storage, or with all that can remove a record at once.
//
// What runs is node.Start, from the text of a properties file on, and the ZooKeeper server. The
// network and the disks are in memory, and the clock is that of testing/synctest. A seed chooses a
// layout and one or two mistakes. Clients write all the time. After each mistake the operator
// undoes it, or follows the advice that a node has printed. These things must hold:
//
//   - Each acknowledged record is readable at its offset, unless the operator or a power failure
//     has destroyed its last copy.
//   - No epoch of a partition or of the metadata log has two leaders, all nodes serve one cluster
//     id, and no producer id repeats.
//   - A node for which the operator has made no mistake does not exit. A start that is refused
//     changes no data.
//   - The cluster serves again: all nodes run, all replicas are in sync, all controllers vote, and
//     it takes topics and records.
//   - If a majority of the voters works, and enough replicas that provably have all acknowledged
//     records, a partition takes records within three session timeouts, without the operator.
//     mustServe has the proofs, which rest only on what the operator has done.
//   - No log is called damaged. A topic that is deleted, or whose records expire, leaves no record
//     on any disk.
//
// A seed that fails prints its history, which has the steps of the operator and the log lines of
// all nodes.
//
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seeds=2000 -nodes.processes=2 -nodes.mistakes=lost-voters
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seed=17 -nodes.exact -nodes.trace -nodes.debug -v
//
// # Outages
//
// Some of the mistakes are nobody's fault. Any one disk of a node is slow, hangs or is full: a data
// disk, the disk of the metadata log, or the only one. A machine goes silent, also while all others
// are killed or lose their power. A link works in one direction only. A leader dies with records
// that no follower has, or a broker misses a deletion. An outage lasts until the cluster has shown
// that it serves, so no node can wait it out. These things must hold too:
//
//   - No broker is fenced for the disk or the death of another machine, nor for one of its two data
//     disks.
//   - A fenced broker is not ready, and a healthy node is. No controller allows a restart while a
//     voter is down, or before it votes.
//   - A node whose disk works again returns by itself.
//   - Nothing is set aside that was never committed, or that a replica can fetch again.
//
// In half of the worlds in which the operator takes no file from a broker, a member of a consumer
// group runs transactions. They must commit whenever their partitions must serve. In the end
// read_committed shows all of each committed transaction and nothing of an aborted one, and the
// group has the offset of the last. In half of those worlds its topic passes through the trash
// before that.
//
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seeds=100 -nodes.mistakes=hung-disk,one-way-link
//
// # Moves
//
// Five of the mistakes move replicas: balance, replication-factor, decommission and
// decommission-log-dir run the code of the two commands, and automatic-balancing turns that mode
// on. Meanwhile a command is killed, runs twice or is cancelled, a server or its power fails, a
// topic is deleted, or somebody else reassigns a partition. These things must hold too:
//
//   - A partition lacks an in-sync replica only for each broker that the operator has ended, and
//     keeps its replication factor.
//   - In the end no reassignment runs, and all settings of brokers and topics are as they were: no
//     throttle is left.
//   - A record that was on a disk before the moves outlasts a power failure during them.
//   - A command fails only if it was disturbed, and then the same command completes its work.
//   - Nothing moves in a settled cluster, during a rolling restart, or while two brokers are down.
//
// # Groups
//
// In the worlds of TestGroups the operator makes no mistakes. Members of classic, consumer, share
// and streams groups speak their protocols, lose answers, leave and die. In each round that meets a
// change of the cluster: a topic grows, is deleted or is created again, partitions get other
// replicas, leaders or directories, or a server fails. The operator also resets and deletes
// offsets, deletes groups, gives them another protocol, and sends requests that must be refused.
// These things must hold:
//
//   - When the cluster has settled, each partition and task is assigned to a member that subscribes
//     to it.
//   - No partition or task has two owners, and no record two holders. A lock ends only with its
//     time, its session or its leader.
//   - A share group finishes each record from its start on, and gets none again that it has
//     finished.
//   - A committed offset stays, and a refused request changes nothing.
//
// The checks excuse only what a change of leader explains, and only for the brokers and topics that
// the operator has disturbed.
//
//	go test ./test/sim/nodes -run 'TestGroups$' -nodes.seeds=200 -nodes.processes=2
//
// # Tiered storage
//
// In the worlds of TestTiered the records leave the disks within seconds, for a store in memory.
// Four troubles follow each other. The store is down, hangs, is slow, throttles, cuts bodies short,
// returns wrong bytes or loses answers. A broker is killed, loses its power or is cut off at one
// step of a copy or a deletion. A replica is elected uncleanly, lost or moved. The operator
// switches tiering off, starts a broker without the store or with another bucket, or removes
// checkpoints. These things must hold:
//
//   - Each record that is served is the one that was acknowledged at its offset, also while the
//     store returns wrong bytes.
//   - The log start passes only records that have expired or that the operator has deleted. Nothing
//     above it is out of range.
//   - No in-sync replica lacks a record that the store lacks, and none forgets a producer whose
//     records are remote.
//   - Writes, reads of local records and stops do not wait for the store.
//   - When the faults have ended, all records leave the disks. The store loses what is below a log
//     start, and all of a deleted topic.
//
// The last check excuses an object whose write has reached the store after its deletion.
// -nodes.mistakes takes the names of the troubles.
//
//	go test ./test/sim/nodes -run 'TestTiered$' -nodes.seeds=200 -nodes.processes=2 -nodes.mistakes=death-in-copy
//
// # The last copy
//
// In the worlds of TestLastCopy seven stories take turns, up to three at a time. A topic goes into
// the trash and comes back, also under another name. Requests meet a protected topic. A copy of the
// cluster runs beside it, and gives up all its records. A disk fills while the store is down. The
// bucket is emptied. A broker joins, perhaps with other settings, and replicas move or a broker
// leaves. Logs, a disk or the metadata are lost and recovered, or a stale replica is elected.
// Between any two steps a server may end or be cut off, and the store may fail. Such a fault lasts
// until the operator ends it by chance, or cannot go on with it. These things must hold:
//
//   - After each step, each acknowledged record within its retention is in a file or in an object.
//     lastcopy_census.go has the excuses.
//   - In the end each of those records is served at its offset. A restored topic has the position
//     of its group, and a reused name has none.
//   - A full disk frees itself, tiered records leave the disks, and nothing stays of a topic that
//     was removed from the trash or has expired there.
//
// Copies also run while all brokers of the cluster are down, except for a snapshot with the newest
// token: nothing tells that from a restart. -nodes.mistakes takes the names of the stories.
//
//	go test ./test/sim/nodes -run 'TestLastCopy$' -nodes.seeds=50 -nodes.processes=2 -nodes.mistakes=trash,decommission
//
// # Replay
//
// The seed decides the operator's steps, the delays of the network, what a power failure leaves,
// and all ids. But Go's runtime chooses by itself among ready channels, orders maps at random, and
// preempts goroutines. So two runs of a seed tell the same story with other details, and a failure
// that needs a certain order takes several tries (-nodes.tries). With -nodes.exact, as in make sim,
// the test builds itself with a runtime whose choices depend only on the world, and a seed repeats
// line by line.
//
// Also without -nodes.exact the tests link themselves once more, so that time passes while a
// goroutine waits for a mutex. For a profile or a debugger, build that program yourself:
//
//	go test -c -tags=idlemutexes -ldflags=-checklinkname=0 ./test/sim/nodes
//
// # What is not simulated
//
// A healthy disk takes no time. ZooKeeper's disk is always healthy. A process cannot be paused,
// only its connections. Sockets need no file descriptors. There are no TLS, logins or dead-letter
// topics, and no nodes of other versions.
//
// The operator leaves out a few combinations against which no node can guard. Each has a comment
// where it is left out. The main one is a voter that is restored from a backup and elects a leader
// with one that is behind, while the third is down.
//
// # Structure
//
// A world is the run of one seed; start reading at world.go. Its layout is the shape of the
// cluster. A machine has a disk, a clock and a properties file, and a process is one run of a
// server on a machine. The ledger records which records were acknowledged, and which of them have
// lost their last copy. The history records everything that has happened. The operator follows the
// nodes' advice with the real `gregor recover`.
//
// The simulations of moves, groups, tiered storage and the last copy build on these parts. The
// files of each share a prefix, and the file named "world" is the starting point. For tiered
// storage and the last copy, that file contains the table to which new troubles or stories are
// added.
//
// To add a mistake, write a function that makes it and then recovers from it, and give it a row in
// mistakes.go. Wrap each step that may remove a copy of a record in destroy, and blame the nodes
// that may refuse to start. A new kind of step must note its effect in world.known.
package nodes
