package response

import (
	"context"
	"errors"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// kafkaErrors is the only mapping from the errors of other packages to Kafka errors. The first
// matching entry is used.
var kafkaErrors = []struct {
	err   error
	kafka *kerr.Error
	// withText sends the error's text to the client, because it describes the client's own data.
	withText bool
}{
	{err: replica.ErrUnknownPartition, kafka: kerr.UnknownTopicOrPartition},
	{err: replica.ErrUnknownTopicID, kafka: kerr.UnknownTopicID},
	{err: replica.ErrNotLeader, kafka: kerr.NotLeaderForPartition},
	{err: replica.ErrFencedEpoch, kafka: kerr.FencedLeaderEpoch},
	{err: replica.ErrUnknownEpoch, kafka: kerr.UnknownLeaderEpoch},
	{err: replica.ErrNotEnoughReplicas, kafka: kerr.NotEnoughReplicas},
	{err: replica.ErrNotEnoughReplicasAfterAppend, kafka: kerr.NotEnoughReplicasAfterAppend},
	{err: replica.ErrStorage, kafka: kerr.KafkaStorageError},
	{err: replica.ErrLogLost, kafka: kerr.LogDirNotFound},
	{err: replica.ErrOffsetNotAvailable, kafka: kerr.OffsetNotAvailable},
	{err: replica.ErrMovedToTier, kafka: kerr.OffsetMovedToTieredStorage},
	{err: replica.ErrTierUnavailable, kafka: kerr.KafkaStorageError}, // clients retry, and keep their position
	{err: replica.ErrMirrored, kafka: kerr.PolicyViolation, withText: true},
	{err: replica.ErrRestoring, kafka: kerr.PolicyViolation, withText: true},
	{err: replica.ErrOtherRestore, kafka: kerr.PolicyViolation, withText: true},
	{err: replica.ErrPolicy, kafka: kerr.PolicyViolation},
	{err: log.ErrOffsetOutOfRange, kafka: kerr.OffsetOutOfRange},
	{err: log.ErrDirOffline, kafka: kerr.KafkaStorageError},
	{err: log.ErrNoSpace, kafka: kerr.KafkaStorageError},
	{err: log.ErrTooManyFiles, kafka: kerr.KafkaStorageError},
	{err: log.ErrClosed, kafka: kerr.NotLeaderForPartition},
	{err: log.ErrTooLargeForSegment, kafka: kerr.RecordListTooLarge, withText: true},
	{err: log.ErrTooLarge, kafka: kerr.MessageTooLarge, withText: true},
	{err: log.ErrInvalidTimestamp, kafka: kerr.InvalidTimestamp, withText: true},
	{err: log.ErrOutOfOrderSequence, kafka: kerr.OutOfOrderSequenceNumber},
	{err: log.ErrInvalidProducerEpoch, kafka: kerr.InvalidProducerEpoch},
	{err: log.ErrInvalidTxnState, kafka: kerr.InvalidTxnState, withText: true},
	{err: log.ErrCoordinatorFenced, kafka: kerr.TransactionCoordinatorFenced},
	{err: record.ErrUnsupportedCodec, kafka: kerr.UnsupportedCompressionType, withText: true},
	{err: record.ErrOldMagic, kafka: kerr.UnsupportedForMessageFormat, withText: true},
	{err: record.ErrInvalidTimestamp, kafka: kerr.InvalidTimestamp, withText: true},
	{err: log.ErrInvalidRecord, kafka: kerr.InvalidRecord, withText: true},
	{err: record.ErrInvalidRecord, kafka: kerr.InvalidRecord, withText: true},
	{err: record.ErrTooLarge, kafka: kerr.MessageTooLarge, withText: true},
	// Clients retry after KAFKA_STORAGE_ERROR. A Java consumer would fail after CORRUPT_MESSAGE.
	{err: log.ErrDamaged, kafka: kerr.KafkaStorageError},
	{err: log.ErrCorrupt, kafka: kerr.CorruptMessage},
	{err: record.ErrCorrupt, kafka: kerr.CorruptMessage},
	{err: record.ErrTruncated, kafka: kerr.CorruptMessage},
	{err: logfile.ErrNotFound, kafka: kerr.UnknownTopicOrPartition},
	{err: context.DeadlineExceeded, kafka: kerr.RequestTimedOut},
}

// KafkaError maps err, which must not be nil, to a Kafka error. It returns UNKNOWN_SERVER_ERROR if
// no Kafka error corresponds to err. withText reports whether the text of err may be sent to the
// client.
func KafkaError(err error) (kafka *kerr.Error, withText bool) {
	var wrapped *kerr.Error
	if errors.As(err, &wrapped) {
		return wrapped, true
	}
	for i := range kafkaErrors {
		known := &kafkaErrors[i]
		if errors.Is(err, known.err) {
			return known.kafka, known.withText
		}
	}
	if logio.Retriable(err) { // a full disk, no file descriptors or no memory: clients retry after KAFKA_STORAGE_ERROR
		return kerr.KafkaStorageError, false
	}
	return kerr.UnknownServerError, false
}
