package replica

import (
	"errors"

	"gregor/internal/metadata"
)

// The errors of this package, with the Kafka error for clients. Errors of package log are returned
// unchanged.
var (
	// ErrUnknownPartition: no such topic or partition (UNKNOWN_TOPIC_OR_PARTITION).
	ErrUnknownPartition = errors.New("unknown topic or partition")
	// ErrUnknownTopicID: no topic has this id (UNKNOWN_TOPIC_ID).
	ErrUnknownTopicID = errors.New("unknown topic id")
	// ErrNotLeader: the partition exists, but this broker does not lead it
	// (NOT_LEADER_OR_FOLLOWER).
	ErrNotLeader = errors.New("not the leader of the partition")
	// ErrFencedEpoch: the caller's leader epoch is older than ours (FENCED_LEADER_EPOCH).
	ErrFencedEpoch = errors.New("leader epoch is older than the partition's")
	// ErrUnknownEpoch: the caller's leader epoch is newer than ours (UNKNOWN_LEADER_EPOCH).
	ErrUnknownEpoch = errors.New("leader epoch is newer than the partition's")
	// ErrNotEnoughReplicas: the ISR is smaller than min.insync.replicas, so nothing was written
	// (NOT_ENOUGH_REPLICAS).
	ErrNotEnoughReplicas = errors.New("fewer in-sync replicas than min.insync.replicas")
	// ErrNotEnoughReplicasAfterAppend: the records were written and committed, but the ISR is now
	// smaller than min.insync.replicas (NOT_ENOUGH_REPLICAS_AFTER_APPEND).
	ErrNotEnoughReplicasAfterAppend = errors.New("fewer in-sync replicas than min.insync.replicas after the append")
	// ErrStorage: the replica's log directory is offline (KAFKA_STORAGE_ERROR).
	ErrStorage = errors.New("the replica's log directory is offline")
	// ErrLogLost: the replica's log is gone, and it has no new one yet (LOG_DIR_NOT_FOUND).
	ErrLogLost = errors.New("the replica has lost its log")
	// ErrOffsetNotAvailable: a new leader does not yet know the high watermark of its predecessor
	// (OFFSET_NOT_AVAILABLE).
	ErrOffsetNotAvailable = errors.New("the leader's high watermark has not caught up with its epoch")
	// ErrReplicaNotHere: this broker has no replica of the partition (REPLICA_NOT_AVAILABLE).
	ErrReplicaNotHere = errors.New("no replica of the partition on this broker")
	// ErrPolicy: the topic's cleanup policy does not allow the operation (POLICY_VIOLATION).
	ErrPolicy = errors.New("not allowed by the topic's cleanup.policy")
	// ErrMirrored: the topic takes only the records of its mirror (POLICY_VIOLATION, which clients
	// do not retry).
	ErrMirrored = errors.New("is a read-only copy in mirror")
	// ErrRestoring is the same for a topic that is being restored from a backup, and
	// ErrOtherRestore for the batches of another restore, or of one that has stopped.
	ErrRestoring    = errors.New(metadata.BeingRestored)
	ErrOtherRestore = errors.New("takes no more records of this restore")
	// ErrMovedToTier: a follower asks for records that only the remote tier has
	// (OFFSET_MOVED_TO_TIERED_STORAGE).
	ErrMovedToTier = errors.New("the offset has moved to tiered storage")
	// ErrTierUnavailable: remote records exist, and cannot be read now. Clients must get an error
	// after which they try again.
	ErrTierUnavailable = errors.New("the remote tier is not available")
	// ErrNeedsTier: an offset lookup needs the remote store, so the caller must use
	// [Partition.ListOffsetWaiting]. This error is never sent to a client.
	ErrNeedsTier = errors.New("the remote tier must be asked")
)

// errProtocol means that a response of another node does not match the request.
var errProtocol = errors.New("unexpected response")
