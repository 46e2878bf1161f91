package catalog

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// key orders the segments of a partition.
type key struct {
	first int64
	id    metadata.UUID
}

func (k *key) compare(other *key) int {
	if k.first != other.first {
		return cmp.Compare(k.first, other.first)
	}
	return bytes.Compare(k.id[:], other.id[:])
}

// entry is a compact form of tiered.Segment, which occupies 72 bytes.
type entry struct {
	key
	last          int64
	maxTimestamp  int64
	eventMs       int64
	rare          *rareFields // nil for a typical segment
	size          int32
	broker        int32
	epoch         int32 // the segment's only leader epoch, unless rare.epochs is set
	state         tiered.State
	txnIndexEmpty bool
}

// rareFields holds the fields that few segments need. It is immutable, because views share it.
type rareFields struct {
	epochs []logfile.EpochStart // nil if the segment has one epoch, which starts at its first offset
	custom []byte
	// topic is the topic name in the segment's object keys. It is set only if it differs from the
	// topic name of the View that contains the segment.
	topic string
}

func entryOf(s tiered.Segment, view tiered.Partition) entry {
	e := entry{
		key:           key{s.First, s.ID},
		last:          s.Last,
		maxTimestamp:  s.MaxTimestamp,
		eventMs:       s.EventMs,
		size:          int32(s.Size),
		broker:        s.Broker,
		epoch:         s.Epochs[0].Epoch,
		state:         s.State,
		txnIndexEmpty: s.TxnIndexEmpty,
	}
	rare := rareFields{custom: bytes.Clone(s.Custom)}
	if len(s.Epochs) > 1 || s.Epochs[0].Start != s.First {
		rare.epochs = slices.Clone(s.Epochs)
	}
	if s.Partition.Topic != view.Topic {
		rare.topic = s.Partition.Topic
	}
	e.setRare(rare)
	return e
}

func (e *entry) setCustom(custom []byte) {
	var rare rareFields
	if e.rare != nil {
		rare = *e.rare
	}
	rare.custom = bytes.Clone(custom)
	e.setRare(rare)
}

func (e *entry) setRare(rare rareFields) {
	e.rare = nil
	if rare.epochs != nil || rare.custom != nil || rare.topic != "" {
		e.rare = new(rare)
	}
}

// epochs returns the leader epochs of the segment. If there is only one epoch, the result uses the
// caller's array, to avoid an allocation.
func (e *entry) epochs(room *[1]logfile.EpochStart) []logfile.EpochStart {
	if e.rare != nil && e.rare.epochs != nil {
		return e.rare.epochs
	}
	room[0] = logfile.EpochStart{Epoch: e.epoch, Start: e.first}
	return room[:]
}

func (e *entry) segment(p tiered.Partition) tiered.Segment {
	s := tiered.Segment{
		Partition:     p,
		ID:            e.id,
		First:         e.first,
		Last:          e.last,
		MaxTimestamp:  e.maxTimestamp,
		Size:          int64(e.size),
		Epochs:        e.epochs(new([1]logfile.EpochStart)),
		TxnIndexEmpty: e.txnIndexEmpty,
		State:         e.state,
		Broker:        e.broker,
		EventMs:       e.eventMs,
	}
	if e.rare != nil {
		s.Custom = e.rare.custom
		s.Partition.Topic = cmp.Or(e.rare.topic, p.Topic)
	}
	return s
}

// unfinished is 1 if the segment is being copied or deleted, and otherwise 0.
func (e *entry) unfinished() int {
	if e.state == tiered.CopyFinished {
		return 0
	}
	return 1
}

// fanOut is the maximum number of entries or children in a node. It is chosen so that a full leaf
// fills a size class of Go's allocator.
const fanOut = 56

// node is a node of a copy-on-write B+ tree. Taking a snapshot of the tree (a View) starts a new
// generation, and nodes of earlier generations are immutable. A change after a snapshot therefore
// copies the path from the root to the changed leaf. That is about 5 KiB, however many segments
// there are.
//
// A node is removed when it is empty, and is never merged with another. Segments are deleted oldest
// first, so few nodes stay partly filled.
type node struct {
	generation uint64
	entries    []entry // set in leaves
	children   []*node // set in inner nodes
	lowest     key     // lower bound of the subtree's keys, above all keys of the nodes to the left
	maxLast    int64   // upper bound of the last offsets in the subtree
	count      int
	unfinished int
	digest     digest
}

// writable returns a node that may be modified: n itself, or a copy if a snapshot of the tree may
// share n.
func (n *node) writable(generation uint64) *node {
	if n.generation == generation {
		return n
	}
	c := *n
	c.generation = generation
	c.entries = slices.Clone(n.entries)
	c.children = slices.Clone(n.children)
	return &c
}

// summarized recomputes the counts and bounds of n from its entries or children, and returns n.
func (n *node) summarized() *node {
	n.count = len(n.entries)
	n.unfinished = 0
	n.maxLast = -1
	for i := range n.entries {
		n.unfinished += n.entries[i].unfinished()
		n.maxLast = max(n.maxLast, n.entries[i].last)
	}
	for _, child := range n.children {
		n.count += child.count
		n.unfinished += child.unfinished
		n.maxLast = max(n.maxLast, child.maxLast)
	}
	if n.children == nil {
		n.lowest = n.entries[0].key
	} else {
		n.lowest = n.children[0].lowest
	}
	return n
}

