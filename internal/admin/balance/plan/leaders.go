package plan

import (
	"iter"
	"math"
	"slices"
)

// leaderSearch evens out the preferred leaders by reordering replica lists.
//
// A broker can hand the leadership of a partition only to another replica of that partition. If
// broker A leads too many partitions and C too few, a chain may be needed: A hands one partition to
// B, and B hands another to C. A breadth-first search finds the shortest chain. The distribution is
// optimal when no broker has a chain to a broker with at least two fewer leaderships.
type leaderSearch struct {
	*model
	// counts holds, for each broker, the number of partitions whose preferred leader it is.
	counts []int
	// inTopic[t][b] counts the partitions of topic t whose preferred leader is broker b. Small
	// topics are not tracked, and their entry is nil.
	inTopic  [][]int32
	possible [][]handover // possible lists the leadership transfers that each broker can make.
	position []int32      // position maps a replica to the index of its entry in possible.
	// settled marks the brokers that later searches can skip. From these brokers, no chain of
	// transfers reaches a broker with too few leaderships.
	settled []bool
	// reached holds, for each broker, the leadership transfer through which the breadth-first
	// search has reached it.
	reached []handover
	visited []bool
	queue   []int32
	// scanned counts the possible leadership transfers that the current search has examined. The
	// search stops at maxScanned.
	scanned int
}

// handover is a possible leadership transfer, which makes a replica the preferred leader of its
// partition. The field "to" is the index of that replica's broker, cached to speed up the search.
type handover struct {
	replica int32
	to      int32
}

// maxScanned is how many possible leadership transfers one search may examine, which takes about
// two seconds. The limit is reached only if very many leaderships must be passed on through several
// brokers.
const maxScanned = 300_000_000

func (m *model) evenLeaders() {
	evensAll := m.goal.Even || len(m.goal.Fill) > 0
	if !evensAll && len(m.goal.Successors) > 0 {
		// Brokers are being replaced, and each new broker just inherits the leaderships of the old
		// one.
		return
	}
	l := &leaderSearch{
		model:    m,
		counts:   make([]int, len(m.brokers)),
		inTopic:  make([][]int32, len(m.topics)),
		position: make([]int32, len(m.replicas)),
		reached:  make([]handover, len(m.brokers)),
		visited:  make([]bool, len(m.brokers)),
	}
	for t := range m.topics {
		if m.topics[t].counts != nil {
			l.inTopic[t] = make([]int32, len(m.brokers))
		}
	}
	for p := range m.partitions {
		if m.partitions[p].factor > 0 {
			l.count(int32(p), +1)
		}
	}
	// Start with the partitions that the plan already reassigns. Changing their preferred leader
	// needs no extra reassignment.
	l.listPartitions(m.hasOtherBrokers)
	l.even(func(*broker) bool { return true }, true)
	if evensAll {
		l.listPartitions(func(int32) bool { return true })
		l.even(m.receives, m.goal.Even)
		m.isCutShort = m.isCutShort || l.scanned >= maxScanned
	}
}

func (m *model) leaderOf(p int32) int32 { return m.replicasOf(p)[m.partitions[p].leader].broker }

func (l *leaderSearch) count(p int32, change int) {
	b := l.leaderOf(p)
	l.counts[b] += change
	inTopic := l.inTopic[l.partitions[p].topic]
	if inTopic != nil {
		inTopic[b] += int32(change)
	}
}

// listPartitions fills l.possible with the possible changes of preferred leader, for the partitions
// that the include callback accepts. It skips a partition whose preferred leader is down, so that
// the stopped broker gets its leadership back when it returns.
func (l *leaderSearch) listPartitions(include func(p int32) bool) {
	l.scanned = 0
	l.possible = make([][]handover, len(l.brokers))
	for i := range l.partitions {
		p := int32(i)
		if !l.partitions[p].frozen && l.partitions[p].factor > 1 && !l.brokers[l.leaderOf(p)].down && include(p) {
			l.add(p)
		}
	}
}

// handoversOf yields the ways to give a partition another preferred leader.
func (l *leaderSearch) handoversOf(p int32) iter.Seq[handover] {
	return func(yield func(handover) bool) {
		partition := &l.partitions[p]
		for slot, r := range l.replicasOf(p)[:partition.factor] {
			isPossible := slot != int(partition.leader) && l.mayLead(p, l.brokers[r.broker])
			if isPossible && !yield(handover{partition.first + int32(slot), r.broker}) {
				return
			}
		}
	}
}

func (l *leaderSearch) add(p int32) {
	b := l.leaderOf(p)
	for h := range l.handoversOf(p) {
		l.position[h.replica] = int32(len(l.possible[b]))
		l.possible[b] = append(l.possible[b], h)
	}
}

