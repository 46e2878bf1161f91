package nodes

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file lists the operations of TestSerialSyncs, with their limits and the reasons for them.

// These are the serial syncs of recurring steps.
const (
	metadataSyncs   = 2 // A change of the metadata is synced by the controller, and then by each broker.
	nodeStateSyncs  = 4 // Afterwards each node notes the end of its metadata log in a file.
	topicIDSyncs    = 2 // One file has the topic ids of all new logs of a disk.
	checkpointSyncs = 8 // A disk has four checkpoint files. Each needs a sync, and one of its name.

	startSyncs = 26 // A start writes the files of its directory, registers, and joins the ISRs.

	// firstFlushSyncs are the records, the leader epochs and their name, partition.metadata, the
	// log's directory and its parent.
	firstFlushSyncs = 6
	// rolledSyncs are the records, both indexes, the producer snapshot, and the directory before
	// and after the snapshot gets its name.
	rolledSyncs = 6
	sealSyncs   = 3 // A segment that is flushed to its end is synced with both indexes before a roll.
)

// idleTime is how long it takes until unused logs are flushed and their files closed.
const idleTime = 21 * time.Second

// tieredWorkers is the default size of the pools that copy and delete tiered segments.
const tieredWorkers = 10

var (
	metadataChange = limit{fixed: metadataSyncs}
	nodeState      = limit{fixed: nodeStateSyncs}
	removal        = limit{fixed: metadataSyncs + checkpointSyncs + 1}
)

const (
	whyMetadata = "one batch in the metadata log, and no sync for a log"
	whyRemoval  = "one batch in the metadata log; the logs share the checkpoints and the sync of their renames"
	whyNone     = "none, because the topic does not ask for a sync"
)

// withoutOperation lists, by reason, the APIs that no operation sends.
var withoutOperation = map[string][]kmsg.Key{
	"it is answered from memory": {
		kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.OffsetFetch, kmsg.DescribeGroups, kmsg.ListGroups,
		kmsg.DescribeACLs, kmsg.DescribeConfigs, kmsg.DescribeDelegationToken, kmsg.ListPartitionReassignments,
		kmsg.DescribeClientQuotas, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeQuorum, kmsg.DescribeCluster, kmsg.ListTransactions,
		kmsg.ConsumerGroupDescribe, kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry, kmsg.ListConfigResources,
		kmsg.DescribeTopicPartitions, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe, kmsg.DescribeShareGroupOffsets,
		kmsg.ReadShareGroupStateSummary,
	},
	"it writes one record, whatever the number of partitions": {
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.UpdateFeatures,
		kmsg.StreamsGroupTopologyDescriptionUpdate,
	},
	"it concerns the metadata log alone": {
		kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.FetchSnapshot, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter,
		kmsg.UpdateRaftVoter, kmsg.ControllerRegistration, kmsg.UnregisterController,
	},
	"the nodes or the test's client send it as a part of other operations": {
		kmsg.FindCoordinator, kmsg.WriteTxnMarkers, kmsg.AlterPartition, kmsg.Envelope, kmsg.BrokerRegistration, kmsg.BrokerHeartbeat,
		kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs, kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState,
		kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState,
	},
}