// childFor returns the index of the child whose key range covers k.
func (n *node) childFor(k *key) int {
	above := sort.Search(len(n.children), func(i int) bool { return n.children[i].lowest.compare(k) > 0 })
	return max(above-1, 0)
}

// position returns the index of k in a leaf, or the index at which k would be inserted.
func (n *node) position(k *key) int {
	return sort.Search(len(n.entries), func(i int) bool { return n.entries[i].compare(k) >= 0 })
}

// get returns the entry with key k in the subtree of n, or nil.
func (n *node) get(k *key) *entry {
	for n.children != nil {
		n = n.children[n.childFor(k)]
	}
	i := n.position(k)
	if i == len(n.entries) || n.entries[i].key != *k {
		return nil
	}
	return &n.entries[i]
}

// at returns the entry at index i in key order.
func (n *node) at(i int) *entry {
	for n.children != nil {
		child := 0
		for i >= n.children[child].count {
			i -= n.children[child].count
			child++
		}
		n = n.children[child]
	}
	return &n.entries[i]
}

// inserted inserts e into the tree, and returns the new root. root may be nil.
func inserted(root *node, e *entry, generation uint64) *node {
	if root == nil {
		return (&node{generation: generation, entries: []entry{*e}}).summarized()
	}
	root = root.writable(generation)
	right := root.insert(e, true)
	if right == nil {
		return root
	}
	return (&node{generation: generation, children: []*node{root, right}}).summarized()
}

// insert adds e to the subtree of n, which must not be shared with a snapshot. If n has to be
// split, insert returns the new right sibling, and otherwise nil.
func (n *node) insert(e *entry, rightmost bool) *node {
	n.count++
	n.unfinished += e.unfinished()
	n.maxLast = max(n.maxLast, e.last)
	if e.compare(&n.lowest) < 0 {
		n.lowest = e.key
	}
	var entries []entry
	var children []*node
	if n.children == nil {
		n.entries, entries = insertOrSplit(n.entries, n.position(&e.key), *e, rightmost)
	} else {
		i := n.childFor(&e.key)
		n.children[i] = n.children[i].writable(n.generation)
		right := n.children[i].insert(e, rightmost && i == len(n.children)-1)
		if right != nil {
			n.children, children = insertOrSplit(n.children, i+1, right, rightmost)
		}
	}
	if entries == nil && children == nil {
		return nil
	}
	n.summarized()
	return (&node{generation: n.generation, entries: entries, children: children}).summarized()
}

// insertOrSplit inserts an item at index i, and splits the slice if it is full. Nearly all segments
// are appended at the right edge of the tree, so a split at that edge leaves the left part full.
func insertOrSplit[T any](items []T, i int, item T, rightmost bool) (left, right []T) {
	if len(items) < fanOut {
		if len(items) == cap(items) {
			items = append(make([]T, 0, min(len(items)*3/2+1, fanOut)), items...)
		}
		return slices.Insert(items, i, item), nil
	}
	if rightmost && i == fanOut {
		return items, []T{item}
	}
	all := slices.Concat(items[:i], []T{item}, items[i:])
	return slices.Clone(all[:fanOut/2]), slices.Clone(all[fanOut/2:])
}

// replaced returns a tree in which e replaces the entry with the same key. Both entries must have
// the same last offset.
func (n *node) replaced(e *entry, generation uint64) *node {
	n = n.writable(generation)
	if n.children == nil {
		old := &n.entries[n.position(&e.key)]
		n.unfinished += e.unfinished() - old.unfinished()
		*old = *e
		return n
	}
	i := n.childFor(&e.key)
	n.unfinished -= n.children[i].unfinished
	n.children[i] = n.children[i].replaced(e, generation)
	n.unfinished += n.children[i].unfinished
	return n
}

// without removes e, which must be in the tree, and returns the new tree. It returns nil if e was
// the only entry.
func (n *node) without(e *entry, generation uint64) *node {
	if n.count == 1 {
		return nil
	}
	n = n.writable(generation)
	n.count--
	n.unfinished -= e.unfinished()
	if n.children == nil {
		i := n.position(&e.key)
		n.entries = slices.Delete(n.entries, i, i+1)
		return n
	}
	i := n.childFor(&e.key)
	n.children[i] = n.children[i].without(e, generation)
	if n.children[i] == nil {
		n.children = slices.Delete(n.children, i, i+1)
	}
	return n
}

// walk visits the entries in order, omitting the subtrees for which skip returns true. It stops and
// returns false when visit returns false.
func (n *node) walk(skip func(*node) bool, visit func(*entry) bool) bool {
	if n == nil || skip != nil && skip(n) {
		return true
	}
	for i := range n.entries {
		if !visit(&n.entries[i]) {
			return false
		}
	}
	for _, child := range n.children {
		if !child.walk(skip, visit) {
			return false
		}
	}
	return true
}
