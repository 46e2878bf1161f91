package plan

import (
	"cmp"
	"math"
	"slices"
)

// In a small cluster one replica is a large part of a plan, and the best plan may differ from a good one in more steps than refine
// tries at once. But there the placements are few enough to go through them.
const (
	maxExactReplicas = 32
	maxExactDisks    = 8
	maxExactTries    = 100_000
	// minExactSaving is the part of the price that a placement must save. Below that the one at hand is kept, because the price here
	// does not include how perfectly the topics are spread.
	minExactSaving = 0.05
)

// exactSearch goes through the placements of all partitions, and skips those that cannot be better than the best so far.
type exactSearch struct {
	*model
	isPaid  func(p int32, d *disk) bool
	choices []placements // the largest partition first
	allowed score        // how badly a placement may break each rule
	limit   float64      // the price that it must stay below
	path    []placement
	best    []placement
	tries   int
}

// placements are the ways to place the movable replicas of one partition.
type placements struct {
	replicas  []int32
	current   placement
	options   []placement // the cheapest first
	leastRest float64     // the lowest price of the partitions that come after this one
}

type placement struct {
	disks []*disk
	price float64
}

// searchExactly replaces the result of the round with the cheapest placement that keeps all rules. If it finds none, it takes the
// cheapest one that breaks no rule worse than the result does. isPaid says which replicas count in the price.
func (m *model) searchExactly(isPaid func(p int32, d *disk) bool) {
	if !m.goal.Even || len(m.openDisks) > maxExactDisks || len(m.partitions) > 100*maxExactReplicas {
		return
	}
	e := &exactSearch{model: m, isPaid: isPaid}
	if !e.findChoices() {
		return
	}
	reached := m.imbalance()
	price := 0.0
	for _, c := range e.choices {
		price += c.current.price
		for _, r := range c.replicas {
			m.take(step{r, nil})
		}
	}
	var balanced score
	balanced.broken[ruleRacks] = reached.broken[ruleRacks]
	if reached != balanced {
		e.run(balanced, math.Inf(1))
	}
	if e.best == nil {
		e.run(reached, price*(1-minExactSaving))
	}
	for i, c := range e.choices {
		chosen := c.current
		if e.best != nil {
			chosen = e.best[i]
		}
		for j, r := range c.replicas {
			m.take(step{r, chosen.disks[j]})
		}
	}
}

// findChoices lists the placements of each partition. It returns false if there are too many replicas.
func (e *exactSearch) findChoices() bool {
	var partitions []int32
	replicas := 0
	for p := range e.partitions {
		if !e.partitions[p].frozen && !e.hasUnknownRack(int32(p)) {
			partitions = append(partitions, int32(p))
			replicas += int(e.partitions[p].factor)
		}
	}
	if replicas > e.exactReplicas {
		return false
	}
	e.sortLargestFirst(partitions)
	for _, p := range partitions {
		e.choices = append(e.choices, e.placementsOf(p))
	}
	for i := len(e.choices) - 2; i >= 0; i-- {
		next := &e.choices[i+1]
		e.choices[i].leastRest = next.leastRest + next.options[0].price
	}
	return true
}

func (e *exactSearch) placementsOf(p int32) placements {
	var c placements
	var current []*disk
	for i, r := range e.replicasOf(p) {
		if r.tie == untied && r.disk != none && e.disks[r.disk].open {
			c.replicas = append(c.replicas, e.partitions[p].first+int32(i))
			current = append(current, e.disks[r.disk])
		}
	}
	c.current = e.priced(p, current)
	var candidates []*disk
	for _, d := range e.openDisks {
		if slices.Contains(current, d) || e.isCandidate(p, d, current) {
			candidates = append(candidates, d)
		}
	}
	pairs := e.pairsInRacks(p)
	for _, r := range c.replicas {
		e.shift(r, nil)
	}
	var choose func(chosen, rest []*disk)
	choose = func(chosen, rest []*disk) {
		if len(chosen) == len(c.replicas) {
			if e.pairsInRacks(p) <= pairs {
				c.options = append(c.options, e.priced(p, slices.Clone(chosen)))
			}
			return
		}
		r := c.replicas[len(chosen)]
		for i, d := range rest {
			if !e.hasReplica(p, d.broker) {
				e.shift(r, d)
				choose(append(chosen, d), rest[i+1:])
				e.shift(r, nil)
			}
		}
	}
	choose(nil, candidates)
	for i, r := range c.replicas {
		e.shift(r, current[i])
	}
	slices.SortStableFunc(c.options, func(a, b placement) int { return cmp.Compare(a.price, b.price) })
	return c
}

// isCandidate reports whether a partition may have a replica on a disk. Whether all that go there fit is checked at the end.
func (e *exactSearch) isCandidate(p int32, d *disk, current []*disk) bool {
	if e.isExcluded(p, d.broker) {
		return false
	}
	if !e.needsCopy(p, d) {
		return true
	}
	isOnFileSystem := slices.ContainsFunc(current, func(other *disk) bool { return other.fileSystem == d.fileSystem })
	hasRoom := d.fileSystem.hasRoom(0, nil, false) || isOnFileSystem && len(e.fileSystems) == 1
	return hasRoom && e.canCopyWithin(p, d.broker)
}

func (e *exactSearch) priced(p int32, disks []*disk) placement {
	result := placement{disks: disks}
	for _, d := range disks {
		if e.isPaid(p, d) {
			result.price += e.partitions[p].bytes + copyOverhead
		}
	}
	return result
}

func (e *exactSearch) run(allowed score, limit float64) {
	e.allowed = allowed
	e.limit = limit
	e.tries = 0
	e.place(0)
}

// place tries each placement of the next partition, given the price of those before.
func (e *exactSearch) place(price float64) {
	if len(e.path) == len(e.choices) {
		if price < e.limit && e.isAcceptable() {
			e.best = slices.Clone(e.path)
			e.limit = price
		}
		return
	}
	c := &e.choices[len(e.path)]
	for _, option := range c.options {
		if price+option.price+c.leastRest >= e.limit || e.tries >= maxExactTries {
			return
		}
		e.tries++
		for i, r := range c.replicas {
			e.shift(r, option.disks[i])
		}
		if !slices.ContainsFunc(option.disks, e.isOverfull) {
			e.path = append(e.path, option)
			e.place(price + option.price)
			e.path = e.path[:len(e.path)-1]
		}
		for _, r := range c.replicas {
			e.shift(r, nil)
		}
	}
}

// isOverfull reports whether a disk or its broker has too much already. The partitions that are still to be placed can only add.
func (e *exactSearch) isOverfull(d *disk) bool {
	exceeds := func(g *gauge, rule int) bool { return g.value > g.high && g.penalty(0) > e.allowed.broken[rule] }
	f := d.fileSystem
	return exceeds(&d.broker.count, ruleCount) || exceeds(&d.broker.bytes, ruleBytes) ||
		exceeds(&d.count, ruleDiskCount) || exceeds(&d.bytes, ruleDiskBytes) ||
		f.incoming > 0 && !f.canReceive(0)
}

func (e *exactSearch) isAcceptable() bool {
	e.tries += len(e.partitions) / maxExactReplicas
	now := e.imbalance()
	for rule := range now.broken {
		if now.broken[rule] > e.allowed.broken[rule] {
			return false
		}
	}
	// The sum of the excess says nothing about where it is. It must not be on a file system that has got replicas from another.
	return len(e.fileSystems) == 1 || !slices.ContainsFunc(e.fileSystems, func(f *fileSystem) bool {
		return f.incoming > 0 && f.used > relieved*f.total
	})
}
