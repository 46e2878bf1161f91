package plan

const (
	// maxRounds limits the rounds of a search. Nearly every search ends after one or two.
	maxRounds = 8
	// maxShortcutRounds limits the rounds that end with a search for a cheaper placement. The
	// cheaper placement can be one that the next round leaves again, so that the search goes in
	// circles. The remaining rounds then bring it to an end.
	maxShortcutRounds = 4
	// maxRepairs limits the repairs in one iteration of the search. A repair adds moves to satisfy
	// the balancing rules that are still violated, and then optimizes the plan again.
	maxRepairs = 4
	// maxWork limits the number of steps that a search considers, so that it ends within a few
	// seconds.
	maxWork = 10_000_000
	// maxWorkIfLarge replaces maxWork for models with more than largeModel replicas. Such a model
	// does not fit in the CPU cache, so each step takes longer.
	maxWorkIfLarge = 3_000_000
	largeModel     = 1_000_000
)

// Make returns the moves that take a cluster to a goal. The same input gives the same plan. The
// error is a *Refusal.
func Make(c *Cluster, g Goal) (*Plan, error) {
	m, err := newModel(c, g)
	if err != nil {
		return nil, err
	}
	return m.solve()
}

func (m *model) solve() (*Plan, error) {
	err := m.meetDemands()
	if err != nil {
		return nil, err
	}
	m.work = 0 // Mandatory moves do not count towards the work limit.
	if m.goal.Even || m.goal.Relieve || len(m.goal.Fill) > 0 {
		m.search()
	} else {
		m.refine()
	}
	m.isCutShort = !m.hasBudget()
	m.restoreOrder()
	m.evenLeaders()
	return m.plan(), nil
}

// search improves the placement of replicas in a loop. It stops at the first iteration that gains
// too little to justify the data that it would copy, and undoes that iteration.
//
// After a plan has been executed, planning again must yield no moves. So each iteration starts from
// the state that Make would see if the moves so far had been executed. A new search then begins
// with exactly the iteration that this search has rejected, and rejects it again.
func (m *model) search() {
	firstBands := m.byteBands()
	for round := range maxRounds {
		before := m.imbalance()
		m.improve()
		if !m.wasWorthwhile(before) {
			m.undoRound()
			return
		}
		if !m.hasBudget() {
			return
		}
		if round > 0 && round < maxShortcutRounds {
			// Each iteration builds on the moves of the earlier ones, so together they may copy
			// more data than necessary. Look for a placement that is cheaper to reach from the
			// original cluster. For that search, restore the original bounds on each broker's
			// bytes, which the iterations have narrowed.
			m.setByteBands(firstBands)
			m.searchExactly(m.isNewToPlan)
		}
		m.beginRound()
	}
}

// byteBands returns the acceptable range of stored bytes for each broker that may receive replicas.
func (m *model) byteBands() []bounds {
	bands := make([]bounds, len(m.open))
	for i, b := range m.open {
		bands[i] = bounds{b.bytes.low, b.bytes.high}
	}
	return bands
}

func (m *model) setByteBands(bands []bounds) {
	for i, b := range m.open {
		b.bytes.low = bands[i].least
		b.bytes.high = bands[i].most
	}
}

// improve runs one round of the search for a better placement of replicas.
func (m *model) improve() {
	if m.goal.Even {
		m.spreadOverRacks()
	}
	m.relieveDisks()
	if !m.goal.Even && len(m.goal.Fill) == 0 {
		m.refine()
		return
	}
	m.fillWithTopics()
	m.evenCounts()
	m.refine()
	for range maxRepairs {
		if !m.repair() {
			break
		}
		m.refine()
	}
	m.searchExactly(m.needsCopy)
}

// wasWorthwhile reports whether the current iteration of the search has improved the balance enough
// to keep its moves. A slightly better spread of bytes does not count. If it did, a cluster that
// cannot be fully balanced would get a new plan every minute, because partition sizes keep
// changing.
func (m *model) wasWorthwhile(before score) bool {
	if m.hasDemandedMoves {
		return true
	}
	now := m.imbalance()
	for rule := range now.broken {
		if rule == ruleBytes || rule == ruleDiskBytes {
			continue
		}
		if now.broken[rule] < before.broken[rule] {
			return true
		}
	}
	for _, b := range m.open {
		if b.bytes.gainedMuch() {
			return true
		}
		for _, d := range b.disks {
			if d.bytes.gainedMuch() {
				return true
			}
		}
	}
	return false
}

// beginRound starts a new iteration of the search. It treats the moves planned so far as done, so
// that only further moves count as data to copy.
func (m *model) beginRound() {
	for p := range m.partitions {
		replicas := m.replicasOf(int32(p))
		for i := range replicas {
			replicas[i].home = replicas[i].disk
		}
		sortByDisk(replicas)
	}
	m.hasDemandedMoves = false
	m.draws = 0
	m.listReplicas()
	m.setShares()
}

// undoRound moves each replica back to the disk where it started the round.
func (m *model) undoRound() {
	for r := range m.replicas {
		if m.replicas[r].disk != m.replicas[r].home {
			m.shift(int32(r), m.diskAt(m.replicas[r].home))
		}
	}
}

// hasBudget reports whether the search is still within its work limit.
func (m *model) hasBudget() bool { return m.work < m.workLimit }
