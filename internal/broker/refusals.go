package broker

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/broker/response"
	"gregor/internal/metadata"
	"gregor/internal/network/refusal"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reasonOf returns the reason under which the table of refusals lists a producer's error.
func reasonOf(err error) refusal.Reason {
	kafka, _ := response.KafkaError(err)
	switch kafka {
	case kerr.InvalidRecord, kerr.CorruptMessage, kerr.InvalidTimestamp, kerr.InvalidRequiredAcks, kerr.InvalidTopicException,
		kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.PolicyViolation:
		if errors.As(err, new(schemaError)) {
			return refusal.Schema
		}
		if errors.Is(err, replica.ErrMirrored) || errors.Is(err, replica.ErrRestoring) {
			return refusal.ReadOnlyCopy
		}
		return refusal.InvalidRecord
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return refusal.TooLarge
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID:
		return refusal.UnknownTopic
	case kerr.KafkaStorageError, kerr.LogDirNotFound, kerr.UnknownServerError:
		return refusal.Storage
	case kerr.ProducerFenced, kerr.InvalidProducerEpoch:
		return refusal.Fenced
	case kerr.InvalidTxnState, kerr.TransactionAbortable, kerr.InvalidProducerIDMapping, kerr.InvalidTransactionTimeout,
		kerr.TransactionalIDAuthorizationFailed:
		return refusal.Transaction
	case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID:
		return refusal.Sequence
	}
	// The code NOT_ENOUGH_REPLICAS is not enough, because it also stands for a busy coordinator.
	if errors.Is(err, replica.ErrNotEnoughReplicas) {
		return refusal.TooFewReplicas
	}
	return refusal.Unavailable
}

// noteRefusal puts a refused batch into the table of refusals. It leaves out the errors that a
// healthy cluster gives and that producers retry, unless the producer gets no answer.
func (p *produceState) noteRefusal(t *kmsg.ProduceRequestTopic, partition int32, err error) {
	e := refusal.Event{Silent: p.Acks == replica.AcksNone}
	e.Reason = reasonOf(err)
	if e.Reason == refusal.Unavailable && !e.Silent && !errors.As(err, new(schemaError)) {
		return
	}
	e.Resource = refusal.Topic(p.b.topicName(p.Version >= 13, t.Topic, t.TopicID))
	if p.Version >= 13 && e.Resource.Name == "" {
		e.Resource.Name = "with the id " + metadata.UUID(t.TopicID).String()
	}
	kafka, _ := response.KafkaError(err)
	detail := strings.TrimPrefix(err.Error(), kafka.Message+": ")
	if invalid, ok := errors.AsType[*record.RecordErrors](err); ok && len(invalid.Records) > 0 {
		detail = invalid.Records[0].Reason
	}
	e.Message = fmt.Sprintf("%s in partition %d: %s", kafka.Message, partition, detail)
	p.request.NoteRefusal(e)
}

// noteTxnRefusal puts a transaction coordinator's error into the table of refusals, unless err is
// nil or producers retry after it.
func noteTxnRefusal(r *server.Request, transactionalID string, err *kerr.Error) {
	if err == nil {
		return
	}
	key := refusal.Key{Reason: reasonOf(err), Resource: refusal.Resource{Type: transactionals, Name: transactionalID}}
	if key.Reason == refusal.Fenced || key.Reason == refusal.Transaction {
		r.NoteRefusal(refusal.Event{Key: key, Message: err.Error()})
	}
}

// noteMissingTopic puts a topic that a Metadata response lacks into the table of refusals. That is
// the only trace of most producers with a wrong topic name, because they never send their records.
// code is the topic's error in the response.
func noteMissingTopic(r *server.Request, topic string, code int16) {
	message := "The topic does not exist."
	switch {
	case code == topicDenied, code == kerr.LeaderNotAvailable.Code, ident.IsInternal(topic):
		return // A denial has a row of its own, and the other topics appear by themselves.
	case topic == ident.ProbeTopic:
		return // A tool has checked its permissions, and nobody misses this topic.
	case code != kerr.UnknownTopicOrPartition.Code:
		message = "The topic does not exist, and cannot be created: " + kerr.ErrorForCode(code).Error()
	}
	r.NoteRefusal(refusal.Event{Key: refusal.Key{Reason: refusal.UnknownTopic, Resource: refusal.Topic(topic)}, Message: message})
}

// noteDenial puts a denial into the table of refusals. The message does not name the deciding ACL,
// because the denied user may read the message.
func (n *authorizingNode) noteDenial(c caller, op kmsg.ACLOperation, resource refusal.Resource) {
	key := refusal.Key{
		Reason: refusal.Denied, ClientID: c.ClientID, User: c.Client.Principal, Resource: resource, Request: kmsg.NameForKey(c.Key),
	}
	permission := acl.OperationName(op)
	if op == kmsg.ACLOperationIdempotentWrite {
		permission = "WRITE on any topic" // That is enough (KIP-679), and the producer needs it anyway.
	}
	message := "The user lacks the permission " + permission + " for " + key.Request + "."
	n.server.Refusals().Note(refusal.Event{Key: key, Host: c.Host, Message: message}, time.Now())
}
