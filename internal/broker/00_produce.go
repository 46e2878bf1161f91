package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce: versions 0-13. produce_old.go has what is special before version 3. Later versions add:
//   - 3: record batches and transactions (KIP-98)
//   - 7: zstd (KIP-110)
//   - 8: errors for single records (KIP-467)
//   - 10: the current leader in error responses (KIP-951)
//   - 13: topic ids (KIP-516)
//
// A transaction's first batch in a partition waits until the coordinator confirms that the
// partition belongs to the transaction. From version 12, the coordinator adds the partition instead
// (KIP-890).
//
// Deviations:
//   - The error for an invalid batch always names the broken rule. Kafka names only some rules.
//   - If the record offsets within a batch do not count up from 0, they are corrected.
//   - If a request names a partition twice, both batches are written.
func (b *Broker) produce(_ context.Context, r *server.Request) {
	p := r.Body.(*produceState)
	p.resp.ThrottleMillis = p.countProduced()
	p.timeout = time.Duration(max(p.TimeoutMillis, 0)) * time.Millisecond
	// Both counters start at 1. A partition may complete on another goroutine while the loop below
	// still runs, and without the extra count it could answer the request too early.
	p.uncommitted.Store(1)
	p.unwritten.Store(1)
	p.caughtUp = false
	p.converting = 0
	p.resp.Topics = slices.Grow(p.resp.Topics[:0], len(p.Topics))[:len(p.Topics)]
	p.postponing = r.MayPostpone() && p.TransactionID == nil && p.Version >= produceWithBatches
	if !p.postponing {
		// Earlier requests on this connection may have batches that are still queued for writing.
		// This request bypasses that queue, so write them first. Otherwise a producer's records
		// would be reordered.
		r.Conn.RunPostponed()
	}
	inTransaction := p.mayUseTransaction()
	for i := range p.Topics {
		t, out := &p.Topics[i], &p.resp.Topics[i]
		out.Topic, out.TopicID = t.Topic, t.TopicID
		out.Partitions = slices.Grow(out.Partitions[:0], len(t.Partitions))[:len(t.Partitions)]
		denied := inTransaction
		if denied == nil && !p.mayWrite(t) {
			denied = kerr.TopicAuthorizationFailed
		}
		for j := range t.Partitions {
			if denied != nil {
				out.Partitions[j] = failedPartition(t.Partitions[j].Partition, denied.Code)
				continue
			}
			p.append(t, &t.Partitions[j], &out.Partitions[j])
		}
	}
	if len(p.openings) > 0 {
		b.replicas.Verify(strings.Clone(*p.TransactionID), p.Version >= 12, p.openings)
	}
	p.partitionWritten()
}

// partitionWritten decrements the count of the request's outstanding appends. It is called once at
// the end of the handler, and once after each append that was deferred: queued for writing, or
// waiting for the transaction coordinator.
//
// After the last append, the request may still have to wait for replication or a flush. In that
// case partitionWritten releases the request's memory and starts its timeout.
func (p *produceState) partitionWritten() {
	if p.unwritten.Add(-1) > 0 {
		return
	}
	// Release the request's buffer while waiting for the commit. First clone the topic names in the
	// response, which point into that buffer.
	if p.uncommitted.Load() > 1 {
		for i := range p.resp.Topics {
			p.resp.Topics[i].Topic = strings.Clone(p.resp.Topics[i].Topic)
		}
		p.forgetBuffer()
		p.request.Release()
		p.startTimeout(p.timeout)
	}
	p.done()
}

// commitWait tracks a partition of a Produce request whose batch is written, but not yet committed
// or flushed.
type commitWait struct {
	out    *kmsg.ProduceResponseTopicPartition
	cancel func() bool
}

