package metadata

import "slices"

// A log in the trash takes no markers, so the metadata keeps the results of the transactions that are open in it. No clock is involved:
//
//  1. Each broker lists the open transactions of its log when that takes no more records.
//  2. A coordinator completes a transaction that names the partition only when its end is stored, or all lists lack its producer. A
//     producer has one transaction at a time, so its first stored end is that of the open one.
//  3. The first leader writes the markers before any record. A transaction that still runs gets its marker as usual. That needs the old
//     name, so under a new name the partition gets no leader until all results are stored.
//
// A leader that has missed the deletion may add the producer's next transaction to the open one. From transactions version 2 on, the epoch
// in its list shows that. For older producers the coordinator puts the end in doubt before the next transaction begins.
//
// If a result is unknown, the first leader asks the coordinator, and aborts the transaction unless it runs or was committed. The abort may hide
// committed records, so the partition gets no leader until the operator accepts it.

// EpochInDoubt is the producer epoch of a listed transaction that may have ended before the deletion. No stored end counts for it.
const EpochInDoubt = -1

// maxEarlyEnds is how many ends a partition stores while lists are missing.
const maxEarlyEnds = 1000

// TxnResult is what the metadata knows about a transaction that was open at a deletion.
type TxnResult int8

// The results of a transaction.
const (
	TxnRunning TxnResult = iota
	TxnCommitted
	TxnAborted
	TxnUnknown
)

// Result returns the result of a transaction that is open in a log.
func (c *PartitionComeback) Result(open OpenTxn) TxnResult {
	end, stored := c.TxnEnd(open.ProducerID)
	// An end raises the epoch from version 2 on (KIP-890). Before that, only an abort by the coordinator does.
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

// TxnEnd returns the first end of a producer's transaction since the deletion.
func (c *PartitionComeback) TxnEnd(producerID int64) (end TxnEnd, stored bool) {
	i := slices.IndexFunc(c.TxnEnds, func(e TxnEnd) bool { return e.ProducerID == producerID })
	if i < 0 {
		return end, false
	}
	return c.TxnEnds[i], true
}

// OpenOn returns the transactions that are open in the log of a broker.
func (c *PartitionComeback) OpenOn(broker int32) (open []OpenTxn, listed bool) {
	i := slices.IndexFunc(c.TxnLists, func(l TxnList) bool { return l.BrokerID == broker })
	if i < 0 {
		return nil, false
	}
	return c.TxnLists[i].Open, true
}

// HasResult reports whether the log of a broker has an open transaction with this result.
func (c *PartitionComeback) HasResult(broker int32, result TxnResult) bool {
	open, _ := c.OpenOn(broker)
	return slices.ContainsFunc(open, func(t OpenTxn) bool { return c.Result(t) == result })
}

// Lists reports whether any list has a producer.
func (c *PartitionComeback) Lists(producerID int64) bool {
	return slices.ContainsFunc(c.TxnLists, func(l TxnList) bool {
		return slices.ContainsFunc(l.Open, func(t OpenTxn) bool { return t.ProducerID == producerID })
	})
}

// NeedsEnd reports whether the next end of a producer's transaction must be stored.
func (c *PartitionComeback) NeedsEnd(producerID int64) bool {
	_, stored := c.TxnEnd(producerID)
	return !stored && !c.EndsLost && (len(c.Unlisted) > 0 || c.Lists(producerID))
}

// AwaitsTransactions reports whether they keep a broker from being the first leader. topic is the present name.
func (c *PartitionComeback) AwaitsTransactions(topic string, broker int32) bool {
	return topic != c.WrittenAs && c.HasResult(broker, TxnRunning) || !c.LossAccepted && c.HasResult(broker, TxnUnknown)
}

// The following methods change c, so no image may have it yet. They leave its slices as they are.

func (c *PartitionComeback) addList(list TxnList) {
	for _, open := range list.Open {
		_, stored := c.TxnEnd(open.ProducerID)
		if !stored && !c.NeedsEnd(open.ProducerID) { // the coordinators have not counted on this list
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

// LoseEnds is called when the coordinators no longer tell of each transaction.
func (c *PartitionComeback) LoseEnds() {
	c.EndsLost = true
	if len(c.Unlisted) > 0 {
		c.DoubtEnds()
	}
}

// DoubtEnds is for a log that may end in other transactions than those of TxnEnds. Only a commit of version 2 is sure to have an epoch
// that no other transaction has.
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