func syncClusters() []syncCluster {
	return []syncCluster{
		{"metadata", metadataOperations(), []string{
			"auto.create.topics.enable=true", "super.users=User:ANONYMOUS",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		}},
		{"records", recordOperations(), nil},
		{"flushes", flushOperations(), []string{"log.flush.scheduler.interval.ms=500", "log.flush.interval.ms=" + never}},
		{"coordinators", coordinatorOperations(false), nil},
		{"flushed-coordinators", coordinatorOperations(true), []string{"log.flush.interval.messages=1"}},
		{"replicas", replicaOperations(), nil},
		{"restarts", restartOperations(), nil},
		{"new-logs", newLogOperations(), nil},
		{"directories", directoryOperations(), []string{"log.dirs=" + firstDir + "," + secondDir}},
		{"trash", trashOperations(), []string{trashRetentionKey + "=86400000"}},
		{"retention", retentionOperations(), []string{"log.retention.check.interval.ms=1000"}},
		{"compaction", compactionOperations(), []string{"log.cleaner.backoff.ms=1000"}},
		{"checkpoints", checkpointOperations(), []string{
			"log.flush.offset.checkpoint.interval.ms=20000", "log.flush.start.offset.checkpoint.interval.ms=20000",
			"replica.high.watermark.checkpoint.interval.ms=20000",
		}},
		{"tiered", tieredOperations(), []string{
			storeURLKey + "=file:///bucket", "remote.log.manager.task.interval.ms=1000", "log.retention.check.interval.ms=1000",
			"rlmm.config.remote.log.metadata.topic.num.partitions=1", "rlmm.config.remote.log.metadata.topic.replication.factor=2",
		}},
	}
}

func metadataOperations() []operation {
	return []operation{
		{name: "create N topics", run: (*syncWorld).createManyTopics, wait: metadataChange, after: nodeState, why: whyMetadata},
		{name: "add N partitions", run: (*syncWorld).addPartitions, wait: metadataChange, after: nodeState, why: whyMetadata},
		{name: "delete N topics", run: (*syncWorld).deleteManyTopics, wait: removal, after: nodeState, why: whyRemoval},
		{name: "auto-create N topics", run: (*syncWorld).createTopicsByAsking, wait: metadataChange, after: nodeState, why: whyMetadata},
		{
			name: "change N quotas, passwords and ACLs", run: (*syncWorld).changeAccess,
			wait: limit{fixed: 4*metadataSyncs + 2}, after: nodeState, why: "four requests, each with " + whyMetadata,
		},
	}
}

func recordOperations() []operation {
	const whyRoll = "none in the append; the background flushes the rolled segments side by side"
	return []operation{
		{name: "create a topic", run: created(), wait: metadataChange, after: nodeState, why: whyMetadata},
		{
			name: "first append", run: (*syncWorld).produce, wait: limit{fixed: 2 * topicIDSyncs}, bystander: limit{fixed: topicIDSyncs},
			why: "the topic ids must be durable before any record, on the leader and then on the follower",
		},
		{name: "append", run: (*syncWorld).produce, why: whyNone},
		{
			name: "first roll", run: inOrder((*syncWorld).produceLater, awaitSegments(2)),
			wait: limit{fixed: 2, each: 2}, after: limit{fixed: 2 * rolledSyncs, each: rolledSyncs + 4},
			bystander: limit{fixed: 2, each: 1},
			why:       "the name of the first segment must be durable before the second exists, on the leader and then on the follower",
		},
		{name: "roll by time", run: inOrder((*syncWorld).produceLater, awaitSegments(3)), after: rolledFlushes, why: whyRoll},
		{
			name: "roll with producers", prepare: inOrder((*syncWorld).initProducer, transact(false), configure("segment.ms=1000")),
			run:   inOrder((*syncWorld).produceNow, awaitSegments(5)),
			after: limit{fixed: rolledSyncs + 1, each: rolledSyncs + 1}, why: whyRoll + ", with their indexes of aborted transactions",
		},
		{
			name: "change a setting", run: configure("segment.ms=3600000", "internal.segment.bytes=200"),
			wait: metadataChange, after: nodeState, why: whyMetadata,
		},
		{name: "roll by size", run: inOrder(produceRecords(-1, 6), awaitSegments(6)), after: rolledFlushes, why: whyRoll},
		{name: "replace the settings", run: (*syncWorld).replaceSettings, wait: metadataChange, after: nodeState, why: whyMetadata},
		{name: "read", run: (*syncWorld).read, why: whyNone},
		{
			name: "change all leaders", prepare: (*syncWorld).preferSecond, run: (*syncWorld).electPreferred,
			wait: metadataChange, after: nodeState, why: whyMetadata,
		},
		{name: "first append of a new leader", run: (*syncWorld).produce, why: "none: the next flush saves the leader epoch"},
		{name: "delete a topic", run: (*syncWorld).deleteWide, wait: removal, after: nodeState, why: whyRemoval},
	}
}

