package plan

const (
	// maxRounds limits the rounds of a search. Nearly every search ends after one or two.
	maxRounds = 8
	// maxRepairs limits how often a round repairs and refines in turn.
	maxRepairs = 4
	// maxWork limits the steps that a search considers, and so its time, to a few seconds.
	maxWork = 10_000_000
	// maxWorkIfLarge is the limit for a model of more than largeModel replicas. That fits in no cache, so each step takes longer.
	maxWorkIfLarge = 3_000_000
	largeModel     = 1_000_000
)

// Make returns the moves that take a cluster to a goal. The same input gives the same plan. The error is a *Refusal.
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
	m.work = 0 // what the goal demands is done however long it takes
	if m.goal.Even || m.goal.Relieve || len(m.goal.Fill) > 0 {
		m.search()
	} else {
		m.refine()
	}
	m.isCutShort = !m.hasTime()
	m.restoreOrder()
	m.evenLeaders()
	return m.plan(), nil
}

// search improves the model in rounds, until a round finds nothing that is worth its copies.
//
// Each round begins as a new call of Make would begin if the moves so far had been carried out. The round that finds nothing is
// therefore the same as the first round of the next plan, and that is why the next plan is empty.
func (m *model) search() {
	firstBands := m.byteBands()
	for round := range maxRounds {
		before := m.imbalance()
		m.improve()
		if !m.wasWorthwhile(before) {
			m.undoRound()
			return
		}
		if !m.hasTime() {
			return
		}
		if round > 0 {
			// The rounds together may have gone a long way to a place that is near the start. Each has narrowed the bands around
			// its own result, so only those of the first judge other placements fairly.
			m.setByteBands(firstBands)
			m.searchExactly(m.isNewToPlan)
		}
		m.beginRound()
	}
}

// byteBands returns the band of bytes of each open broker.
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

// improve is one round of the search.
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

// wasWorthwhile reports whether the round has achieved enough. Sizes change all the time, so a small gain in bytes is not enough:
// otherwise a cluster whose bytes cannot be made even would get a new plan every minute.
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

// beginRound makes the place of each replica its home.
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

// undoRound takes each replica back to its home.
func (m *model) undoRound() {
	for r := range m.replicas {
		if m.replicas[r].disk != m.replicas[r].home {
			m.shift(int32(r), m.diskAt(m.replicas[r].home))
		}
	}
}

// hasTime reports whether the search may go on.
func (m *model) hasTime() bool { return m.work < m.workLimit }
