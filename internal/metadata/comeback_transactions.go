package metadata

import "slices"

// A deleted topic stays restorable in the trash, but its logs accept no transaction markers. So if
// a transaction was open in one of these logs, its result (commit or abort) is stored in the
// metadata instead. The code calls a stored result an "end". The protocol does not depend on
// clocks:
//
//  1. When a log has stopped accepting records, its broker reports the log's open transactions.
//  2. Before a coordinator completes a transaction that includes the partition, it stores the
//     result. It may skip this if all brokers have reported that the producer has nothing open. A
//     producer runs one transaction at a time, so its first stored result is the one needed.
//  3. After a restore, the first leader writes the stored results as markers, before any record.
//
// A transaction that is still running at the restore gets its marker from the coordinator as usual.
// But the coordinator knows only the old topic name. So a partition that is restored under another
// name gets no leader until all results are stored.
//
// A leader that has not yet seen the deletion may append the producer's next transaction. With no
// marker between them, the two transactions look like one. From transaction version 2 on, their
// producer epochs tell them apart. For older producers, the coordinator marks the stored result as
// uncertain before the next transaction begins.
//
// If a result is unknown, the first leader asks the coordinator. Unless the coordinator knows the
// transaction as running or committed, the leader aborts it. That abort may hide committed records,
// so the partition gets no leader until the operator accepts the risk.

// EpochInDoubt is a placeholder for the producer epoch in a list of a deleted partition's open
// transactions. It marks a transaction that has no marker in the log, but may have ended before the
// topic was deleted. The outcome of such a transaction is always unknown, because a commit or abort
// stored in the metadata could belong to the producer's next transaction.
const EpochInDoubt = -1

// maxEarlyEnds limits how many commits and aborts the metadata stores for a newly deleted
// partition. At first any producer's result may be needed. The limit applies until all of the
// partition's brokers have reported which transactions are open in their logs.
const maxEarlyEnds = 1000

// TxnResult is the known outcome of a transaction that was open when its topic was deleted.
type TxnResult int8

// The results of a transaction.
const (
	TxnRunning TxnResult = iota
	TxnCommitted
	TxnAborted
	TxnUnknown
)

// Result returns the outcome of a transaction that was open in the log when the topic was deleted.
func (c *PartitionComeback) Result(open OpenTxn) TxnResult {
	end, stored := c.TxnEnd(open.ProducerID)
	// The stored commit or abort may belong to another transaction of the same producer, so compare
	// the producer epochs. From transaction version 2 on, every commit or abort raises the epoch by
	// one (KIP-890). In earlier versions, only an abort by the coordinator does.
	raised := end.ProducerEpoch-1 == open.ProducerEpoch && (end.TransactionVersion >= 2 || !end.Commit)
	kept := end.ProducerEpoch == open.ProducerEpoch && end.TransactionVersion < 2
	switch {
	case open.ProducerEpoch == EpochInDoubt:
		return TxnUnknown
	case !stored && !c.EndsLost:
		return TxnRunning
	case !stored, end.InDoubt, !raised && !kept:
		return TxnUnknown
	case end.Commit:
		return TxnCommitted
	}
	return TxnAborted
}

// TxnEnd returns the producer's first commit or abort after the topic was deleted, if the metadata
// has recorded one.
func (c *PartitionComeback) TxnEnd(producerID int64) (end TxnEnd, stored bool) {
	i := slices.IndexFunc(c.TxnEnds, func(e TxnEnd) bool { return e.ProducerID == producerID })
	if i < 0 {
		return end, false
	}
	return c.TxnEnds[i], true
}

// OpenOn returns the open transactions that a broker has reported for its replica. listed is false
// if there is no report from that broker.
func (c *PartitionComeback) OpenOn(broker int32) (open []OpenTxn, listed bool) {
	i := slices.IndexFunc(c.TxnLists, func(l TxnList) bool { return l.BrokerID == broker })
	if i < 0 {
		return nil, false
	}
	return c.TxnLists[i].Open, true
}

// HasResult reports whether [PartitionComeback.Result] returns the given result for any transaction
// that is open in the broker's replica.
func (c *PartitionComeback) HasResult(broker int32, result TxnResult) bool {
	open, _ := c.OpenOn(broker)
	return slices.ContainsFunc(open, func(t OpenTxn) bool { return c.Result(t) == result })
}