// rolledFlushes has a fixed part, because the first rolls are flushed before the others are known.
var rolledFlushes = limit{fixed: rolledSyncs, each: rolledSyncs}

// flushedAppend is the flush of each partition, on the leader and then on the follower.
var flushedAppend = limit{fixed: 2}

func flushOperations() []operation {
	const whyFlush = "one for each partition, side by side, on the leader and then on the follower"
	return []operation{
		{
			name: "flush.messages=1: first append", prepare: created("flush.messages=1"), run: (*syncWorld).produce,
			wait: limit{fixed: 2*topicIDSyncs + 2*firstFlushSyncs}, bystander: limit{fixed: topicIDSyncs},
			why: "the first flush of each log, side by side, on the leader and then on the follower",
		},
		{name: "flush.messages=1: acks=all", run: (*syncWorld).produce, wait: flushedAppend, why: whyFlush},
		{
			name: "flush.messages=1: acks=1", run: produceRecords(1, 1),
			wait: limit{fixed: 1}, after: limit{fixed: 1}, why: whyFlush,
		},
		{
			name: "flush.messages=1: roll", run: (*syncWorld).produceLater,
			wait: limit{fixed: preparedRoll.fixed + 8, each: preparedRoll.each}, bystander: preparedSeals,
			why: "the old segment is sealed durably before the roll, side by side with the others",
		},
		{
			name: "flush.messages=10: acks=all", prepare: configure("flush.messages=10"), run: produceRecords(-1, 10),
			wait: flushedAppend, why: whyFlush,
		},
		{name: "flush.messages=10: acks=1", run: produceRecords(1, 10), wait: limit{fixed: 1}, after: limit{fixed: 1}, why: whyFlush},
		{name: "flush.messages=10: fewer records", run: produceRecords(-1, 9), why: whyNone},
		{
			name: "flush.ms", prepare: configure("flush.messages="+never, "flush.ms=100"), run: (*syncWorld).produce,
			after: limit{each: 1}, why: "one for each partition, side by side in the background",
		},
		{
			name: "flush.ms: roll", run: (*syncWorld).produceLater,
			wait: preparedRoll, after: limit{fixed: 4, each: 4}, bystander: preparedSeals, why: whyPreparedRoll,
		},
	}
}

// A loop over partitions waits until the background has sealed all of them, and may have begun to
// seal one for itself just before that.
var (
	preparedSeals = limit{fixed: 2 * sealSyncs, each: sealSyncs}
	preparedRoll  = limit{fixed: 3 * sealSyncs, each: 2 * sealSyncs}
)

const whyPreparedRoll = "a flushed segment is sealed durably before the roll, side by side, on the leader and then on the follower"