// append writes the batch of one partition. A transactional batch is queued instead, until
// [replica.Manager.Verify] has confirmed that the partition is in the transaction.
func (p *produceState) append(t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition, out *kmsg.ProduceResponseTopicPartition) {
	*out = failedPartition(in.Partition, 0)
	part, batch, err := p.check(t, in)
	// Check the ACLs again, now that the topic's name is known. The first check skips a topic id
	// that is not in the broker's metadata. But a new topic's replica exists shortly before the
	// topic appears in the metadata. Without this second check, any client could write to the
	// replica during that time.
	if err == nil && !p.mayWriteNamed(part.Topic()) {
		out.ErrorCode = kerr.TopicAuthorizationFailed.Code
		return
	}
	if err == nil && batch == nil { // an empty message set, which Kafka accepts
		return
	}
	var refusal error
	if err == nil {
		if rules := part.Config().Validation; rules != nil {
			refusal = p.validate(rules, batch)
		}
	}
	w := producedBatch{p, part, batch, t, in, out, refusal}
	switch {
	case err != nil:
		// Before refusing this batch, write the batches that earlier requests have queued. After
		// p.fail, the producer's other batches may be refused too, to prevent a gap in its sequence
		// numbers. That must not hit the earlier ones.
		p.request.Conn.RunPostponed()
		p.fail(t, in, out, err)
	case batch.IsTransactional() && batch.HasProducerID():
		p.unwritten.Add(1)
		p.shared = true
		p.openings = append(p.openings, replica.Opening{
			Partition: part, ProducerID: batch.ProducerID(), ProducerEpoch: batch.ProducerEpoch(), Sequence: batch.BaseSequence(),
			Append: func(guard producer.Guard, err error) {
				if err != nil {
					p.fail(t, in, out, notVerified(err, p.Version))
				} else {
					w.write(guard)
				}
				p.partitionWritten()
			},
		})
	case p.postponing:
		p.postpone(w)
	default:
		w.write(0)
	}
}

// write appends the batch to its partition, unless an earlier batch of the producer was refused or
// schema validation has failed.
func (w producedBatch) write(guard producer.Guard) {
	p := w.request
	if err := p.gaps().check(p.key(w.topic, w.in), w.batch); err != nil {
		p.fail(w.topic, w.in, w.out, err)
		return
	}
	if w.refusal != nil {
		w.refuse()
		return
	}
	w.written(w.part.AppendGuarded(w.batch, p.Acks, replica.NoEpoch, log.Client, guard))
}

// written puts the result of the append into the response, and waits for the commit if acks
// requires that.
func (w producedBatch) written(info replica.Appended, err error) {
	p, part, batch, t, in, out := w.request, w.part, w.batch, w.topic, w.in, w.out
	if err != nil {
		p.fail(t, in, out, err)
		if hasLogStartOffset(out.ErrorCode) {
			out.LogStartOffset = part.StartOffset()
		}
		return
	}
	p.gaps().noteWritten(p.key(t, in), batch)
	out.BaseOffset, out.LogAppendTime, out.LogStartOffset = info.FirstOffset, info.LogAppendTimeMs, info.LogStartOffset
	switch {
	case p.Acks == replica.AcksAll && !info.Committed:
		p.awaitPartition(part.AwaitCommit, info, out, part.Traffic())
	case p.Acks == replica.AcksLeader && info.Pending:
		p.awaitPartition(part.AwaitFlush, info, out, part.Traffic())
	}
}

// awaitPartition holds back the Produce response until the appended records are committed or
// flushed. It does not block. The await argument is the partition's Await method for one of these
// two events.
func (p *produceState) awaitPartition(
	await func(int64, int32, func(error)) func() bool, info replica.Appended,
	out *kmsg.ProduceResponseTopicPartition, traffic *replica.Traffic,
) {
	// The response is sent when p.uncommitted drops to zero. Increment it before registering the
	// callback, which decrements it and may run at once. Otherwise the producer could see a success
	// before its records are as durable as acks demands.
	p.uncommitted.Add(1)
	cancel := await(info.LastOffset, info.LeaderEpoch, func(err error) {
		if err != nil {
			traffic.FailedProduces.Add(1)
			*out = failedPartition(out.Partition, p.b.errorCode("Produce", err))
		}
		p.done()
	})
	if cancel != nil {
		p.mu.Lock()
		p.waits = append(p.waits, commitWait{out, cancel})
		p.mu.Unlock()
	}
}

// check validates one partition entry of the request, and returns the local replica and the entry's
// single record batch.
func (p *produceState) check(t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition) (*replica.Partition, record.Batch, error) {
	if p.Acks < -1 || p.Acks > 1 {
		return nil, nil, kerr.InvalidRequiredAcks
	}
	part, err := p.b.partition(p.Version >= 13, t.Topic, t.TopicID, in.Partition)
	if err != nil {
		return nil, nil, err
	}
	var batch record.Batch
	if p.Version >= produceWithBatches {
		batch, err = checkProduced(p.Version, in.Records, p.TransactionID)
	} else {
		batch, err = p.convert(part, in.Records)
	}
	if err != nil {
		return nil, nil, err
	}
	if ident.IsInternal(part.Topic()) && p.request.ClientID != adminClientID {
		return nil, nil, kerr.InvalidTopicException
	}
	if len(p.openings) > 0 && batch.IsTransactional() &&
		(p.openings[0].ProducerID != batch.ProducerID() || p.openings[0].ProducerEpoch != batch.ProducerEpoch()) {
		return nil, nil, refused{kerr.InvalidProducerIDMapping, "Transactional records contained more than one producer ID"}
	}
	return part, batch, nil
}

