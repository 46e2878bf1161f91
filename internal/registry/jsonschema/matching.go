package jsonschema

import "slices"

const unmatched = -1

// matching pairs the subschemas of a reader's schema with those of a writer's schema. It computes a
// maximum bipartite matching, with augmenting paths. It tests a pair with the fits function only
// when needed. Each search starts after the reader subschema that was matched last, so two nearly
// identical lists take linear time.
type matching struct {
	fits     func(reader, writer int) bool
	writerOf []int
	readerOf []int
	next     int // the reader to try first
	size     int
}

func (k *check) match(readers, writers int, fits func(reader, writer int) bool) *matching {
	m := &matching{fits: fits, writerOf: slices.Repeat([]int{unmatched}, readers), readerOf: slices.Repeat([]int{unmatched}, writers)}
	for writer := 0; writer < writers && m.size < readers; writer++ {
		m.place(writer, k)
	}
	return m
}

// place tries to find a partner for the writer subschema with the given index. It searches breadth
// first for an augmenting path to an unmatched reader subschema, and applies the path.
func (m *matching) place(writer int, k *check) {
	wantedBy := map[int]int{}
	for queue := []int{writer}; len(queue) > 0; queue = queue[1:] {
		for offset := range m.writerOf {
			if !k.Budget.Spend(1) || k.finished() {
				return
			}
			reader := (m.next + offset) % len(m.writerOf)
			if _, seen := wantedBy[reader]; seen || !m.fits(reader, queue[0]) {
				continue
			}
			wantedBy[reader] = queue[0]
			if m.writerOf[reader] == unmatched {
				m.shift(reader, wantedBy)
				return
			}
			queue = append(queue, m.writerOf[reader])
		}
	}
}

// shift grows the matching by one pair, by applying an augmenting path. The first argument is the
// unmatched reader subschema at the end of the path. wantedBy maps each reader subschema on the
// path to the writer subschema that becomes its partner.
func (m *matching) shift(free int, wantedBy map[int]int) {
	m.size++
	m.next = free + 1
	for free != unmatched {
		writer := wantedBy[free]
		m.writerOf[free] = writer
		free, m.readerOf[writer] = m.readerOf[writer], free
	}
}

// leftOver pairs the unmatched reader subschemas with the unmatched writer subschemas, in order,
// and yields their indexes.
func (m *matching) leftOver(yield func(reader, writer int) bool) {
	reader := 0
	for writer, partner := range m.readerOf {
		if partner != unmatched {
			continue
		}
		ahead := slices.Index(m.writerOf[reader:], unmatched)
		if ahead < 0 || !yield(reader+ahead, writer) {
			return
		}
		reader += ahead + 1
	}
}