// coordinatorOperations returns the operations of groups and transactions. If flushed is true, all
// topics have flush.messages=1. Otherwise only the first operation may sync.
func coordinatorOperations(flushed bool) []operation {
	// A write to the log of a coordinator is flushed by the leader, and then by the follower.
	const write = 2
	// The share coordinator writes the states of 16 partitions at a time.
	shareStates := limit{fixed: 3 * write, each: write + 1, group: 16}
	transaction := limit{fixed: 8*write + 2*flushedAppend.fixed}
	list := []operation{
		{name: "commit offsets", run: (*syncWorld).commitOffsets, wait: limit{fixed: write}},
		{name: "delete offsets", run: (*syncWorld).deleteOffsets, wait: limit{fixed: write}},
		{name: "delete N groups", prepare: (*syncWorld).createManyGroups, run: (*syncWorld).deleteManyGroups, wait: limit{fixed: write}},
		{name: "join and leave a classic group", run: (*syncWorld).joinAndLeaveClassicGroup, wait: limit{fixed: 4 * write}},
		{
			name: "join a consumer, a streams and a share group", run: (*syncWorld).joinNewGroups,
			wait: limit{fixed: 4 * write}, after: shareStates,
		},
		{name: "set share offsets", run: (*syncWorld).setShareOffsets, wait: shareStates},
		{name: "consume in a share group", run: (*syncWorld).consumeShared, wait: limit{fixed: 4 * write}},
		{name: "delete share offsets", run: (*syncWorld).deleteShareOffsets, wait: shareStates},
		{name: "commit a transaction", run: inOrder((*syncWorld).initProducer, transact(true)), wait: transaction},
		{name: "abort a transaction", run: transact(false), wait: transaction},
	}
	for i, o := range list {
		list[i].why = "a few flushed writes of a coordinator, and flushes of the partitions side by side"
		if !flushed {
			list[i] = operation{name: o.name, prepare: o.prepare, run: o.run, why: whyNone}
		}
	}
	first := operation{
		name: "first use of the coordinators", prepare: inOrder(created(), (*syncWorld).produceNow),
		run:  inOrder((*syncWorld).commitOffsets, (*syncWorld).initProducer, (*syncWorld).setShareOffsets),
		wait: limit{fixed: 24}, bystander: limit{fixed: topicIDSyncs}, why: "three internal topics and a block of producer ids are created",
	}
	if flushed {
		first.wait = limit{fixed: first.wait.fixed + 3*2*firstFlushSyncs + shareStates.fixed, each: write, group: 16}
	}
	return append([]operation{first}, list...)
}

func replicaOperations() []operation {
	added := limit{fixed: 3*metadataSyncs + topicIDSyncs, each: firstFlushSyncs}
	const whyAdded = "three changes of the metadata, and the first flush of each new replica, side by side"
	return []operation{
		{name: "remove replicas", prepare: filled(), run: (*syncWorld).removeReplicas, wait: removal, after: nodeState, why: whyRemoval},
		{
			name: "add replicas", run: (*syncWorld).addReplicas,
			wait: added, after: nodeState, bystander: limit{fixed: topicIDSyncs}, why: whyAdded,
		},
		{
			name: "delete records", run: (*syncWorld).deleteRecords, wait: limit{fixed: 2, each: 6}, after: limit{fixed: 2},
			why: "the leader epochs, side by side; the logs share up to two writes of the checkpoint",
		},
		{
			name: "add replicas that do not start at 0", prepare: inOrder((*syncWorld).produce, (*syncWorld).removeReplicas),
			run: (*syncWorld).addReplicas, wait: added, after: nodeState, bystander: limit{fixed: topicIDSyncs}, why: whyAdded,
		},
		{
			name:    "rejoin with truncation",
			prepare: inOrder((*syncWorld).preferSecond, (*syncWorld).electPreferred, (*syncWorld).produce, (*syncWorld).divergeSecond),
			run:     (*syncWorld).startSecond, wait: limit{fixed: startSyncs, each: 4}, after: nodeState,
			why: "a start after a kill, and the truncations side by side, outside the fetcher",
		},
		{
			name: "unregister a broker", prepare: (*syncWorld).killSecond, run: (*syncWorld).unregisterSecond,
			wait: metadataChange, after: nodeState, why: whyMetadata,
		},
	}
}

