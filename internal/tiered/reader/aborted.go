package reader

import (
	"slices"
	"sort"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// laterAborts remembers how far a search for abort markers has come. If a transaction is still open
// at the end of remote segment S, its marker is in a later segment. Each read of S resumes the
// search where the previous read stopped, so that each later segment is searched only once.
type laterAborts struct {
	// txns lists the aborted transactions that begin before the end of the segment. The slice is
	// never modified in place.
	txns   []logfile.AbortedTxn
	from   int64 // end offset of the segment
	upTo   int64 // the markers in [from, upTo) have been searched
	epoch  int32 // leader epoch at upTo-1, to detect that the log's history has changed
	stable int64 // all transactions that begin below this offset end below upTo
}

// abortedIn returns the aborted transactions that have records in [rd.Offset, end). The caller sets
// undecided if a transaction is still open at the end of that range. Later segments, remote and
// local, must then be searched too, because a transaction is indexed in the segment that contains
// its abort marker.
//
// If such a segment cannot be read, abortedIn fails. Otherwise consumers could see aborted records.
func (r *Reader) abortedIn(rd *read, c *contents, end int64, undecided bool) ([]logfile.AbortedTxn, log.Pending, error) {
	txns, done := log.AppendAborted(nil, markersBetween(c.aborted, rd.Offset, rd.validEnd), rd.Offset, end)
	if done || !undecided {
		return txns, nil, nil
	}

	r.mu.Lock()
	later := rd.segment.later
	r.mu.Unlock()
	if later.from != rd.validEnd || later.epoch != rd.lineage.EpochAt(later.upTo-1) {
		later = laterAborts{from: rd.validEnd, upTo: rd.validEnd}
	}
	var local []logfile.AbortedTxn
	for {
		pending, err := r.searchLater(rd, &later, end)
		if pending != nil || err != nil {
			return nil, pending, err
		}
		if later.stable >= end {
			local = nil
			break
		}
		local, err = rd.log.LocalAborted(rd.Offset, end)
		if err != nil {
			return nil, nil, err
		}
		// The search is complete if the local log still covers everything from later.upTo on.
		// Otherwise local retention has just deleted segments that neither the remote nor the local
		// search saw, so search again.
		if rd.log.LocalStartOffset() <= later.upTo {
			break
		}
	}
	for _, t := range later.txns {
		if t.FirstOffset < end {
			txns = append(txns, t)
		}
	}
	for _, t := range local {
		if t.LastOffset >= later.upTo {
			txns = append(txns, t)
		}
	}
	return txns, nil, nil
}

// searchLater looks for abort markers in the remote segments after the one being read. It stops
// once it knows the outcome of every transaction that begins below the given end offset, or when it
// reaches the start of the local log.
func (r *Reader) searchLater(rd *read, later *laterAborts, end int64) (log.Pending, error) {
	// Read the local log start offset before the list of remote segments. A segment is listed as
	// remote before it is deleted locally, so the list then covers all offsets below localStart.
	localStart := rd.log.LocalStartOffset()
	if later.stable >= end || later.upTo >= localStart {
		return nil, nil
	}
	view, err := r.o.Catalog.View(rd.partition)
	if err != nil {
		return nil, err
	}
	lineage := catalog.LineageOf(rd.log)
	defer func() {
		later.epoch = lineage.EpochAt(later.upTo - 1)
		r.mu.Lock()
		defer r.mu.Unlock()
		rd.segment.later = *later
		r.segments.recount(rd.segment)
	}()

	hasNoAborts := func(run tiered.Segment) bool { return run.TxnIndexEmpty && run.Last < localStart }
	for s := range view.Skim(lineage, later.upTo, hasNoAborts) {
		validEnd := lineage.ValidEnd(s)
		if s.First > later.upTo {
			break
		}
		if validEnd <= later.upTo {
			continue
		}
		if !s.TxnIndexEmpty {
			var c *contents
			others := copiesOf(view, lineage, later.upTo, validEnd)
			pending, err := r.useAnyCopy(s, later.upTo, others, func(s tiered.Segment) (pending log.Pending, err error) {
				r.mu.Lock()
				defer r.mu.Unlock()
				c, pending, err = r.contentsOf(s, rd.segment, time.Now())
				return pending, err
			})
			if c == nil {
				return pending, err
			}
			later.add(markersBetween(c.aborted, later.upTo, validEnd))
		}
		later.upTo = validEnd
		if later.stable >= end || later.upTo >= localStart {
			return nil, nil
		}
	}
	return nil, gapAt(rd.log, view, lineage, later.upTo)
}

func (l *laterAborts) add(index []logfile.AbortedTxn) {
	l.txns = slices.Clip(l.txns)
	for _, t := range index {
		if t.FirstOffset < l.from {
			l.txns = append(l.txns, t)
		}
		l.stable = max(l.stable, t.LastStableOffset)
	}
}

// markersBetween returns the entries of a transaction index whose markers are in [from, end). The
// lower bound is needed because a remote segment may overlap the previous one. The upper bound is
// needed because the segment may end with records that are no longer part of the log, as after an
// unclean election.
func markersBetween(index []logfile.AbortedTxn, from, end int64) []logfile.AbortedTxn {
	index = index[:sort.Search(len(index), func(i int) bool { return index[i].LastOffset >= end })]
	return index[sort.Search(len(index), func(i int) bool { return index[i].LastOffset >= from }):]
}
