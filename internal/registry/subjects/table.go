package subjects

import (
	"iter"

	"github.com/google/btree"
)

// table is a sorted map that is copied on write.
//
// It is an interface to save build time. The compiler generates the methods of a generic type
// again in every package that can reach the type through fields, and that would be ten B-trees for
// each user of a State.
type table[K, V any] interface {
	clone() table[K, V]
	len() int
	set(key K, value V)
	delete(key K)
	// get returns the value for key. Like ceiling and floor, it returns the zero value if there is
	// no such row.
	get(key K) V
	// ceiling returns the first value at or after key.
	ceiling(key K) V
	// floor returns the last value at or before key.
	floor(key K) V
	// ascend yields the rows at or after key, in ascending order. The table must not be modified
	// during the iteration.
	ascend(key K) iter.Seq2[K, V]
	// descend is like ascend, but yields the rows at or before key, in descending order.
	descend(key K) iter.Seq2[K, V]
}

// treeTable is the only implementation of table.
type treeTable[K, V any] struct {
	tree *btree.BTreeG[row[K, V]]
}

type row[K, V any] struct {
	value V
	key   K
}

func newTable[K, V any](less func(a, b K) bool) table[K, V] {
	const degree = 16
	return treeTable[K, V]{btree.NewG(degree, func(a, b row[K, V]) bool { return less(a.key, b.key) })}
}

func (t treeTable[K, V]) clone() table[K, V] { return treeTable[K, V]{t.tree.Clone()} }
func (t treeTable[K, V]) len() int           { return t.tree.Len() }
func (t treeTable[K, V]) set(key K, value V) { t.tree.ReplaceOrInsert(row[K, V]{value, key}) }
func (t treeTable[K, V]) delete(key K)       { t.tree.Delete(row[K, V]{key: key}) }

func (t treeTable[K, V]) get(key K) V {
	found, _ := t.tree.Get(row[K, V]{key: key})
	return found.value
}

func (t treeTable[K, V]) ceiling(key K) (value V) {
	t.tree.AscendGreaterOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool {
		value = r.value
		return false
	})
	return value
}

func (t treeTable[K, V]) floor(key K) (value V) {
	t.tree.DescendLessOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool {
		value = r.value
		return false
	})
	return value
}

func (t treeTable[K, V]) ascend(key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		t.tree.AscendGreaterOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool { return yield(r.key, r.value) })
	}
}

func (t treeTable[K, V]) descend(key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		t.tree.DescendLessOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool { return yield(r.key, r.value) })
	}
}
