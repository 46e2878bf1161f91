package plan

import "math"

// byteMargin returns the size tolerance for a broker or disk, given its ideal size in bytes.
// Replicas are moved only if the actual size is off by more than twice the tolerance. The moves
// then aim to get within the tolerance.
func byteMargin(share float64) float64 { return max(share/20, 512<<10) }

// roundingError is the floating-point tolerance for rounding an ideal replica count, so that
// 2.9999999 counts as 3.
const roundingError = 1e-6

func (g *gauge) setCountShare(share float64) {
	g.share = share
	g.low = math.Floor(share + roundingError)
	g.high = math.Ceil(share - roundingError)
}

// setByteShare sets the ideal size of a broker or disk, and the acceptable range around it. If the
// current size is within twice the margin, it is not worth a move, so the range is widened to
// include it.
func (g *gauge) setByteShare(share float64) {
	share = math.Round(share)
	margin := math.Round(byteMargin(share))
	g.start = g.value
	g.share = share
	g.low = share - margin
	g.high = share + margin
	if math.Abs(g.surplus()) <= 2*margin {
		g.low = min(g.low, g.value)
		g.high = max(g.high, g.value)
	}
}

func (g *gauge) setNoShare() {
	*g = gauge{value: g.value, start: g.value, share: g.value, low: math.Inf(-1), high: math.Inf(1)}
}

// amount is a number of replicas and their total size.
type amount struct{ count, bytes float64 }

func (a *amount) add(times float64, other amount) {
	a.count += times * other.count
	a.bytes += times * other.bytes
}

// bounds is a closed range of replica counts or bytes.
type bounds struct{ least, most float64 }

func (b bounds) clamp(value float64) float64 { return min(max(value, b.least), b.most) }

// census contains the totals from which the ideal load of each broker and disk is computed.
type census struct {
	// total is the load to distribute: the replicas that have no broker yet, plus those on brokers
	// that may receive replicas.
	total        amount
	least, most  []amount  // least and most bound the load of each rack.
	fixed        []amount  // fixed is the immovable load on each disk.
	largestOther []float64 // largestOther is the size of each disk's largest movable replica.
}

// layout contains the properties of a partition that determine how its replicas can be spread over
// racks.
type layout struct {
	movable int16
	fixed   int16
	// fixedRacks holds the racks of up to four replicas that cannot change racks.
	fixedRacks [4]int32
}

// setShares sets the usage limits of the file systems, and the acceptable load ranges of all
// brokers, disks and topics.
func (m *model) setShares() {
	for _, f := range m.fileSystems {
		f.setLimit(m.goal.Even || m.goal.Relieve)
	}
	for _, d := range m.disks {
		d.count.setNoShare()
		d.bytes.setNoShare()
		d.broker.count.setNoShare()
		d.broker.bytes.setNoShare()
	}
	c := m.takeCensus()
	m.negligibleBytes = math.Round(c.total.bytes / max(c.total.count, 1) / 20)
	rackCounts := make([]bounds, len(m.racks))
	rackBytes := make([]bounds, len(m.racks))
	m.hasFixedTotal = make([]bool, len(m.racks))
	for rack := range m.racks {
		m.hasFixedTotal[rack] = c.least[rack].count == c.most[rack].count
		rackCounts[rack] = bounds{c.least[rack].count, c.most[rack].count}
		rackBytes[rack] = bounds{c.least[rack].bytes, c.most[rack].bytes}
	}
	brokerCounts := make([]bounds, len(m.brokers))
	brokerBytes := make([]bounds, len(m.brokers))
	for _, b := range m.open {
		brokerCounts[b.index], brokerBytes[b.index] = c.boundsOf(&b.bin)
	}
	counts := m.divide(c.total.count, rackCounts, brokerCounts)
	bytes := m.divide(c.total.bytes, rackBytes, brokerBytes)
	m.neededSteps = 0
	for _, b := range m.open {
		b.count.setCountShare(counts[b.index])
		m.neededSteps += int(max(-b.count.outside(0), 0))
		b.bytes.setByteShare(bytes[b.index])
		c.setDiskShares(b)
	}
	m.setTopicShares()
}

func (m *model) takeCensus() *census {
	c := &census{
		least:        make([]amount, len(m.racks)),
		most:         make([]amount, len(m.racks)),
		fixed:        make([]amount, len(m.disks)),
		largestOther: make([]float64, len(m.disks)),
	}
	// layouts keeps the keys of the partitions map in insertion order. Iterating over the map in
	// random order would make the floating-point sums differ between runs.
	var layouts []layout
	partitions := map[layout]*amount{}
	for p := range m.partitions {
		l := m.countPartition(c, int32(p))
		if partitions[l] == nil {
			partitions[l] = &amount{}
			layouts = append(layouts, l)
		}
		partitions[l].add(1, amount{1, m.partitions[p].bytes})
	}
	for _, l := range layouts {
		c.total.add(float64(l.movable), *partitions[l])
		for rack, b := range m.rackBounds(l) {
			c.least[rack].add(b.least, *partitions[l])
			c.most[rack].add(b.most, *partitions[l])
		}
	}
	return c
}

