package plan

import (
	"cmp"
	"math"
	"slices"
)

// These are the limits on the usage of a file system, as fractions of its size.
const (
	relieved     = 0.80 // Full disks are drained to this usage. Optional moves never exceed it.
	nearlyFull   = 0.85 // Above this usage, balancing moves replicas off the disk.
	demandedFull = 0.90 // Mandatory moves, such as draining a broker, may reach this usage.
	brieflyFull  = 0.95 // The peak usage allowed until moved replicas are deleted.
)

// fileSystem tracks the space shared by one or more log directories.
type fileSystem struct {
	total    float64 // total is the size in bytes, or 0 if unknown.
	free     float64 // free is the free space before the plan.
	used     float64 // used is the used space after the plan.
	incoming float64 // incoming is the number of bytes that the plan copies here.
	limit    float64 // limit is the used space above which the file system counts as too full.
	ceiling  float64 // ceiling is the used space that the optional moves of a round may reach.
	disks    []*disk
}

// findFileSystems assigns a fileSystem to each disk of known size.
//
// Log directories may share a file system, for example when several brokers run on one machine.
// Kafka does not report that, so it is inferred from two signs:
//   - The directories report the same size and about the same free space.
//   - All their replicas together fit into the used space that one of them reports. This rules out
//     separate disks that merely look alike.
func (m *model) findFileSystems() {
	var known []*disk
	for _, d := range m.disks {
		d.fileSystem = &fileSystem{}
		if d.dir == Unknown || d.offline {
			continue
		}
		dir := m.cluster.Brokers[d.broker.index].Dirs[d.dir]
		if dir.Total <= 0 || dir.Free < 0 {
			continue
		}
		free := min(dir.Free, dir.Total)
		d.fileSystem = &fileSystem{total: float64(dir.Total), free: float64(free), used: float64(dir.Total - free), disks: []*disk{d}}
		known = append(known, d)
	}
	slices.SortStableFunc(known, func(a, b *disk) int {
		return cmp.Or(cmp.Compare(a.fileSystem.total, b.fileSystem.total), cmp.Compare(a.fileSystem.free, b.fileSystem.free))
	})
	for len(known) > 0 {
		first := known[0].fileSystem
		n := 1
		for n < len(known) && first.resembles(known[n].fileSystem) {
			n++
		}
		m.addFileSystems(known[:n])
		known = known[n:]
	}
}

// resembles reports whether f and other could be the same file system. Their free space may differ
// by 1 % of the size, because brokers measure it at different times.
func (f *fileSystem) resembles(other *fileSystem) bool {
	return f.total == other.total && math.Abs(f.free-other.free) <= f.total/100
}

// addFileSystems decides whether disks with similar size and free space share one file system, and
// adds their file systems to the model.
func (m *model) addFileSystems(disks []*disk) {
	first := disks[0].fileSystem
	bytes := 0.0
	for _, d := range disks {
		bytes += d.bytes.value
	}
	// Disks with similar size and free space may share one file system. Keep them separate if their
	// logs add up to more than its used space. Also keep them separate if they are nearly empty,
	// because new disks of the same type all look alike.
	looksNew := first.used < first.total/10
	if looksNew || bytes > 1.1*first.used {
		for _, d := range disks {
			m.fileSystems = append(m.fileSystems, d.fileSystem)
		}
		return
	}
	first.disks = disks
	for _, d := range disks {
		d.fileSystem = first
	}
	m.fileSystems = append(m.fileSystems, first)
}

func (f *fileSystem) setLimit(relieve bool) {
	f.ceiling = max(relieved*f.total, f.used)
	f.limit = f.ceiling
	if relieve && f.isNearlyFull() {
		f.limit = relieved * f.total
	}
}

func (f *fileSystem) isNearlyFull() bool { return f.total > 0 && f.used > nearlyFull*f.total }

// excess returns how many bytes the file system would be above its limit after storing the given
// number of additional bytes.
func (f *fileSystem) excess(more float64) float64 {
	if f.total == 0 {
		return 0
	}
	return max(f.used+more-f.limit, 0)
}

