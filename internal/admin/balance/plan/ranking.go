package plan

import (
	"cmp"
	"slices"
)

// measure selects the quantity of a broker or disk to even out, such as its replica count or bytes.
type measure func(*bin) gauge

func countOf(b *bin) gauge { return b.count }
func bytesOf(b *bin) gauge { return b.bytes }

// ranking keeps brokers or disks sorted by their distance from the acceptable load, from most
// underloaded to most overloaded.
type ranking struct {
	measure measure
	entries []rank
}

type rank struct {
	bin     *bin
	outside float64
	surplus float64
}

func compareRanks(a, b rank) int {
	if a.outside != b.outside {
		return cmp.Compare(a.outside, b.outside)
	}
	return cmp.Compare(a.surplus, b.surplus)
}

func newRanking(bins []*bin, measure measure) *ranking {
	r := &ranking{measure: measure, entries: make([]rank, len(bins))}
	for i, b := range bins {
		r.entries[i] = r.rankOf(b)
	}
	slices.SortStableFunc(r.entries, compareRanks)
	return r
}

func (r *ranking) rankOf(b *bin) rank {
	g := r.measure(b)
	return rank{b, g.outside(0), g.surplus()}
}

// update re-sorts a broker or disk whose load has changed. It searches for b from both ends of the
// ranking, because the most and least loaded entries change most often.
func (r *ranking) update(b *bin) {
	last := len(r.entries) - 1
	for i := 0; i <= last-i; i++ {
		if r.entries[i].bin == b {
			r.reinsert(i)
			return
		}
		if r.entries[last-i].bin == b {
			r.reinsert(last - i)
			return
		}
	}
}

func (r *ranking) reinsert(i int) {
	entry := r.rankOf(r.entries[i].bin)
	position, _ := slices.BinarySearchFunc(r.entries, entry, compareRanks)
	if position > i {
		position--
		copy(r.entries[i:], r.entries[i+1:position+1])
	} else {
		copy(r.entries[position+1:], r.entries[position:i])
	}
	r.entries[position] = entry
}

// partners selects the pairs of brokers or disks between which replicas may move.
type partners bool

const (
	// oppositeOnly moves replicas only from overloaded to underloaded brokers or disks, so that
	// each move helps both sides.
	oppositeOnly partners = false
	anyPartner   partners = true
)

// evenOut evens out the load of bins (brokers or disks), and reports whether it changed the model.
// It repeats these steps:
//  1. Pick the bin that is furthest from its acceptable load.
//  2. Call transfer for that bin and one partner after another, until a call succeeds. An
//     overloaded bin tries the least loaded partner first, and vice versa.
//  3. If no call succeeds, ignore the picked bin from then on.
func (m *model) evenOut(bins []*bin, measure measure, with partners, transfer func(from, to *bin) bool) bool {
	r := newRanking(bins, measure)
	m.work += len(bins)
	changed := false
	for len(r.entries) > 1 && m.hasBudget() {
		last := len(r.entries) - 1
		lack := -r.entries[0].outside
		excess := r.entries[last].outside
		if max(lack, excess) <= 0 || with == oppositeOnly && min(lack, excess) <= 0 {
			break
		}
		switch {
		case m.transferOnce(r, excess > lack, with, transfer):
			changed = true
		case excess > lack:
			r.entries = r.entries[:last]
		default:
			r.entries = r.entries[1:]
		}
	}
	return changed
}

// transferOnce calls transfer for pairs of brokers or disks until one call succeeds, and reports
// whether one did. If forLast is set, it moves load off the last entry of r, which is the most
// overloaded. Otherwise it moves load onto the first entry, which is the most underloaded.
func (m *model) transferOnce(r *ranking, forLast bool, with partners, transfer func(from, to *bin) bool) bool {
	last := len(r.entries) - 1
	for i := 0; i < last && m.hasBudget(); i++ {
		from := r.entries[last-i]
		to := r.entries[0]
		if forLast {
			from = r.entries[last]
			to = r.entries[i]
		}
		if with == oppositeOnly && (from.outside <= 0 || to.outside >= 0) {
			return false
		}
		if m.mayTransfer(from.bin.broker, to.bin.broker) && transfer(from.bin, to.bin) {
			r.update(from.bin)
			r.update(to.bin)
			return true
		}
	}
	return false
}

// mayTransfer is a quick check that returns false if no replica can move from one broker to the
// other.
func (m *model) mayTransfer(from, to *broker) bool {
	if from.rack != to.rack && (m.hasFixedTotal[from.rack] || m.hasFixedTotal[to.rack]) {
		return false
	}
	return m.receives(to)
}

// evenOutBrokers evens out the load of the brokers that may receive replicas. It begins within each
// rack, because such moves never worsen a partition's spread over racks.
func (m *model) evenOutBrokers(measure measure, with partners, transfer func(from, to *bin) bool) bool {
	changed := false
	if len(m.racks) > 1 {
		for _, rack := range m.racks {
			changed = m.evenOut(binsOf(rack), measure, oppositeOnly, transfer) || changed
		}
	}
	return m.evenOut(binsOf(m.open), measure, with, transfer) || changed
}
