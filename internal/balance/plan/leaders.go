package plan

import (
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
	counts   []int      // for each broker, the partitions whose preferred leader it is
	inTopic  [][]int32  // the same for each topic, except the small ones
	led      [][]int32  // for each broker, those of its partitions that it may hand over
	position []int32    // of each partition in led
	settled  []bool     // the brokers from which no chain leads to a taker
	reached  []handover // for each broker, how the current search has reached it
	visited  []bool
}

// handover makes the replica in a slot of a partition its preferred leader.
type handover struct {
	partition int32
	slot      int16
}

func (m *model) evenLeaders() {
	evensAll := m.goal.Even || len(m.goal.Fill) > 0
	if !evensAll && len(m.goal.Successors) > 0 {
		return // a successor takes the place of its predecessor
	}
	l := &leaderSearch{
		model:    m,
		counts:   make([]int, len(m.brokers)),
		inTopic:  make([][]int32, len(m.topics)),
		position: make([]int32, len(m.partitions)),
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
	l.led = make([][]int32, len(l.brokers))
	for i := range l.partitions {
		p := int32(i)
		if !l.partitions[p].frozen && l.partitions[p].factor > 1 && !l.brokers[l.leaderOf(p)].down && include(p) {
			l.add(p)
		}
	}
}

func (l *leaderSearch) add(p int32) {
	b := l.leaderOf(p)
	l.position[p] = int32(len(l.led[b]))
	l.led[b] = append(l.led[b], p)
}

func (l *leaderSearch) remove(p int32) {
	b := l.leaderOf(p)
	last := l.led[b][len(l.led[b])-1]
	l.led[b][l.position[p]] = last
	l.position[last] = l.position[p]
	l.led[b] = l.led[b][:len(l.led[b])-1]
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
			if l.counts[b] == level && !l.settled[b] {
				l.handOverFrom(int32(b), isTaker)
			}
		}
	}
}

// handOverFrom takes one leadership from a broker and gives one to a taker, along the shortest chain.
func (l *leaderSearch) handOverFrom(giver int32, isTaker func(b int32) bool) {
	queue := []int32{giver}
	l.visited[giver] = true
	found := false
	for i := 0; i < len(queue) && !found; i++ {
		var last handover
		last, found = l.scan(queue[i], isTaker, &queue)
		if found {
			l.handOverChain(giver, last)
		}
	}
	for _, b := range queue {
		l.visited[b] = false
		l.settled[b] = !found
	}
}

// scan looks among the partitions of a broker for one that a taker can lead. Of the first few it returns the one that does most for
// the spread of its topic's leaders. It appends the other brokers that it comes across to the queue.
func (l *leaderSearch) scan(b int32, isTaker func(b int32) bool, queue *[]int32) (handover, bool) {
	var best handover
	bestGain := math.MinInt
	found := 0
	for i := range l.scattered(len(l.led[b])) {
		p := l.led[b][i]
		for slot, r := range l.replicasOf(p)[:l.partitions[p].factor] {
			if l.visited[r.broker] || l.settled[r.broker] || !l.mayLead(p, l.brokers[r.broker]) {
				continue
			}
			if !isTaker(r.broker) {
				l.visited[r.broker] = true
				l.reached[r.broker] = handover{p, int16(slot)}
				*queue = append(*queue, r.broker)
				continue
			}
			found++
			gain := 0
			inTopic := l.inTopic[l.partitions[p].topic]
			if inTopic != nil {
				gain = int(inTopic[b] - inTopic[r.broker])
			}
			if gain > bestGain {
				best = handover{p, int16(slot)}
				bestGain = gain
			}
		}
		if found >= l.sampleSize()/2 {
			break
		}
	}
	return best, found > 0
}

// mayLead reports whether a broker with a replica of a partition may become its preferred leader.
func (m *model) mayLead(p int32, b *broker) bool {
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
		from := l.leaderOf(h.partition)
		l.remove(h.partition)
		l.count(h.partition, -1)
		l.partitions[h.partition].leader = h.slot
		l.count(h.partition, +1)
		l.add(h.partition)
		if from == giver {
			return
		}
		h = l.reached[from]
	}
}
