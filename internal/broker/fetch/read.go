package fetch

import (
	"errors"

	"gregor/internal/broker/response"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// readResult is the result of reading all partitions of a request.
type readResult struct {
	answers []wire.FetchPartition // one for each of Call.parts; the caller sends or closes their records
	ready   bool                  // the response must be sent at once
	size    int                   // the total bytes of records in answers
	unknown int                   // partitions that do not exist for the client
	pending []log.Pending         // downloads of remote records that are in progress
	failed  int                   // partitions for which the remote tier has failed

	movedBack []ident.PartitionKey // partitions in which a follower has reported a lower position than before
}

func (r *readResult) awaitsTier() bool { return len(r.pending) > 0 || r.failed > 0 }

// read reads records from all of c.parts, within the size limits of the request.
func (c *Call) read() readResult {
	found := readResult{answers: c.newAnswers()}
	first := c.firstPart()
	for n := range c.parts {
		i := first + n
		if i >= len(c.parts) {
			i -= len(c.parts)
		}
		p := &c.parts[i]
		answer := &found.answers[i]
		*answer = emptyAnswer(p.key.Partition)
		switch {
		case p.err == nil:
			c.readPart(p, answer, &found)
		case p.awaitsTier:
			c.fail(p, answer, p.err)
			found.failed++
		case c.follower == nil && p.unknown():
			c.fail(p, answer, p.err)
			answer.Aborted = []wire.AbortedTransaction{}
			found.unknown++
		default:
			c.fail(p, answer, p.err)
			found.ready = true
		}
	}
	if found.movedBack != nil {
		c.reportAgainElsewhere(found.movedBack)
	}
	enough := int64(found.size) >= c.minBytes
	// The only records are still being downloaded from the remote store. Wait for them even if
	// fetch.min.bytes is 0.
	if found.size == 0 && len(found.pending) > 0 {
		enough = false
	}
	nothingToWaitFor := found.unknown == len(c.parts) && c.skipped == 0
	found.ready = found.ready || enough || nothingToWaitFor
	return found
}

// readPart reads one partition into *answer, and updates the request's totals in *found.
func (c *Call) readPart(p *part, answer *wire.FetchPartition, found *readResult) {
	options := p.options
	options.MaxBytes = min(options.MaxBytes, max(c.maxBytes-found.size, 0))
	options.AtLeastOne = found.size == 0 // the first batch may exceed the size limits (KIP-74)
	var result replica.ReadResult
	var err error
	if c.old == nil {
		result, err = p.replica.Read(options)
	} else {
		result, err = c.old.read(p, options, found)
	}
	p.awaitsTier = result.Pending != nil
	p.next = result.Next
	if result.MovedBack {
		found.movedBack = append(found.movedBack, p.key)
	}
	switch {
	case err == nil:
		c.fill(answer, &result, found.size == 0)
		found.size += result.Slice.Len()
		if result.Pending != nil {
			found.pending = append(found.pending, result.Pending)
		}
		remoteRecords := result.Remote && result.Slice.Len() > 0
		if result.Diverging != nil || result.Preferred != nil || remoteRecords || result.Slice.InOldSegment() {
			found.ready = true
		}
	case errors.Is(err, replica.ErrTierUnavailable):
		p.refuse(err) // do not retry within this request, so that the client sees the failure
		c.fail(p, answer, err)
		found.failed++
	case errors.Is(err, replica.ErrMovedToTier):
		c.fail(p, answer, err)
		answer.HighWatermark = result.HighWatermark
		answer.LogStartOffset = result.LogStartOffset // an Apache Kafka follower adopts this as its log start offset
		found.ready = true
	default:
		c.superseded = c.superseded || errors.Is(err, replica.ErrOldConnection)
		c.fail(p, answer, err)
		found.ready = true
	}
}

// fill copies the result of a read into answer. first is true if no earlier partition of the
// response has records.
func (c *Call) fill(answer *wire.FetchPartition, result *replica.ReadResult, first bool) {
	answer.HighWatermark = result.HighWatermark
	answer.LastStableOffset = result.LastStableOffset
	answer.LogStartOffset = result.LogStartOffset
	if d := result.Diverging; d != nil {
		answer.Diverging = &wire.EpochEnd{Epoch: d.Epoch, EndOffset: d.EndOffset}
		return
	}
	if result.Preferred != nil {
		answer.PreferredReadReplica = *result.Preferred
		return
	}
	if c.committed {
		answer.Aborted = abortedTransactions(result.Aborted)
	}
	switch {
	case result.Slice.Len() == 0:
	case first:
		c.memory.slice = result.Slice
		answer.Records = &c.memory.slice
	default:
		answer.Records = new(result.Slice)
	}
}

// fail sets the error code of a partition's answer to the Kafka error for err.
func (c *Call) fail(p *part, answer *wire.FetchPartition, err error) {
	kafkaError, _ := response.KafkaError(err)
	switch {
	case kafkaError == kerr.UnknownServerError:
		c.service.Logger.Error("request failed", "request", "Fetch",
			"topic", p.key.Topic, "partition", p.key.Partition, "error", err.Error())
	case kafkaError == kerr.KafkaStorageError && c.version < versionStorageError:
		// Older clients do not know this error, and would not look for another leader.
		kafkaError = kerr.NotLeaderForPartition
	}
	answer.ErrorCode = kafkaError.Code
}

func abortedTransactions(txns []logfile.AbortedTxn) []wire.AbortedTransaction {
	out := make([]wire.AbortedTransaction, len(txns))
	for i, t := range txns {
		out[i] = wire.AbortedTransaction{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset}
	}
	return out
}

func emptyAnswer(partition int32) wire.FetchPartition {
	return wire.FetchPartition{Partition: partition, HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, PreferredReadReplica: -1}
}

func sizeOfRecords(answers []wire.FetchPartition) (size int) {
	for i := range answers {
		if answers[i].Records != nil {
			size += answers[i].Records.Len()
		}
	}
	return size
}

// discard drops the records of a read that will be repeated.
func (c *Call) discard(answers []wire.FetchPartition) {
	for i := range answers {
		if c.follower != nil && answers[i].Records != nil {
			c.parts[i].replica.RefundRead(answers[i].Records.Len())
		}
	}
	closeRecords(answers)
}

func closeRecords(answers []wire.FetchPartition) {
	for i := range answers {
		if answers[i].Records != nil {
			answers[i].Records.Close()
			answers[i].Records = nil
		}
	}
}