// canReceive reports whether there is room for another replica of the given size. It does not count
// the space that the plan's other moves will free, so the moves are safe in any order.
func (f *fileSystem) canReceive(bytes float64) bool {
	if f.total == 0 {
		return true
	}
	room := max(f.free-(1-brieflyFull)*f.total, f.free/2)
	return f.free > 0 && f.incoming+bytes <= room
}

// hasRoom reports whether f has space for a replica of the given size. from is the replica's
// current disk, or nil for a new replica. demanded is set for a mandatory move, which may fill f
// further than other moves.
func (f *fileSystem) hasRoom(bytes float64, from *disk, demanded bool) bool {
	switch {
	case f.total == 0:
		return true
	case !f.canReceive(bytes):
		return false
	case from != nil && from.fileSystem == f:
		return true
	case demanded:
		// Mandatory moves may fill the file system to 90%, or take a tenth of its free space,
		// whichever is more.
		return f.incoming+bytes <= max(f.free-(1-demandedFull)*f.total, f.free/10)
	}
	return f.used+bytes <= relieved*f.total
}

// canTakeBack reports whether a replica that the round has moved off f may return from a disk. The
// return copies nothing, but other replicas may have taken the space meanwhile.
func (f *fileSystem) canTakeBack(bytes float64, from *disk) bool {
	return f.total == 0 || from.fileSystem == f || f.used+bytes <= f.ceiling
}

// capacity returns the number of bytes that a broker or disk can hold within its space limit. It
// returns +Inf if a file system is shared or of unknown size.
func (b *bin) capacity() float64 {
	bytes := b.bytes.value
	var counted []*fileSystem
	for _, d := range b.disks {
		f := d.fileSystem
		if !d.open || slices.Contains(counted, f) {
			continue
		}
		isShared := slices.ContainsFunc(f.disks, func(other *disk) bool { return !slices.Contains(b.disks, other) })
		if f.total == 0 || isShared {
			return math.Inf(1)
		}
		counted = append(counted, f)
		bytes += f.limit - f.used
	}
	return max(bytes, 0)
}

// relieveDisks moves replicas off the file systems that are beyond their limit.
func (m *model) relieveDisks() {
	targets := newRanking(binsOf(m.open), bytesOf)
	for _, f := range m.fileSystems {
		for _, d := range f.disks {
			for f.excess(0) > 0 && m.hasBudget() {
				if !m.relieve(d, targets) {
					break
				}
			}
		}
	}
}

// relieve moves one replica off an overfull disk. It first tries the other disks of the same
// broker. Then it tries the other brokers, starting with the one that stores the least relative to
// its fair share.
func (m *model) relieve(from *disk, targets *ranking) bool {
	if m.relieveTo(from, from.broker) {
		return true
	}
	for _, e := range targets.entries {
		if m.relieveTo(from, e.bin.broker) {
			targets.update(e.bin)
			targets.update(&from.broker.bin)
			return true
		}
	}
	return false
}

func (m *model) relieveTo(from *disk, b *broker) bool {
	for _, to := range b.disks {
		// Skip disks of unknown size, which may be as full as the source.
		f := to.fileSystem
		if !to.open || f == from.fileSystem || f.total == 0 || f.used >= relieved*f.total {
			continue
		}
		s, found := m.relievingStep(from, to)
		if found && m.takeIfBetter(s) {
			return true
		}
	}
	return false
}

// relievingStep picks a replica to move off an overfull disk. It prefers the largest replica in a
// random sample. If that one would free more space than necessary, or does not fit on the target,
// it picks the replica whose size is closest to the excess.
func (m *model) relievingStep(from, to *disk) (step, bool) {
	excess := from.fileSystem.excess(0)
	var best step
	largest := 0.0
	for _, s := range m.sample(&from.bin, &to.bin, m.sampleSize()) {
		bytes := m.partitionOf(s.replica).bytes
		if bytes > largest {
			best = s
			largest = bytes
		}
	}
	if largest > m.negligibleBytes && largest < excess && to.fileSystem.used+largest <= relieved*to.fileSystem.total {
		return best, true
	}
	return m.closest(&from.bin, &to.bin, excess, 1, relieved*to.fileSystem.total-to.fileSystem.used)
}
