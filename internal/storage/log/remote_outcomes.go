package log

import "slices"

// committedAfter returns the producers whose transactions are open in the snapshot at end, and have been committed since. Below the
// last stable offset every transaction has its marker, so one that is not aborted is committed. In doubt it returns none: the copy
// must not wait for a later segment that is damaged.
func (l *Log) committedAfter(end int64, snapshot []byte) []int64 {
	producers, err := ParseProducers(l.o.Dir, snapshot)
	open := slices.DeleteFunc(producers, func(p ProducerState) bool { return p.CurrentTxnStartOffset < 0 })
	seen := l.revision()
	if err != nil || len(open) == 0 || l.LastStableOffset() < end {
		return nil
	}
	aborted, err := l.LocalAborted(end-1, end)
	if err != nil || l.rewrittenSince(seen) || l.LocalStartOffset() >= end {
		return nil
	}
	isAborted := map[int64]bool{}
	for _, txn := range aborted {
		isAborted[txn.ProducerID] = true
	}
	var committed []int64
	for _, p := range open {
		if !isAborted[p.ProducerID] {
			committed = append(committed, p.ProducerID)
		}
	}
	return committed
}
