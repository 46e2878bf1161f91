package cleaner

import (
	"hash/maphash"
	"math/bits"
)

// OffsetMap stores the last offset of each key in a part of the log, using a fixed amount of
// memory. It stores a 128-bit hash instead of the key. The hash is randomly seeded, so nobody can
// choose keys that collide. Among a billion keys, the probability of any collision is 10^-21.
type OffsetMap struct {
	seeds [2]maphash.Seed
	slots []slot
	size  int
	limit int   // largest number of keys
	last  int64 // last is the offset up to which all records have been added, or -1.

	// replaced has one bit per offset, starting at m.first. A bit is set if Put has seen a later
	// record with the same key. The bitmap saves Superseded a lookup in the hash table, which is
	// much larger than the CPU cache.
	replaced []byte
	first    int64
}

type slot struct {
	hash [2]uint64
	next int64 // next is the key's last offset plus one, or 0 for an empty slot.
}

const (
	// slotBytes is the memory per hash table slot: 24 bytes, plus one byte of OffsetMap.replaced.
	slotBytes = 24 + 1

	// MinMapKeys is the smallest capacity of a map.
	MinMapKeys = 8
)

// NewOffsetMap returns a map for the given number of keys, or for as many as fit into the given
// bytes. loadFactor is log.cleaner.io.buffer.load.factor, between 0 and 1.
func NewOffsetMap(keys int64, bytes int64, loadFactor float64) *OffsetMap {
	slots, loadFactor := slotsFor(keys, bytes, loadFactor)
	// At least one slot stays empty, so that a search ends.
	limit := min(int64(float64(slots)*loadFactor), slots-1)
	return &OffsetMap{
		seeds:    [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		slots:    make([]slot, slots),
		replaced: make([]byte, slots),
		limit:    int(limit),
		last:     -1,
	}
}

// MapBytes returns the size of the table that NewOffsetMap would allocate for these arguments.
func MapBytes(keys int64, bytes int64, loadFactor float64) int64 {
	slots, _ := slotsFor(keys, bytes, loadFactor)
	return slots * slotBytes
}

func slotsFor(keys int64, bytes int64, loadFactor float64) (slots int64, validLoadFactor float64) {
	if !(loadFactor > 0 && loadFactor <= 1) {
		loadFactor = 0.9
	}
	// If there is enough memory, the table is larger than necessary, because searches in a full
	// table are slow.
	slots = max(int64(float64(max(keys, MinMapKeys))/min(loadFactor, 0.6))+1, 2)
	return min(slots, max(bytes/slotBytes, MinMapKeys)), loadFactor
}

// Len returns the number of keys.
func (m *OffsetMap) Len() int { return m.size }

// Bytes returns the size of the table.
func (m *OffsetMap) Bytes() int64 { return int64(len(m.slots)) * slotBytes }

// LastOffset returns the last offset that the map covers: all records up to there were added. It is
// -1 at first.
func (m *OffsetMap) LastOffset() int64 { return m.last }

// Cover records that all keys up to and including offset have been added.
func (m *OffsetMap) Cover(offset int64) { m.last = max(m.last, offset) }

// find returns the slot of a key, or the empty one where it belongs.
func (m *OffsetMap) find(key []byte) (*slot, [2]uint64) {
	h := [2]uint64{maphash.Bytes(m.seeds[0], key), maphash.Bytes(m.seeds[1], key)}
	at, _ := bits.Mul64(h[0], uint64(len(m.slots)))
	for {
		s := &m.slots[at]
		if s.next == 0 || s.hash == h {
			return s, h
		}
		at++
		if at == uint64(len(m.slots)) {
			at = 0
		}
	}
}

// Put stores a key's offset. The offsets must be ascending. It returns false, and stores nothing,
// if the map is full.
func (m *OffsetMap) Put(key []byte, offset int64) bool {
	s, h := m.find(key)
	if s.next == 0 {
		if m.size >= m.limit {
			return false
		}
		if m.size == 0 {
			m.first = offset
		}
		m.size++
		s.hash = h
	} else if b, bit := m.replacedBit(s.next - 1); b != nil && offset >= s.next {
		*b |= bit
	}
	s.next = max(s.next, offset+1)
	return true
}

// Get returns a key's last offset; -1 if it is not in the map.
func (m *OffsetMap) Get(key []byte) int64 {
	s, _ := m.find(key)
	return s.next - 1
}

// Superseded reports whether the map has a later offset for the key of a record.
func (m *OffsetMap) Superseded(key []byte, offset int64) bool {
	if b, bit := m.replacedBit(offset); b != nil {
		return *b&bit != 0
	}
	return offset < m.Get(key)
}

// replacedBit returns the byte and the mask for offset in the bitmap. b is nil if offset is outside
// the bitmap.
func (m *OffsetMap) replacedBit(offset int64) (b *byte, bit byte) {
	if i := uint64(offset - m.first); i/8 < uint64(len(m.replaced)) {
		return &m.replaced[i/8], 1 << (i % 8)
	}
	return nil, 0
}
