package fetch

import (
	"gregor/internal/broker/protocol"
	"gregor/internal/log"
	"gregor/internal/replica"
	"gregor/internal/wire"

	"github.com/twmb/franz-go/pkg/kerr"
)

// read reads all partitions within the limits, and returns an answer for each of c.parts. ready reports that the response must be sent
// at once. The caller sends or closes the records.
func (c *Call) read() (answers []wire.FetchPartition, ready bool) {
	if len(c.parts) == 1 {
		answers = c.memory.answer[:]
	} else {
		answers = make([]wire.FetchPartition, len(c.parts))
	}
	size := 0
	unknown := 0
	for i := range c.parts {
		p := &c.parts[i]
		answer := &answers[i]
		*answer = emptyAnswer(p.key.partition)
		switch {
		case p.err == nil:
			urgent := c.readPart(p, answer, size)
			ready = ready || urgent
			size += sizeOfRecords(answers[i : i+1])
		case c.follower == nil && p.unknown():
			c.fail(p, answer, p.err)
			answer.Aborted = []wire.AbortedTransaction{}
			unknown++
		default:
			c.fail(p, answer, p.err)
			ready = true
		}
	}
	nothingToWaitFor := unknown == len(c.parts) && !c.inFollowerSession()
	return answers, ready || int64(size) >= c.minBytes || nothingToWaitFor
}

// readPart reads one partition for a response that has size bytes of records so far. urgent reports that the answer must not wait for
// records: it is an error, or tells the sender to truncate or to fetch elsewhere.
func (c *Call) readPart(p *part, answer *wire.FetchPartition, size int) (urgent bool) {
	options := p.options
	options.MaxBytes = min(options.MaxBytes, max(c.maxBytes-size, 0))
	options.AtLeastOne = size == 0 // KIP-74
	result, err := p.replica.Read(options)
	if err != nil {
		c.fail(p, answer, err)
		return true
	}
	c.fill(p, answer, &result)
	return result.Diverging != nil || result.Preferred != nil
}

// fill copies the result of a read into the answer.
func (c *Call) fill(p *part, answer *wire.FetchPartition, result *replica.ReadResult) {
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
	if result.Slice.Len() > 0 {
		p.slice = result.Slice
		answer.Records = &p.slice
	}
}

// fail puts the code of an error into the answer.
func (c *Call) fail(p *part, answer *wire.FetchPartition, err error) {
	kafkaError, _ := protocol.KafkaError(err)
	switch {
	case kafkaError == kerr.UnknownServerError:
		c.service.Logger.Error("request failed", "request", "Fetch", "topic", p.key.topic, "partition", p.key.partition, "error", err.Error())
	case kafkaError == kerr.KafkaStorageError && c.version < versionStorageError:
		// Older clients do not know this error, and would not look for another leader.
		kafkaError = kerr.NotLeaderForPartition
	}
	answer.ErrorCode = kafkaError.Code
}

func abortedTransactions(txns []log.AbortedTxn) []wire.AbortedTransaction {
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

func closeRecords(answers []wire.FetchPartition) {
	for i := range answers {
		if answers[i].Records != nil {
			answers[i].Records.Close()
			answers[i].Records = nil
		}
	}
}