func restartOperations() []operation {
	return []operation{
		{
			name: "stop", prepare: filled(), run: (*syncWorld).stopSecond,
			wait: limit{fixed: 16}, after: nodeState, bystander: metadataChange,
			why: "the logs share a sync of the whole disk; other topics wait until the broker has left their ISR",
		},
		{name: "start", run: (*syncWorld).startSecond, wait: limit{fixed: startSyncs}, after: nodeState, why: "none for a log"},
		{
			name: "roll after a start", run: (*syncWorld).produceLater,
			wait: preparedSeals, after: limit{fixed: 2 * rolledSyncs, each: rolledSyncs + 4},
			why: "the seals on the broker that has synced its only copies, side by side; none on the other, whose stop has sealed them",
		},
		{
			name: "start after a kill", prepare: inOrder((*syncWorld).produce, (*syncWorld).killSecond), run: (*syncWorld).startSecond,
			wait: limit{fixed: startSyncs, each: 1}, after: nodeState, why: "at most one for each log, side by side",
		},
		{
			name: "start after a power failure", prepare: inOrder((*syncWorld).produce, (*syncWorld).cutPowerOfSecond),
			run: (*syncWorld).startSecond, wait: limit{fixed: startSyncs + sealSyncs, each: 4 + sealSyncs}, after: limit{fixed: 4, each: 4},
			bystander: preparedSeals,
			why:       "each recovered log is flushed, and sealed again if it rolls, side by side",
		},
	}
}

func newLogOperations() []operation {
	return []operation{{
		name: "start after a power failure with new logs", prepare: inOrder(filled(), (*syncWorld).cutPowerOfSecond),
		run: (*syncWorld).startSecond, wait: limit{fixed: startSyncs + checkpointSyncs, each: firstFlushSyncs + 4}, after: nodeState,
		bystander: limit{fixed: topicIDSyncs}, why: "each log gets its topic id back and is flushed, or is created again, side by side",
	}}
}

func directoryOperations() []operation {
	const why = "each copy is flushed, closed and renamed on both disks, side by side; the copies share the checkpoints"
	moves := limit{fixed: 2*checkpointSyncs + 2*metadataSyncs, each: 16 + checkpointSyncs}
	// A client sees the last replicas in their new place before both disks have saved their
	// checkpoints.
	afterMoves := limit{fixed: nodeStateSyncs + 2*checkpointSyncs}
	move := func(dir string) func(*syncWorld) { return inOrder(moveTo(dir), awaitMoveTo(dir)) }
	return []operation{
		{name: "move replicas", prepare: inOrder(filled(), move(firstDir)), run: move(secondDir), wait: moves, after: afterMoves, why: why},
		{
			name:    "move flushed replicas that do not start at 0",
			prepare: inOrder((*syncWorld).deleteRecords, (*syncWorld).produceLater, configure("flush.messages=1")),
			run:     move(firstDir), wait: moves, after: afterMoves, why: why,
		},
		{
			name: "move busy replicas", prepare: configure("flush.messages=" + never), run: whileProducing(move(secondDir)),
			wait: moves, after: afterMoves, bystander: limit{fixed: 8 + 2*checkpointSyncs},
			why: why + "; a fetcher waits for the last step of a replica that gets records",
		},
		{
			name: "cancel moves", prepare: inOrder((*syncWorld).throttleMoves, moveTo(firstDir)), run: moveTo(secondDir),
			wait: limit{fixed: 2 * checkpointSyncs, each: 2 * (checkpointSyncs + 1)},
			why:  "two requests; the copies that are removed together share the checkpoints",
		},
		{
			name: "delete a topic that is moving", prepare: moveTo(firstDir), run: (*syncWorld).deleteWide,
			wait: limit{fixed: 2 * removal.fixed}, after: nodeState, why: whyRemoval + ", on each disk",
		},
	}
}

func trashOperations() []operation {
	return []operation{
		{
			name: "move a topic to the trash", prepare: filled(), run: (*syncWorld).moveWideToTrash,
			wait: limit{fixed: removal.fixed, each: firstFlushSyncs + 2}, after: limit{fixed: metadataSyncs + nodeStateSyncs},
			why: "each log is flushed and gets a note, side by side; the brokers then report the logs",
		},
		{
			name: "restore a topic", run: (*syncWorld).restoreWide,
			wait: limit{fixed: 3*metadataSyncs + checkpointSyncs, each: 2*checkpointSyncs + 2}, after: nodeState,
			why: "the logs that are restored together share the checkpoints; each syncs its name and its records",
		},
		{
			name: "empty the trash", prepare: (*syncWorld).moveWideToTrash, run: (*syncWorld).emptyTrash,
			wait: limit{fixed: metadataSyncs + 1}, after: nodeState, why: "the logs share the sync of their renames",
		},
	}
}

