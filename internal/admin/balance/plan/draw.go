package plan

import (
	"iter"
	"math"
)

// sampleSize returns how many candidate moves the planner compares before it picks one. To bound
// the planning time, it compares fewer if the cluster is large or needs many moves.
func (m *model) sampleSize() int {
	forCluster := min(max(6_000_000/max(len(m.replicas), 1), 4), 32)
	return min(forCluster, max(1_200_000/max(m.neededSteps, 1), 1))
}

// draw returns a pseudo-random number from 0 to n-1. The sequence is the same in every planning
// pass, so that plans are reproducible.
func (m *model) draw(n int) int {
	m.draws++
	x := m.draws * 0x9e3779b97f4a7c15 // SplitMix64
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int((x >> 32) * uint64(n) >> 32)
}

// scattered yields each number from 0 to n-1 once, in a scrambled order. Even the first few numbers
// are spread over the whole range.
func (m *model) scattered(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		stride := max(int(float64(n)/math.Phi), 1)
		for n > 1 && !areCoprime(stride, n) {
			stride++
		}
		i := m.draw(n)
		for range n {
			if !yield(i) {
				return
			}
			i += stride
			if i >= n {
				i -= n
			}
		}
	}
}

func areCoprime(a, b int) bool {
	for b != 0 {
		a, b = b, a%b
	}
	return a == 1
}

func (b *bin) movableCount() int {
	n := 0
	for _, d := range b.disks {
		n += len(d.movable)
	}
	return n
}

// movableAt returns the i-th movable replica of a broker or disk. For a broker it counts across all
// disks.
func (b *bin) movableAt(i int) int32 {
	for _, d := range b.disks {
		if i < len(d.movable) {
			return d.movable[i].replica
		}
		i -= len(d.movable)
	}
	return none
}

// sample returns up to n allowed replica moves from one broker or disk to another. It examines at
// most 32*n replicas.
func (m *model) sample(from, to *bin, n int) []step {
	steps := make([]step, 0, n+3)
	tries := 32 * n
	for i := range m.scattered(from.movableCount()) {
		tries--
		s, allowed := m.stepTo(from.movableAt(i), to, false)
		if allowed {
			steps = append(steps, s)
		}
		if len(steps) == n || tries == 0 {
			break
		}
	}
	return steps
}

// closest picks a replica to move from one broker or disk to another. It chooses the one that is
// nearest to the wanted size in bytes. It skips replicas that may not move there, or whose size is
// outside [least, most].
func (m *model) closest(from, to *bin, wanted, least, most float64) (step, bool) {
	var best step
	distance := math.Inf(1)
	for _, d := range from.disks {
		m.work += len(d.movable) / 256
		for _, r := range d.movable {
			if math.Abs(r.bytes-wanted) >= distance || r.bytes < least || r.bytes > most {
				continue
			}
			s, allowed := m.stepTo(r.replica, to, false)
			if allowed {
				best = s
				distance = math.Abs(r.bytes - wanted)
			}
		}
	}
	return best, best.to != nil
}
