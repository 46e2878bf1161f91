// Package nodes simulates clusters of complete gregor nodes. The simulations cover outages,
// operator mistakes, replica moves, all group types, tiered storage, the interplay of all features
// that can delete a record, and mirrors between two clusters.
//
// The real node.Start and the real ZooKeeper server run, and each node reads a properties file. The
// network and the disks are in memory, and the clock comes from testing/synctest.
//
// A "world" is the run of one random seed. The seed chooses the shape of the cluster, and one or
// two mistakes that a simulated operator makes. Clients write all the time. After each mistake, the
// operator undoes it or follows the advice that a node has printed. These invariants are checked:
//
//   - Each acknowledged record is readable at its offset, unless the operator or a power failure
//     has destroyed its last copy.
//   - No epoch of a partition or of the metadata log has two leaders. All nodes report the same
//     cluster id. No producer id is issued twice.
//   - A node exits only if a mistake affects it. A node that refuses to start changes no data.
//   - The cluster recovers: all nodes run, all replicas are in sync, all controllers vote, and
//     clients can create topics and produce.
//   - A partition accepts records again within three session timeouts, without the operator's help.
//     This is required only if a majority of the voters works, and enough working replicas provably
//     have all acknowledged records. mustServe decides that from the operator's actions alone.
//   - No node reports a damaged log. After a topic is deleted or its records expire, none of its
//     records remains on any disk.
//
// A failing seed prints its history: the operator's steps and the log lines of all nodes.
//
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seeds=2000 -nodes.processes=2 -nodes.mistakes=lost-voters
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seed=17 -nodes.exact -nodes.trace -nodes.debug -v
//
// # Outages
//
// The list of mistakes also includes outages:
//
//   - One disk of a node is slow, hangs or is full. It may be a data disk, the disk of the metadata
//     log, or the node's only disk.
//   - A machine stops responding, possibly while all others are killed or lose power.
//   - A network link works in one direction only.
//   - A leader dies with records that no follower has, or a broker misses a deletion.
//
// An outage lasts until the cluster has served clients despite it, so no node can wait it out.
// These invariants are checked in addition:
//
//   - No broker is fenced because another machine or its disk fails, or because only one of its own
//     two data disks fails.
//   - A fenced broker reports that it is not ready, and a healthy node reports that it is ready. No
//     controller approves a restart while a voter is down, or before it votes.
//   - A node whose disk works again rejoins the cluster by itself.
//   - No broker keeps a safety copy of records that were never committed, or that it can fetch
//     again.
//
// Some worlds also run transactions from a member of a consumer group: half of those in which the
// operator removes no file from a broker. A transaction must commit whenever its partitions are
// required to be available. At the end, a read_committed consumer must see all records of each
// committed transaction and none of an aborted one. The group must have the offset of the last
// committed transaction. In half of these worlds, the topic is deleted and restored from the trash
// before that check.
//
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seeds=100 -nodes.mistakes=hung-disk,one-way-link
//
// # Moves
//
// Five entries in the list of mistakes move replicas. The entries balance, replication-factor,
// decommission and decommission-log-dir run the code of the balance and decommission commands. The
// entry automatic-balancing enables the automatic balancer.
//
// The moves are disrupted: a command is killed, runs twice or is cancelled, a server crashes or
// loses power, a topic is deleted, or somebody else reassigns a partition. These invariants are
// checked in addition:
//
//   - A partition keeps its replication factor. Its ISR lacks at most one replica for each broker
//     that the operator has stopped.
//   - At the end no reassignment is running, and all broker and topic settings have their original
//     values. In particular, no throttle is left.
//   - A record that was on a disk before the moves survives a power failure during them.
//   - A command fails only if it was disrupted. Running it again then completes the work.
//   - No replica moves in a settled cluster, during a rolling restart, or while two brokers are
//     down.
//
// # Groups
//
// In TestGroups the operator makes no mistakes. Members of classic, consumer, share and streams
// groups follow their protocols, lose responses, leave and die. Meanwhile the cluster changes once
// per round: a topic grows, is deleted or is recreated, partitions get other replicas, leaders or
// directories, or a server fails. The operator also resets and deletes offsets, deletes groups,
// changes their protocol, and sends requests that must be refused. These invariants are checked:
//
//   - When the cluster has settled, each partition and task is assigned to a member that subscribes
//     to it.
//   - No partition or task has two owners, and no record is acquired by two members of a share
//     group. An acquisition lock ends only when it expires, its session ends or the leader changes.
//   - A share group completes every record from its start offset on, and never receives a completed
//     record again.
//   - A committed offset is not lost, and a refused request changes nothing.
//
// The checks tolerate a violation only if a leader change explains it, and only for the brokers and
// topics that the operator has disrupted.
//
//	go test ./test/sim/nodes -run 'TestGroups$' -nodes.seeds=200 -nodes.processes=2
//
// # Tiered storage
//
// In TestTiered, records move from the disks to an in-memory remote store within seconds. Each
// world goes through four faults in a row, which the code calls "troubles". They are of these
// kinds:
//
//   - The store is down, hangs, is slow, throttles, truncates bodies, returns wrong bytes or loses
//     responses.
//   - A broker is killed, loses power or is disconnected while it uploads or deletes a segment.
//   - A replica is elected uncleanly, lost or moved.
//   - The operator disables tiering, starts a broker without the store or with the wrong bucket, or
//     removes checkpoints.
//
// These invariants are checked:
//
//   - Each fetched record is the one that was acknowledged at its offset, even while the store
//     returns wrong bytes.
//   - The log start offset advances only past records that have expired or that the operator has
//     deleted. No record above it is reported as out of range.
//   - Each in-sync replica has all records that are not in the store, and keeps the state of
//     producers whose records are only in the store.
//   - Writes, reads of local records and shutdowns do not wait for the store.
//   - When the faults have ended, all records move from the disks to the store. Objects below a log
//     start offset, and all objects of a deleted topic, are deleted from the store.
//
// The last check tolerates an object whose delayed write reached the store after its deletion.
// -nodes.mistakes selects troubles by name.
//
//	go test ./test/sim/nodes -run 'TestTiered$' -nodes.seeds=200 -nodes.processes=2 -nodes.mistakes=death-in-copy
//
// # The last copy
//
// TestLastCopy checks that the cluster never deletes the last copy of a record that it must keep.
// It has seven scenarios, which the code calls "stories", and interleaves up to three at a time:
//
//   - A topic is deleted and restored from the trash, possibly under another name.
//   - Requests try to remove the records of a protected topic.
//   - A clone of the cluster runs beside the original, and deletes all of its own records.
//   - A disk fills up while the remote store is down.
//   - The bucket is emptied.
//   - A broker joins, perhaps with different settings, and replicas move or a broker leaves.
//   - Logs, a disk or the metadata are lost and recovered, or a stale replica is elected.
//
// Between any two steps, a server may stop or be disconnected, and the store may fail. The operator
// repairs such a fault at a random time, or when it blocks the next step. These invariants are
// checked:
//
//   - After each step, each acknowledged record within its retention is in a file or in a remote
//     object. lastcopy_census.go lists the exceptions.
//   - At the end, each of those records can be fetched at its offset. A restored topic keeps its
//     group's committed offsets, and a new topic that reuses the name has none.
//   - A broker frees space on a full disk by itself, and tiered records leave the disks. Nothing
//     remains of a topic that was removed from the trash or has expired there.
//
// Clones also run while all brokers of the original are down. The exception is a snapshot so recent
// that it has the store's current ownership token (see package owner): starting it cannot be
// distinguished from restarting the original. -nodes.mistakes selects stories by name.
//
//	go test ./test/sim/nodes -run 'TestLastCopy$' -nodes.seeds=50 -nodes.processes=2 -nodes.mistakes=trash,decommission
//
// # Mirrors
//
// TestMirrors has two clusters, called sites, on controllers or on ZooKeeper. One mirrors the
// other, and they change roles four times: by a promotion or a failover, and then a reverse. The
// source has idempotent and transactional producers and a group, and its topics are compacted,
// expire, grow, or are tiered. Servers of both sites stop, die or lose power, and the link is cut.
// The target balances its replicas, puts a copy into the trash, or has a full disk. Most commands
// are interrupted, and then repeated. These invariants are checked:
//
//   - Each mirrored batch on any disk of the target has the bytes of the source's batch, apart from
//     the leader epoch and from compaction. When the faults end, the lag reaches 0, and every
//     replica has all batches.
//   - A topic takes no client's record before it is open, and does not grow during a pause.
//   - After a promotion, a read_committed consumer reads the same at both sites, and the group has
//     the same offsets. A copied offset is never beyond the end, and none arrives after a failover.
//   - After a failover no transaction is open. No acknowledged record is dropped, even if its
//     producer has the id of a producer of the source.
//   - A source that is restored from a backup is not followed, and the copy stays as it is.
//   - A reverse sets aside exactly the records beyond the cut.
//
// TestInterruptedMirrorCommands has no faults. It lets every command die before and after each of
// its steps, or lose the answer. The first repetition must then succeed. -nodes.mistakes selects
// the events of TestMirrors by name.
//
//	go test ./test/sim/nodes -run 'TestMirrors$' -nodes.seeds=100 -nodes.processes=2 -nodes.mistakes=trashed-copy
//
// # Serial syncs
//
// TestSerialSyncs has no faults and no random steps. Each sync takes a fixed time, and the test
// counts how many syncs an operation performs one after the other. syncs_test.go explains the
// figures, and syncs_operations_test.go has the operations with their limits.
//
//	go test ./test/sim/nodes -run TestSerialSyncs -v -nodes.clusters=compaction
//
// # Replay
//
// The seed determines the operator's steps, the network delays, which data survives a power
// failure, and all ids. But Go's runtime chooses among ready channels at random, iterates over maps
// in random order, and preempts goroutines. So two runs of a seed differ in their details, and a
// failure that depends on a certain order may take several tries (-nodes.tries). With -nodes.exact,
// which `make sim` uses, the test rebuilds itself with a deterministic runtime, and a seed repeats
// line by line.
//
// Even without -nodes.exact, the tests relink themselves, so that simulated time advances while a
// goroutine waits for a mutex. To use a profiler or a debugger, build that binary yourself:
//
//	go test -c -tags=idlemutexes -ldflags=-checklinkname=0 ./test/sim/nodes
//
// # What is not simulated
//
// A healthy disk has no latency. ZooKeeper's disk is always healthy. A process cannot be paused,
// although its connections can. Sockets need no file descriptors. There is no TLS or
// authentication, and there are no dead-letter topics or nodes of other versions.
//
// The operator avoids a few combinations of mistakes against which no node can guard. A comment
// marks each of them in the code. In the main one, a voter is restored from a backup and elects a
// leader together with a lagging voter, while the third voter is down.
//
// # Structure
//
// Start reading at world.go. The main types are:
//
//   - world: the run of one seed.
//   - layout: the shape of the cluster.
//   - machine: a disk, a clock and a properties file.
//   - process: one run of a server on a machine.
//   - ledger: which records were acknowledged, and which of them have lost their last copy.
//   - history: everything that has happened.
//
// The operator follows the nodes' advice with the real `gregor recover`.
//
// The simulations of moves, groups, tiered storage, the last copy and mirrors build on these parts.
// The files of each simulation share a prefix, and the one with "world" in its name is the starting
// point. For the last three, that file contains the table to which new troubles, stories or events
// are added.
//
// To add a mistake, write a function that makes it and then recovers from it, and add a row to
// mistakes.go. Wrap each step that may remove a copy of a record in world.destroy. Call world.blame
// for the nodes that may refuse to start. A new kind of step must record its effect in world.known.
package nodes
