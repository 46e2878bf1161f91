package metadata

import "slices"

// A log in the trash accepts no transaction markers. So the metadata stores the result (the "end")
// of each transaction that was open in the log. The protocol does not depend on clocks:
//
//  1. When a log has stopped accepting records, its broker reports the list of open transactions.
//  2. A coordinator completes a transaction that includes the partition only after its end is
//     stored, or after all lists have shown that its producer has nothing open. A producer runs one
//     transaction at a time, so its first stored end belongs to the open transaction.
//  3. The first leader after the restore writes the stored ends as markers, before any record. A
//     transaction that is still running gets its marker from the coordinator as usual. The
//     coordinator uses the old topic name, so a renamed partition gets no leader until all ends are
//     stored.
//
// A leader that has not yet seen the deletion may append the producer's next transaction, which
// then looks like part of the open transaction. From transaction version 2 on, the producer epoch
// in the broker's list reveals this. For older producers, the coordinator marks the stored end as
// in doubt before the next transaction begins.
//
// If a result is unknown, the first leader asks the coordinator, and aborts the transaction unless
// it is running or was committed. That abort may hide committed records, so the partition gets no
// leader until the operator accepts the risk.

// EpochInDoubt replaces the producer epoch of a transaction that is open in the log, but may have
// ended before the topic was deleted. Its result is always unknown, because a commit or abort that
// the metadata stores could belong to a later transaction.
const EpochInDoubt = -1

// maxEarlyEnds limits the transaction results that the metadata stores for a deleted partition, as
// long as some brokers have not reported which transactions are open in their logs.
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
	// The stored result belongs to this transaction only if the epochs fit. From transaction
	// version 2 on, every commit or abort raises the producer epoch (KIP-890). Before that, only an
	// abort by the coordinator does.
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

// TxnEnd returns the stored result of the producer's first transaction that ended after the
// deletion.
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

// HasResult reports whether any transaction that is still open in the broker's replica has the
// given outcome according to the metadata.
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

// NeedsEnd reports whether the producer's next commit or abort must be stored in the metadata.
func (c *PartitionComeback) NeedsEnd(producerID int64) bool {
	_, stored := c.TxnEnd(producerID)
	return !stored && !c.EndsLost && (len(c.Unlisted) > 0 || c.Lists(producerID))
}

// AwaitsTransactions reports whether running or unresolved transactions in a broker's log prevent
// it from becoming the first leader after the restore. topic is the current name of the topic.
func (c *PartitionComeback) AwaitsTransactions(topic string, broker int32) bool {
	return topic != c.WrittenAs && c.HasResult(broker, TxnRunning) || !c.LossAccepted && c.HasResult(broker, TxnUnknown)
}

// The following methods modify c, so c must be a copy that no finished image contains. They replace
// its slices instead of modifying them, so a shallow copy is enough.

func (c *PartitionComeback) addList(list TxnList) {
	for _, open := range list.Open {
		_, stored := c.TxnEnd(open.ProducerID)
		// Coordinators were free to complete this producer's transactions without storing the
		// result, so the transaction may have ended unnoticed.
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

// LoseEnds records that, from now on, transactions may end without their result being stored.
func (c *PartitionComeback) LoseEnds() {
	c.EndsLost = true
	if len(c.Unlisted) > 0 {
		c.DoubtEnds()
	}
}

// DoubtEnds marks the stored transaction results as unreliable, because they may belong to other
// transactions than those that are open in the log. Commits of transaction version 2 stay valid,
// because their producer epoch identifies a single transaction.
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
