package broker

import (
	"context"
	"errors"

	"gregor/internal/controller"
	"gregor/internal/log"
	"gregor/internal/record"
	"gregor/internal/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// refused is an error of Kafka with its own message.
type refused struct {
	kafka *kerr.Error
	text  string
}

func (r refused) Error() string { return r.text }
func (r refused) Unwrap() error { return r.kafka }

// kafkaErrors maps the errors of other packages to Kafka's. No other place does this. The first match counts.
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
	{err: log.ErrNotFound, kafka: kerr.UnknownTopicOrPartition},
	{err: context.DeadlineExceeded, kafka: kerr.RequestTimedOut},
}

// errorCode returns Kafka's error code: 0 for nil, UNKNOWN_SERVER_ERROR for an error that kafkaErrors does not contain.
func errorCode(err error) int16 {
	code, _ := errorOf(err)
	return code
}

// errorOf also returns the message for the client, nil if there is none.
func errorOf(err error) (code int16, message *string) {
	if err == nil {
		return 0, nil
	}
	if k := (*kerr.Error)(nil); errors.As(err, &k) {
		if text := controller.ClipText(err.Error()); text != k.Error() {
			return k.Code, &text
		}
		return k.Code, nil
	}
	for i := range kafkaErrors {
		if e := &kafkaErrors[i]; errors.Is(err, e.err) {
			if e.withText {
				text := controller.ClipText(err.Error())
				return e.kafka.Code, &text
			}
			return e.kafka.Code, nil
		}
	}
	if log.Retriable(err) { // a full disk, no file descriptors or no memory: clients retry after KAFKA_STORAGE_ERROR
		return kerr.KafkaStorageError.Code, nil
	}
	return kerr.UnknownServerError.Code, nil
}

// errorCode returns the error code and logs unexpected errors, because the client gets only UNKNOWN_SERVER_ERROR.
func (b *Broker) errorCode(what string, err error) int16 {
	code := errorCode(err)
	if code == kerr.UnknownServerError.Code {
		b.log.Error("request failed", "request", what, "error", err.Error())
	}
	return code
}