// countPartition finds the replicas of partition p that must stay in their racks, and adds their
// load to c. It returns the racks of these replicas, and the number of movable replicas.
func (m *model) countPartition(c *census, p int32) layout {
	one := amount{1, m.partitions[p].bytes}
	keepsRacks := m.hasUnknownRack(p)
	l := layout{movable: m.partitions[p].factor}
	for _, r := range m.replicasOf(p) {
		d := m.diskAt(r.disk)
		if d == nil {
			continue
		}
		isFixed := r.tie == tiedToDisk || d.cordoned
		if isFixed {
			c.fixed[d.index].add(1, one)
		} else {
			c.largestOther[d.index] = max(c.largestOther[d.index], one.bytes)
		}
		if !isFixed && !keepsRacks {
			continue
		}
		l.movable--
		if int(l.fixed) < len(l.fixedRacks) {
			l.fixedRacks[l.fixed] = d.broker.rack
			l.fixed++
		}
		if d.broker.open {
			c.total.add(1, one)
			c.least[d.broker.rack].add(1, one)
			c.most[d.broker.rack].add(1, one)
		}
	}
	if l.movable == 0 {
		return layout{}
	}
	return l
}

// rackBounds returns the minimum and maximum number of a partition's movable replicas for each
// rack, if the partition is spread evenly. For example, with 4 replicas and 3 large racks, each
// rack gets 1 or 2.
func (m *model) rackBounds(l layout) []bounds {
	fixed := make([]int, len(m.racks))
	for _, rack := range l.fixedRacks[:l.fixed] {
		if rack != none {
			fixed[rack]++
		}
	}
	result := make([]bounds, len(m.racks))
	placed := 0
	for level := 1; placed < min(int(l.movable), len(m.open)); level++ {
		placed = 0
		for rack, brokers := range m.racks {
			n := min(max(level-fixed[rack], 0), len(brokers))
			result[rack] = bounds{result[rack].most, float64(n)}
			placed += n
		}
	}
	if placed <= int(l.movable) {
		for rack := range result {
			result[rack].least = result[rack].most
		}
	}
	return result
}

// boundsOf returns the bounds for the number of replicas and bytes that a broker or disk should
// hold. The minimum of bytes includes its largest replica, which cannot be split even if it exceeds
// a fair share.
func (c *census) boundsOf(b *bin) (count, bytes bounds) {
	var fixed amount
	largest := 0.0
	for _, d := range b.disks {
		fixed.add(1, c.fixed[d.index])
		largest = max(largest, c.largestOther[d.index])
	}
	return bounds{fixed.count, math.Inf(1)}, bounds{fixed.bytes + largest, b.capacity()}
}

// divide returns each broker's share of a total. The shares are as equal as the bounds of racks and
// brokers allow.
func (m *model) divide(total float64, racks, brokers []bounds) []float64 {
	inRack := func(rack int, level float64) float64 {
		sum := 0.0
		for _, b := range m.racks[rack] {
			sum += brokers[b.index].clamp(level)
		}
		return sum
	}
	common := levelFor(total, func(level float64) float64 {
		sum := 0.0
		for rack := range m.racks {
			sum += racks[rack].clamp(inRack(rack, level))
		}
		return sum
	})
	shares := make([]float64, len(m.brokers))
	for rack := range m.racks {
		rackTotal := racks[rack].clamp(inRack(rack, common))
		level := levelFor(rackTotal, func(level float64) float64 { return inRack(rack, level) })
		for _, b := range m.racks[rack] {
			shares[b.index] = brokers[b.index].clamp(level)
		}
	}
	return shares
}

// levelFor uses bisection to find the smallest x for which sum(x) >= total. The sum function must
// be non-decreasing.
func levelFor(total float64, sum func(level float64) float64) float64 {
	low := 0.0
	high := total
	for range 56 {
		middle := (low + high) / 2
		if sum(middle) < total {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}

// setDiskShares divides a broker's expected load among those of its disks that may receive
// replicas.
func (c *census) setDiskShares(b *broker) {
	disks := b.openDiskBins()
	if len(disks) < 2 {
		return
	}
	var elsewhere amount
	for _, d := range b.disks {
		if !d.open {
			elsewhere.add(1, amount{d.count.value, d.bytes.value})
		}
	}
	counts := make([]bounds, len(disks))
	bytes := make([]bounds, len(disks))
	for i, d := range disks {
		counts[i], bytes[i] = c.boundsOf(d)
	}
	fewest := divideAmong(b.count.low-elsewhere.count, counts)
	most := divideAmong(b.count.high-elsewhere.count, counts)
	expectedBytes := b.bytes.value
	if b.bytes.outside(0) != 0 {
		expectedBytes = b.bytes.share
	}
	byteShares := divideAmong(expectedBytes-elsewhere.bytes, bytes)
	for i, d := range disks {
		d.count.setCountShare((fewest[i] + most[i]) / 2)
		d.count.low = math.Floor(fewest[i] + roundingError)
		d.count.high = math.Ceil(most[i] - roundingError)
		d.bytes.setByteShare(byteShares[i])
	}
}

// divideAmong splits total into parts that are as equal as possible, while each part stays between
// its own minimum and maximum.
func divideAmong(total float64, parts []bounds) []float64 {
	level := levelFor(max(total, 0), func(level float64) float64 {
		sum := 0.0
		for _, part := range parts {
			sum += part.clamp(level)
		}
		return sum
	})
	shares := make([]float64, len(parts))
	for i, part := range parts {
		shares[i] = part.clamp(level)
	}
	return shares
}
