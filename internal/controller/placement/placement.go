// Package placement chooses the brokers for new replicas in the same way as Kafka. The controller
// uses it for new partitions, and kafka-reassign-partitions for its proposals.
//
// Replicas are placed round-robin, first over the racks and then over the brokers of each rack,
// from a random start. The first replica is on an unfenced broker. Fenced brokers are used only if
// a rack has no other brokers left. A partition never has two replicas on the same broker.
//
// The caller supplies the randomness, and must call Check before Place. A Placer is not safe for
// concurrent use.
package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Broker describes a broker on which replicas can be placed.
type Broker struct {
	ID     int32
	Rack   string // "" without a rack
	Fenced bool
}

// ring iterates over brokers round-robin. Each round, which places one partition, starts one
// position later than the previous round.
type ring struct {
	brokers []int32
	start   int
	taken   int
	round   int
}

// next returns the next broker for the partition that is being placed, or false if that partition
// has used all brokers of the ring. The caller passes a new round number for each partition.
func (r *ring) next(round int) (int32, bool) {
	if len(r.brokers) == 0 {
		return 0, false
	}
	if r.round != round {
		r.round, r.taken = round, 0
		r.start = (r.start + 1) % len(r.brokers)
	}
	if r.taken >= len(r.brokers) {
		return 0, false
	}
	b := r.brokers[(r.start+r.taken)%len(r.brokers)]
	r.taken++
	return b, true
}

func (r *ring) restart(random func(n int) int) {
	if len(r.brokers) > 0 {
		*r = ring{brokers: r.brokers, start: random(len(r.brokers))}
	}
}

type rack struct {
	name   string // "" for brokers without a rack
	live   ring
	fenced ring
}

func (r *rack) next(round int) (int32, bool) {
	if b, ok := r.live.next(round); ok {
		return b, true
	}
	return r.fenced.next(round)
}

// Placer places the replicas of partitions, one partition after the other.
type Placer struct {
	racks []*rack
	total int
	live  int
	start int // index of the rack where the next partition starts
	round int
	used  int // partitions placed since the last shuffle
	// isSorted is true if the racks are sorted by name, and their brokers by id.
	isSorted bool
	random   func(n int) int
}

// New returns a Placer for these brokers. random returns a number in [0, n).
func New(brokers []Broker, random func(n int) int) *Placer {
	p := &Placer{}
	byName := map[string]*rack{}
	for _, b := range brokers {
		r := byName[b.Rack]
		if r == nil {
			r = &rack{name: b.Rack}
			byName[b.Rack] = r
			p.racks = append(p.racks, r)
		}
		p.total++
		if b.Fenced {
			r.fenced.brokers = append(r.fenced.brokers, b.ID)
		} else {
			p.live++
			r.live.brokers = append(r.live.brokers, b.ID)
		}
	}
	p.Restart(random)
	return p
}

// Restart resets the Placer to its initial state, with a new random start. It sorts the brokers
// again only if Place has shuffled them, so it is usually much cheaper than New.
func (p *Placer) Restart(random func(n int) int) {
	if !p.isSorted {
		p.sort()
	}
	p.random, p.round, p.used = random, 0, 0
	for _, r := range p.racks {
		r.live.restart(random)
		r.fenced.restart(random)
	}
	if len(p.racks) > 0 {
		p.start = random(len(p.racks))
	}
}

func (p *Placer) sort() {
	slices.SortFunc(p.racks, func(a, b *rack) int { return cmp.Compare(a.name, b.name) })
	for _, r := range p.racks {
		slices.Sort(r.live.brokers)
		slices.Sort(r.fenced.brokers)
	}
	p.isSorted = true
}

// ErrAllFenced means that no broker can lead a new partition. It has Kafka's text.
var ErrAllFenced = errors.New("All brokers are currently fenced.")

// Check returns an error with Kafka's text if this number of replicas cannot be placed.
func (p *Placer) Check(replicas int) error {
	switch {
	case replicas <= 0:
		return fmt.Errorf("Invalid replication factor %d: the replication factor must be positive.", replicas)
	case p.live == 0:
		return ErrAllFenced
	case replicas > p.total:
		return fmt.Errorf(
			"The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.",
			replicas, p.total)
	}
	return nil
}

// Place returns the replicas of the next partition, starting with the preferred leader. The caller
// must have called Check.
func (p *Placer) Place(replicas int) []int32 {
	if p.used == p.live && p.live > 1 {
		// With n unfenced brokers, shuffle after every n partitions. Otherwise the same replica
		// sets would repeat.
		p.shuffle()
	}
	if p.start == len(p.racks) {
		p.start = 0
	}
	placed := make([]int32, 0, replicas)
	first := p.start
	for {
		if b, ok := p.racks[first].live.next(p.round); ok {
			placed = append(placed, b)
			break
		}
		first = (first + 1) % len(p.racks)
	}
	// Skip the leader's rack in the first pass over the racks, because it already has a replica.
	skip := first
	for at := p.start; len(placed) < replicas; at = (at + 1) % len(p.racks) {
		if at == skip {
			skip = -1
			continue
		}
		if b, ok := p.racks[at].next(p.round); ok {
			placed = append(placed, b)
		}
	}
	p.round++
	p.used++
	p.start++
	return placed
}

func (p *Placer) shuffle() {
	p.used, p.isSorted = 0, false
	shuffle(p.racks, p.random)
	for _, r := range p.racks {
		shuffle(r.live.brokers, p.random)
		shuffle(r.fenced.brokers, p.random)
	}
}

func shuffle[T any](items []T, random func(n int) int) {
	for i := len(items) - 1; i > 0; i-- {
		j := random(i + 1)
		items[i], items[j] = items[j], items[i]
	}
}
