package catalog

import (
	"encoding/binary"

	"gregor/internal/metadata"
)

// idIndex finds a partition's remote segments by id. It is needed because the records that update a
// segment's state contain its id, but no offset.
//
// A map from ids to first offsets would need up to 57 bytes per segment, almost as much as the
// segment's own metadata. So the byHash map is keyed by a 32-bit hash of the id. The few ids whose
// hash is already taken go into the collided map. Neither map is built while all segments fit into
// one leaf of the partition's segment tree.
type idIndex struct {
	byHash   map[uint32]packedOffset
	collided map[metadata.UUID]int64
}

// packedOffset is an offset that needs no alignment, so that a slot of the map has 12 bytes and
// not 16.
type packedOffset [8]byte

func hashOf(id metadata.UUID) uint32 {
	const odd = 0x9e3779b97f4a7c15
	mixed := (binary.BigEndian.Uint64(id[:8])*odd + binary.BigEndian.Uint64(id[8:])) * odd
	return uint32(mixed >> 32)
}

// find returns a copy of the entry with the given id.
func (x *idIndex) find(root *node, id metadata.UUID) (entry, bool) {
	if root == nil {
		*x = idIndex{}
		return entry{}, false
	}
	if x.byHash == nil && root.children == nil {
		for i := range root.entries {
			if root.entries[i].id == id {
				return root.entries[i], true
			}
		}
		return entry{}, false
	}
	if x.byHash == nil {
		x.build(root)
	}
	first, found := x.collided[id]
	if !found {
		packed, found := x.byHash[hashOf(id)]
		if !found {
			return entry{}, false
		}
		first = int64(binary.BigEndian.Uint64(packed[:]))
	}
	e := root.get(&key{first, id})
	if e == nil {
		return entry{}, false
	}
	return *e, true
}

func (x *idIndex) build(root *node) {
	x.byHash = make(map[uint32]packedOffset, root.count)
	root.walk(nil, func(e *entry) bool {
		x.add(e)
		return true
	})
}

func (x *idIndex) add(e *entry) {
	if x.byHash == nil {
		return
	}
	hash := hashOf(e.id)
	if _, taken := x.byHash[hash]; !taken {
		var packed packedOffset
		binary.BigEndian.PutUint64(packed[:], uint64(e.first))
		x.byHash[hash] = packed
		return
	}
	if x.collided == nil {
		x.collided = map[metadata.UUID]int64{}
	}
	x.collided[e.id] = e.first
}

func (x *idIndex) remove(e *entry) {
	if _, found := x.collided[e.id]; found {
		delete(x.collided, e.id)
		return
	}
	delete(x.byHash, hashOf(e.id))
}