// notVerified returns the error for a producer if the coordinator does not confirm that the
// partition is in the transaction. It replaces the error codes that a producer does not expect in a
// Produce response:
//   - coordinator errors, such as NOT_COORDINATOR
//   - TRANSACTION_ABORTABLE, if the request is older than version 11 (KIP-1050)
func notVerified(err error, version int16) error {
	if !errors.Is(err, replica.ErrNotVerified) {
		return err
	}
	k := (*kerr.Error)(nil)
	if !errors.As(err, &k) {
		k = kerr.NetworkException
	}
	switch k {
	case kerr.ConcurrentTransactions, kerr.NetworkException, kerr.CoordinatorLoadInProgress,
		kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.RequestTimedOut:
		return refused{
			kerr.NotEnoughReplicas, "Unable to verify the partition has been added to the transaction. Underlying error: " + k.Message,
		}
	case kerr.ProducerFenced:
		return kerr.InvalidProducerEpoch
	case kerr.InvalidTxnState, kerr.ClusterAuthorizationFailed:
		return refused{kerr.InvalidTxnState, "Partition was not added to the transaction"}
	case kerr.TransactionAbortable:
		if version < 11 {
			return refused{kerr.InvalidTxnState, "Partition was not added to the transaction"}
		}
	}
	return k
}

// adminClientID is the only client id that may write to internal topics, as in Kafka.
const adminClientID = "__admin_client"

// checkProduced applies Kafka's rules for the records of one partition: exactly one batch, of the
// current format. It ignores trailing bytes that are too few for another batch.
func checkProduced(version int16, records []byte, transactionalID *string) (record.Batch, error) {
	batch, rest, err := record.Next(records)
	switch {
	case len(records) == 0 || errors.Is(err, record.ErrTruncated):
		return nil, refused{
			kerr.InvalidRecord, fmt.Sprintf("Produce requests with version %d must have at least one record batch per partition", version),
		}
	case errors.Is(err, record.ErrOldMagic):
		return nil, refused{
			kerr.InvalidRecord,
			fmt.Sprintf("Produce requests with version %d are only allowed to contain record batches with magic version 2", version),
		}
	case err != nil:
		return nil, refused{kerr.CorruptMessage, err.Error()}
	case batch.Codec() == record.Zstd && version >= produceWithBatches && version < 7:
		return nil, refused{
			kerr.UnsupportedCompressionType,
			fmt.Sprintf("Produce requests with version %d are not allowed to use ZStandard compression", version),
		}
	case batch.IsTransactional() && transactionalID == nil:
		return nil, kerr.TransactionalIDAuthorizationFailed
	}
	if _, _, err := record.Next(rest); len(rest) > 0 && !errors.Is(err, record.ErrTruncated) {
		return nil, refused{
			kerr.InvalidRecord,
			fmt.Sprintf("Produce requests with version %d are only allowed to contain exactly one record batch per partition", version),
		}
	}
	return batch, nil
}

// fail sets a partition's error in the Produce response. For NOT_LEADER_OR_FOLLOWER, it adds the
// current leader if the request's version supports that.
func (p *produceState) fail(
	t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition, out *kmsg.ProduceResponseTopicPartition, refusal error,
) {
	p.noteRefusal(t, in.Partition, refusal)
	p.countRefused(t, in)
	code, message := errorOf(refusal)
	if code == kerr.UnknownServerError.Code {
		p.b.log.Error("request failed", "request", "Produce", "topic", strings.Clone(t.Topic),
			"partition", in.Partition, "error", refusal.Error())
	}
	out.ErrorCode, out.ErrorMessage = code, message
	if batch, _, err := record.Next(in.Records); err == nil {
		p.gaps().noteRefused(p.key(t, in), batch, refusal)
	}
	if bad := (*record.RecordErrors)(nil); errors.As(refusal, &bad) { // list the invalid records (KIP-467)
		for _, r := range bad.Records {
			out.ErrorRecords = append(out.ErrorRecords, kmsg.ProduceResponseTopicPartitionErrorRecord{
				RelativeOffset: r.Index, ErrorMessage: &r.Reason,
			})
		}
	}
	if p.Version >= 10 && code == kerr.NotLeaderForPartition.Code {
		l := leaders{b: p.b, listener: p.request.Conn.Listener()}
		out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = l.of(t.Topic, t.TopicID, in.Partition)
		p.addNodes(l.nodes)
	}
}