func (l *leaderSearch) remove(p int32) {
	b := l.leaderOf(p)
	for h := range l.handoversOf(p) {
		last := l.possible[b][len(l.possible[b])-1]
		l.possible[b][l.position[h.replica]] = last
		l.position[last.replica] = l.position[h.replica]
		l.possible[b] = l.possible[b][:len(l.possible[b])-1]
	}
}

// even balances the number of preferred leaderships per broker. Brokers below the average receive
// leaderships first, so that no broker receives one only to give one up later.
func (l *leaderSearch) even(mayTake func(*broker) bool, beyondAverage bool) {
	if len(l.open) == 0 {
		return
	}
	for {
		total := l.totalOfOpen()
		l.fillUpTo(total/len(l.open), mayTake)
		l.fillUpTo((total+len(l.open)-1)/len(l.open), mayTake)
		if beyondAverage {
			l.fillUpTo(math.MaxInt, mayTake)
			return
		}
		// Leaderships from a cordoned broker raise the average. The next plan would start from the
		// new average, so go on until it stays the same.
		if l.totalOfOpen() == total {
			return
		}
	}
}

// totalOfOpen counts the preferred leaderships of the brokers that may receive replicas.
func (l *leaderSearch) totalOfOpen() int {
	total := 0
	for _, b := range l.open {
		total += l.counts[b.index]
	}
	return total
}

// fillUpTo moves preferred leaderships from the brokers that have the most to the brokers whose
// count is below the given limit.
func (l *leaderSearch) fillUpTo(limit int, mayTake func(*broker) bool) {
	l.settled = make([]bool, len(l.brokers))
	for level := slices.Max(l.counts); level > slices.Min(l.counts)+1; level-- {
		isTaker := func(b int32) bool { return l.counts[b] < min(limit, level-1) && mayTake(l.brokers[b]) }
		for b := range l.brokers {
			if l.counts[b] == level && !l.settled[b] && l.scanned < maxScanned {
				l.handOverFrom(int32(b), isTaker)
			}
		}
	}
}

// handOverFrom tries to move one preferred leadership from the given broker to a broker for which
// isTaker returns true. If no direct move is possible, it uses the shortest chain of other brokers,
// each of which takes one leadership and gives up another.
func (l *leaderSearch) handOverFrom(giver int32, isTaker func(b int32) bool) {
	l.queue = append(l.queue[:0], giver)
	l.visited[giver] = true
	found := false
	for i := 0; i < len(l.queue) && !found; i++ {
		var last handover
		last, found = l.scan(l.queue[i], isTaker)
		if found {
			l.handOverChain(giver, last)
		}
	}
	for _, b := range l.queue {
		l.visited[b] = false
		l.settled[b] = !found
	}
}

// scan is one step of the breadth-first search. It looks for a leadership that broker b can pass
// directly to a taker, a broker for which isTaker returns true. Of the first few candidates, it
// returns the one that best spreads the leaders of its topic.
//
// Brokers that could receive a leadership from b, but are not takers, are queued for later steps.
func (l *leaderSearch) scan(b int32, isTaker func(b int32) bool) (handover, bool) {
	var best handover
	bestGain := math.MinInt
	found := 0
	enough := (l.sampleSize() + 1) / 2
	possible := l.possible[b]
	for i := range l.scattered(len(possible)) {
		h := possible[i]
		l.scanned++
		if l.visited[h.to] || l.settled[h.to] {
			continue
		}
		if !isTaker(h.to) {
			l.visited[h.to] = true
			l.reached[h.to] = h
			l.queue = append(l.queue, h.to)
			continue
		}
		gain := 0
		inTopic := l.inTopic[l.partitionOf(h.replica).topic]
		if inTopic != nil {
			gain = int(inTopic[b] - inTopic[h.to])
		}
		if gain > bestGain {
			best = h
			bestGain = gain
		}
		found++
		if found == enough {
			break
		}
	}
	return best, found > 0
}

// mayLead reports whether broker b may become the preferred leader of partition p. The broker must
// have a replica of p.
func (m *model) mayLead(p int32, b *broker) bool {
	if m.isUnsafeFirst(p, b) {
		return false
	}
	if b.open && m.partitions[p].isInSync {
		return true
	}
	if b.id == m.given(p).Replicas[0].Broker {
		return !b.down
	}
	return b.open && !m.isOutOfSync(p, b)
}

func (l *leaderSearch) handOverChain(giver int32, h handover) {
	for {
		p := l.replicas[h.replica].partition
		from := l.leaderOf(p)
		l.remove(p)
		l.count(p, -1)
		l.partitions[p].leader = int16(h.replica - l.partitions[p].first)
		l.count(p, +1)
		l.add(p)
		if from == giver {
			return
		}
		h = l.reached[from]
	}
}