// Lists reports whether any broker has reported an open transaction of the producer.
func (c *PartitionComeback) Lists(producerID int64) bool {
	return slices.ContainsFunc(c.TxnLists, func(l TxnList) bool {
		return slices.ContainsFunc(l.Open, func(t OpenTxn) bool { return t.ProducerID == producerID })
	})
}

// NeedsEnd reports whether the producer's next commit or abort must be stored in the metadata of
// this deleted partition. The partition's log cannot store the outcome, because it accepts no
// transaction markers. If the partition is restored, its leader reads the outcome from the
// metadata.
func (c *PartitionComeback) NeedsEnd(producerID int64) bool {
	_, stored := c.TxnEnd(producerID)
	return !stored && !c.EndsLost && (len(c.Unlisted) > 0 || c.Lists(producerID))
}

// AwaitsTransactions reports whether a broker cannot yet lead a partition that is restored from the
// trash, because of a transaction that is open in its log. There are two such cases:
//   - The transaction is still running, and the topic is restored under another name.
//   - Its outcome is unknown, and the operator has not accepted a possible loss.
//
// The topic argument is the current name of the topic.
func (c *PartitionComeback) AwaitsTransactions(topic string, broker int32) bool {
	return topic != c.WrittenAs && c.HasResult(broker, TxnRunning) || !c.LossAccepted && c.HasResult(broker, TxnUnknown)
}

// The following methods modify c. Metadata images are immutable, so the caller must copy c out of
// its image first. A shallow copy is enough, because the methods replace slices instead of
// modifying them.

func (c *PartitionComeback) addList(list TxnList) {
	for _, open := range list.Open {
		_, stored := c.TxnEnd(open.ProducerID)
		// A broker reports this transaction as open in its log. If the metadata has not been
		// storing this producer's commits and aborts, the transaction might already have ended
		// unnoticed. In that case, mark its outcome as uncertain.
		if !stored && !c.NeedsEnd(open.ProducerID) {
			c.TxnEnds = append(slices.Clip(c.TxnEnds), TxnEnd{ProducerID: open.ProducerID, InDoubt: true})
		}
	}
	others := slices.DeleteFunc(slices.Clone(c.TxnLists), func(l TxnList) bool { return l.BrokerID == list.BrokerID })
	c.TxnLists = append(others, list)
	c.Unlisted = slices.DeleteFunc(slices.Clone(c.Unlisted), func(id int32) bool { return id == list.BrokerID })
	if len(c.Unlisted) == 0 {
		c.TxnEnds = slices.DeleteFunc(slices.Clone(c.TxnEnds), func(e TxnEnd) bool { return !c.Lists(e.ProducerID) })
	}
}

func (c *PartitionComeback) addEnd(end TxnEnd) {
	switch {
	case end.InDoubt && len(c.Unlisted) > 0:
		c.doubt(func(e TxnEnd) bool { return e.ProducerID == end.ProducerID })
	case end.InDoubt, !c.NeedsEnd(end.ProducerID):
	case len(c.TxnEnds) >= maxEarlyEnds && !c.Lists(end.ProducerID):
		c.LoseEnds()
	default:
		c.TxnEnds = append(slices.Clip(c.TxnEnds), end)
	}
}

// LoseEnds records that the metadata no longer stores every commit and abort for this deleted
// partition. From then on, a transaction without a stored result counts as unknown instead of as
// still running.
func (c *PartitionComeback) LoseEnds() {
	c.EndsLost = true
	if len(c.Unlisted) > 0 {
		c.DoubtEnds()
	}
}

// DoubtEnds marks the commits and aborts stored for this deleted partition as unreliable. This
// means that they may belong to a different transaction than the one that is open in the log.
// Commits of transaction version 2 stay reliable, because the producer epoch identifies their
// transaction.
func (c *PartitionComeback) DoubtEnds() {
	c.EndsLost = true
	c.doubt(func(e TxnEnd) bool { return e.TransactionVersion < 2 || !e.Commit })
}

func (c *PartitionComeback) doubt(applies func(TxnEnd) bool) {
	c.TxnEnds = slices.Clone(c.TxnEnds)
	for i, end := range c.TxnEnds {
		c.TxnEnds[i].InDoubt = end.InDoubt || applies(end)
	}
}
