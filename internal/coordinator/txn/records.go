package txn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/coordinator"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The versions of records in __transaction_state, as in Apache Kafka 4.4. Values of version 1 have
// tagged fields (KIP-915). They are written if transaction.version is at least 1.
const (
	keyVersion      = 0
	maxValueVersion = 1
)

// ErrBadRecord is returned for a record that does not parse or has impossible values.
var ErrBadRecord = errors.New("txn: malformed record")

// errUnknownKey is returned for records of an unknown kind. They are ignored.
var errUnknownKey = errors.New("txn: unknown kind of record")

// decode decodes a record. s is nil for a tombstone. The result does not share memory with the
// record.
func decode(key, value []byte) (id string, s *stored, err error) {
	if len(key) < 2 {
		return "", nil, fmt.Errorf("%w: key of %d bytes", ErrBadRecord, len(key))
	}
	if version := int16(binary.BigEndian.Uint16(key)); version != keyVersion {
		return "", nil, fmt.Errorf("%w: key of version %d", errUnknownKey, version)
	}
	k := kmsg.NewTxnMetadataKey()
	if err := k.ReadFrom(key); err != nil {
		return "", nil, fmt.Errorf("%w: key: %w", ErrBadRecord, err)
	}
	if value == nil {
		return k.TransactionalID, nil, nil
	}
	bad := func(format string, args ...any) (string, *stored, error) {
		return "", nil, fmt.Errorf("%w: transactional id %q: "+format, append([]any{ErrBadRecord, k.TransactionalID}, args...)...)
	}
	v := kmsg.NewTxnMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return bad("%w", err)
	}
	switch state := State(v.State); {
	case v.Version < 0 || v.Version > maxValueVersion:
		return bad("version %d", v.Version)
	case state < Empty || state > CompleteAbort:
		return bad("state %d", v.State)
	case v.ProducerID < 0 || v.ProducerEpoch < 0:
		return bad("producer id %d, epoch %d", v.ProducerID, v.ProducerEpoch)
	}
	s = &stored{
		state: State(v.State), producerID: v.ProducerID, previousID: v.PreviousProducerID, nextID: v.NextProducerID,
		epoch: v.ProducerEpoch, nextEpoch: v.NextProducerEpoch, timeoutMs: v.TimeoutMillis,
		startMs: v.StartTimestamp, updateMs: v.LastUpdateTimestamp,
		version: v.ClientTransactionVersion,
	}
	for i := range v.Topics {
		for _, p := range v.Topics[i].Partitions {
			s.partitions = append(s.partitions, ident.TopicPartition{Topic: v.Topics[i].Topic, Partition: p})
		}
	}
	slices.SortFunc(s.partitions, ident.TopicPartition.Compare)
	s.partitions = slices.Compact(s.partitions)
	return k.TransactionalID, s, nil
}

func keyOf(id string) []byte {
	k := kmsg.TxnMetadataKey{Version: keyVersion, TransactionalID: id}
	return k.AppendTo(make([]byte, 0, 4+len(id)))
}

// recordOf returns the record of a transactional id. The version of the value depends on the
// cluster's transaction.version, so that all brokers can read it during an upgrade.
//
// No string may exceed 32,767 bytes, or kmsg would encode the value as nil, which is a tombstone.
// No check is needed here: the id and the topic names come from requests, and package wire has
// already limited their length.
func recordOf(id string, s *stored, transactionVersion int16) coordinator.Record {
	v := kmsg.NewTxnMetadataValue()
	v.ProducerID, v.ProducerEpoch, v.TimeoutMillis, v.State = s.producerID, s.epoch, s.timeoutMs, kmsg.TransactionState(s.state)
	v.StartTimestamp, v.LastUpdateTimestamp = s.startMs, s.updateMs
	if transactionVersion >= 1 {
		v.Version = 1
		v.PreviousProducerID, v.NextProducerID, v.NextProducerEpoch, v.ClientTransactionVersion =
			s.previousID, s.nextID, s.nextEpoch, s.version
	}
	if s.state != Empty { // in state Empty, Kafka writes a null list of topics
		v.Topics = make([]kmsg.TxnMetadataValueTopic, 0, 1)
	}
	for _, p := range s.partitions {
		if n := len(v.Topics); n == 0 || v.Topics[n-1].Topic != p.Topic {
			v.Topics = append(v.Topics, kmsg.TxnMetadataValueTopic{Topic: p.Topic})
		}
		topic := &v.Topics[len(v.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	return coordinator.Record{Key: keyOf(id), Value: v.AppendTo(nil), ProducerID: coordinator.NoProducer}
}

func tombstone(id string) coordinator.Record {
	return coordinator.Record{Key: keyOf(id), ProducerID: coordinator.NoProducer}
}