// key identifies a partition by topic id or name, whichever the request uses.
func (p *produceState) key(t *kmsg.ProduceRequestTopic, in *kmsg.ProduceRequestTopicPartition) ident.PartitionKey {
	if p.Version >= 13 {
		return ident.PartitionKey{TopicID: t.TopicID, Partition: in.Partition}
	}
	return ident.PartitionKey{Topic: t.Topic, Partition: in.Partition}
}

// hasLogStartOffset reports whether Kafka sends the log start offset with this error.
func hasLogStartOffset(code int16) bool {
	switch code {
	case kerr.UnknownTopicOrPartition.Code, kerr.NotLeaderForPartition.Code, kerr.MessageTooLarge.Code, kerr.RecordListTooLarge.Code,
		kerr.CorruptMessage.Code, kerr.KafkaStorageError.Code:
		return false
	}
	return true
}

func (p *produceState) addNodes(nodes []nodeAddress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range nodes {
		known := false
		for i := range p.resp.Brokers {
			known = known || p.resp.Brokers[i].NodeID == n.id
		}
		if !known {
			k := kmsg.NewProduceResponseBroker()
			k.NodeID, k.Host, k.Port, k.Rack = n.id, n.host, n.port, n.rack
			p.resp.Brokers = append(p.resp.Brokers, k)
		}
	}
}

func failedPartition(partition int32, code int16) kmsg.ProduceResponseTopicPartition {
	out := kmsg.NewProduceResponseTopicPartition()
	out.Partition, out.ErrorCode = partition, code
	out.BaseOffset, out.LogAppendTime, out.LogStartOffset = -1, -1, -1
	return out
}

// startTimeout starts the timer for the request's timeout. When the timer fires or the client
// disconnects, partitions that are not committed get REQUEST_TIMED_OUT. Their records stay in the
// log.
func (p *produceState) startTimeout(timeout time.Duration) {
	p.request.OnClose(p.onExpiry)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isTimed = true
	if p.timer == nil {
		p.timer = time.AfterFunc(timeout, p.onExpiry)
	} else {
		p.timer.Reset(timeout)
	}
}

// expire sets REQUEST_TIMED_OUT for the partitions whose records are not committed yet. It reads
// p.waits without the lock, because the timeout starts only after the last partition was written.
func (p *produceState) expire() {
	for _, w := range p.waits {
		// The commit, the timer and a disconnect race for each partition. cancel returns true at
		// most once, and only if the commit callback will not run, so exactly one of them sets the
		// result and calls done.
		if w.cancel() {
			*w.out = failedPartition(w.out.Partition, kerr.RequestTimedOut.Code)
			p.done()
		}
	}
}

// done is called for each partition whose wait for a commit has ended, and once more when all
// batches are written. The last call answers the request.
func (p *produceState) done() {
	if p.uncommitted.Add(-1) > 0 {
		return
	}
	p.mu.Lock()
	if p.isTimed && !p.timer.Stop() {
		p.shared = true // expire may still be running
	}
	p.mu.Unlock()
	if p.Version < produceWithBatches {
		p.replaceStorageErrors()
	}
	if p.Acks != replica.AcksNone {
		p.request.ReplyProduce(&p.resp)
	} else {
		p.drop()
	}
	p.reuse()
}

// drop ends a request with acks=0, which gets no response. If the write to any partition has
// failed, it closes the connection, so that the client refreshes its metadata and finds the new
// leader.
func (p *produceState) drop() {
	for _, t := range p.resp.Topics {
		for _, part := range t.Partitions {
			if part.ErrorCode != 0 {
				p.request.CountProduceErrors(&p.resp)
				p.request.DropConn(fmt.Sprintf("error %s on partition %d of a Produce request with acks=0",
					kerr.ErrorForCode(part.ErrorCode), part.Partition))
				return
			}
		}
	}
	p.request.Drop()
}
