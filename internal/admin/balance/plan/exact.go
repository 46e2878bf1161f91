package plan

import (
	"cmp"
	"math"
	"slices"
)

// These constants limit the exhaustive search. Small clusters need that search: there one replica
// makes a large difference, and improving a plan a few moves at a time may miss the best plan.
const (
	maxExactReplicas = 32
	maxExactDisks    = 8
	maxExactTries    = 100_000
	// minExactSaving is the fraction of the copying cost that the exhaustive search must save for
	// its result to replace the current plan. That search does not consider whether topics are
	// spread evenly, so a smaller saving is not worth it.
	minExactSaving = 0.05
)

// exactSearch is a branch-and-bound search over the placements of all partitions.
type exactSearch struct {
	*model
	countsAsCopy func(p int32, d *disk) bool
	choices      []placements // choices has one entry per partition, largest first.
	allowed      score        // allowed is the largest acceptable violation of each balancing rule.
	limit        float64      // limit is the copying cost that a new placement must beat.
	path         []placement
	best         []placement
	tries        int
}

// placements are the ways to place the movable replicas of one partition.
type placements struct {
	replicas  []int32
	current   placement
	options   []placement // options is sorted by increasing price.
	leastRest float64     // leastRest is a lower bound on the total price of all later partitions.
}

type placement struct {
	disks []*disk
	price float64
}

// searchExactly tries all placements of replicas, and applies the best one to the model. The best
// placement satisfies all balancing rules with the least copying. If the rules cannot all be
// satisfied, the search looks for the cheapest placement that is no worse than the current plan on
// any rule.
//
// The countsAsCopy function reports whether placing partition p on disk d counts as copying.
func (m *model) searchExactly(countsAsCopy func(p int32, d *disk) bool) {
	if !m.goal.Even || len(m.openDisks) > maxExactDisks || len(m.partitions) > 100*maxExactReplicas {
		return
	}
	e := &exactSearch{model: m, countsAsCopy: countsAsCopy}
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

// findChoices lists, for each partition, the possible ways to place its replicas. It returns false
// if there are too many replicas for an exhaustive search.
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

// isCandidate reports whether partition p may have a replica on disk d. The combined size of the
// replicas on d is checked later.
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
		if e.countsAsCopy(p, d) {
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

// place recursively tries each placement of the next partition. price is the total price of the
// partitions placed so far.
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

// isOverfull reports whether a disk or its broker already exceeds a limit. Placing more partitions
// cannot fix that, so the branch can be pruned.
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
	// The loop above checks disk space only as a sum over all file systems. The sum can improve
	// while one file system gets worse. So also reject a placement that moves replicas to a file
	// system and leaves it too full.
	return len(e.fileSystems) == 1 || !slices.ContainsFunc(e.fileSystems, func(f *fileSystem) bool {
		return f.incoming > 0 && f.used > relieved*f.total
	})
}