func retentionOperations() []operation {
	return []operation{
		{
			name: "close idle files", prepare: filled(), run: pause(idleTime),
			wait: limit{fixed: firstFlushSyncs, each: firstFlushSyncs + sealSyncs + 1},
			why:  "each log is flushed, and sealed if its roll is due, side by side",
		},
		{name: "roll an idle log", run: (*syncWorld).produceNow, why: "none, because the background has sealed the segments"},
		{
			name: "retention", run: inOrder(configure("retention.bytes=70"), (*syncWorld).awaitFirstSegmentsGone),
			wait: limit{fixed: metadataSyncs + nodeStateSyncs, each: 3}, after: limit{each: 3},
			why: "the leader epochs, their name, and the rename of each segment, side by side",
		},
		{
			name: "retention of the active segments", run: inOrder(configure("retention.ms=1"), (*syncWorld).awaitEmptyLogs),
			wait: limit{fixed: metadataSyncs + nodeStateSyncs, each: sealSyncs + 3}, after: rolledFlushes,
			bystander: limit{fixed: sealSyncs},
			why:       "like retention, with a roll before",
		},
	}
}

func compactionOperations() []operation {
	return []operation{{
		name: "compact small logs", prepare: inOrder(filled(), (*syncWorld).produceLater, (*syncWorld).produceLater),
		run:  inOrder(configure("cleanup.policy=compact"), awaitSegments(2)),
		wait: limit{fixed: metadataSyncs + nodeStateSyncs, each: 14},
		why:  "the copy, its indexes and five steps of renames, side by side; the logs share the cleaner's checkpoint",
	}}
}

func checkpointOperations() []operation {
	return []operation{{
		name: "periodic checkpoints", prepare: inOrder(filled(), (*syncWorld).produce, (*syncWorld).deleteRecords),
		run: pause(20 * time.Second), wait: limit{fixed: checkpointSyncs + 1}, why: "the checkpoint files",
	}}
}

func tieredOperations() []operation {
	return []operation{
		{
			name: "turn tiering on", prepare: inOrder(filled(), (*syncWorld).produceLater, pause(idleTime)),
			run:  configure("remote.storage.enable=true"),
			wait: metadataChange, after: limit{fixed: 20, each: 10, group: tieredWorkers}, bystander: limit{fixed: firstFlushSyncs + 2},
			why: "each copy has two flushed records in the catalog, and a note on each replica",
		},
		{
			name: "remove copied segments", run: inOrder(configure("local.retention.bytes=1"), (*syncWorld).awaitFirstSegmentsGone),
			wait: limit{fixed: 8, each: 5, group: tieredWorkers}, why: "each replica updates its note, and syncs the rename of the segment",
		},
		{name: "read remote records", run: (*syncWorld).read, why: whyNone},
		{
			name: "add tiered replicas", prepare: (*syncWorld).removeReplicas, run: (*syncWorld).addReplicas,
			wait: limit{fixed: 3*metadataSyncs + firstFlushSyncs, each: 10, group: tieredWorkers}, after: nodeState,
			bystander: limit{fixed: topicIDSyncs}, why: "each new replica saves the state that it has got from the store, and is flushed",
		},
		{
			name: "delete tiered records", run: (*syncWorld).deleteRecords,
			wait: limit{fixed: 4, each: 8}, after: limit{fixed: 10, each: 10, group: tieredWorkers}, bystander: metadataChange,
			why: "the leader epochs and the note, side by side, on the leader and then on the follower; then the catalog",
		},
		{
			name: "turn tiering off", run: configure("remote.storage.enable=false", "remote.log.delete.on.disable=true"),
			wait: limit{fixed: metadataSyncs, each: 3}, after: limit{fixed: 12}, bystander: metadataChange,
			why: "each replica saves its leader epochs and removes its note, side by side",
		},
	}
}
