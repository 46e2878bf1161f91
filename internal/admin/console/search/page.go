package search

import (
	"slices"

	"gregor/internal/admin/console/view"
	"gregor/internal/admin/records/scan"
)

// PageRecords is the number of matches on one page.
const PageRecords = 25

// Match is a record that was found.
type Match struct {
	Row       view.Row
	partition int32
	offset    int64
	undecided bool
}

// page is the state of a search, without its requests and goroutines.
//
// A search reads in passes. The first pass covers all that the query selects. Only a backward
// search has later passes. They cover the records that have arrived since, and put their matches on
// top.
type page struct {
	backward bool
	matches  []Match
	hasMore  bool            // hasMore is set if a next page may have matches.
	bounds   map[int32]int64 // bounds has the offsets of the Cursor for the next page.
	ends     map[int32]int64 // ends has the offsets up to which passes were begun.

	inPass bool
	unread []scan.Range // unread is what the current pass must read when it continues.
	found  int          // found counts the matches of the current pass.
	total  int64        // total counts the offsets of the current pass.
}

func newPage(q *Query) page {
	p := page{backward: q.Backward, bounds: map[int32]int64{}, ends: map[int32]int64{}}
	for partition, offset := range q.After.Offsets {
		p.bounds[int32(partition)] = offset
	}
	return p
}

// beginPass begins a pass over the parts of the ranges that no earlier pass has covered.
func (p *page) beginPass(ranges []scan.Range) {
	p.inPass = true
	p.unread = nil
	p.found = 0
	p.total = 0
	for _, r := range ranges {
		// A new partition gets the bound that is right if the pass reads all of it.
		switch end, isKnown := p.ends[r.Partition]; {
		case isKnown:
			r.From = min(r.To, max(r.From, end))
		case p.backward:
			p.bounds[r.Partition] = r.From
		default:
			p.bounds[r.Partition] = r.To
		}
		p.ends[r.Partition] = r.To
		p.unread = append(p.unread, r)
		p.total += r.Len()
	}
}

// add adds a match, and reports whether the pass has filled the page. A match of an earlier pass
// that no longer fits moves to the next page.
func (p *page) add(m Match) (isFull bool) {
	p.matches = slices.Insert(p.matches, p.found, m)
	p.found++
	if len(p.matches) > PageRecords {
		oldest := p.matches[PageRecords]
		p.matches = p.matches[:PageRecords]
		p.bounds[oldest.partition] = oldest.offset + 1
		p.hasMore = true
	}
	return p.found == PageRecords
}

// endPass leaves what is unread to the next page.
func (p *page) endPass() {
	for _, r := range p.unread {
		p.bounds[r.Partition] = r.From
		if p.backward {
			p.bounds[r.Partition] = r.To
		}
		p.hasMore = p.hasMore || p.found == PageRecords
	}
	p.inPass = false
}

// undecided returns the places of the matches whose transactions were open.
func (p *page) undecided() (places []scan.Range) {
	for _, m := range p.matches {
		if m.undecided {
			places = append(places, scan.Range{Partition: m.partition, From: m.offset, To: m.offset + 1})
		}
	}
	return places
}

// replace replaces the match that has the same place as m.
func (p *page) replace(m Match) {
	for i, old := range p.matches {
		if old.partition == m.partition && old.offset == m.offset {
			p.matches[i] = m
		}
	}
}

// nextOffsets returns the offsets of the Cursor for the next page.
func (p *page) nextOffsets() (offsets []int64) {
	for partition, offset := range p.bounds {
		for len(offsets) <= int(partition) {
			offsets = append(offsets, -1)
		}
		offsets[partition] = offset
	}
	return offsets
}
