package plan

import (
	"iter"
	"math"
	"slices"
)

// leaderSearch evens out the preferred leaders by changing the order of replicas.
//
// A broker can only hand a partition to another broker that has a replica of it. If it shares none with a broker that leads too few,
// it hands one to a third, which hands on another. The search finds the shortest such chain. If there is none from any broker to one
// that leads two fewer, no order of the replicas is more even.
type leaderSearch struct {
	*model
	counts   []int        // for each broker, the partitions whose preferred leader it is
	inTopic  [][]int32    // the same for each topic, except the small ones
	possible [][]handover // for each broker, those that it can make
	position []int32      // for each replica, where its handover is in possible
	settled  []bool       // the brokers from which no chain leads to a taker
	reached  []handover   // for each broker, how the current search has reached it
	visited  []bool
	queue    []int32
	scanned  int // the handovers that were looked at since they were listed
}

// handover makes a replica the preferred leader of its partition. It includes the broker, so that a search reads nothing else.
type handover struct {
	replica int32
	to      int32
}

// maxScanned limits the time for leaders to about two seconds. Only very many long chains need more.
const maxScanned = 300_000_000

func (m *model) evenLeaders() {
	evensAll := m.goal.Even || len(m.goal.Fill) > 0
	if !evensAll && len(m.goal.Successors) > 0 {
		return // a successor takes the place of its predecessor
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
	// A partition that is reassigned anyway gets another leader without one more move.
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

// listPartitions lists the partitions that may get another leader. A broker that is down keeps its own for when it is back.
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

// even first fills the brokers that lead less than the average, so that no partition is handed to one that must hand another on later.
func (l *leaderSearch) even(mayTake func(*broker) bool, beyondAverage bool) {
	if len(l.open) == 0 {
		return
	}
	total := 0
	for _, b := range l.open {
		total += l.counts[b.index]
	}
	l.fillUpTo(total/len(l.open), mayTake)
	l.fillUpTo((total+len(l.open)-1)/len(l.open), mayTake)
	if beyondAverage {
		l.fillUpTo(math.MaxInt, mayTake)
	}
}

// fillUpTo hands partitions from the brokers that lead the most to those that lead fewer than a limit.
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

// handOverFrom takes one leadership from a broker and gives one to a taker, along the shortest chain.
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

// scan looks among the handovers of a broker for one to a taker. Of the first few it returns the one that does most for the spread of
// its topic's leaders. It appends the other brokers that it comes across to the queue.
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

// mayLead reports whether a broker with a replica of a partition may become its preferred leader.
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
