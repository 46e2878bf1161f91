package subjects

import (
	"iter"

	"github.com/google/btree"
)

// table is a sorted map that is copied on write.
type table[K, V any] struct {
	tree *btree.BTreeG[row[K, V]]
}

type row[K, V any] struct {
	value V
	key   K
}

func newTable[K, V any](less func(a, b K) bool) table[K, V] {
	const degree = 16
	return table[K, V]{btree.NewG(degree, func(a, b row[K, V]) bool { return less(a.key, b.key) })}
}

func (t table[K, V]) clone() table[K, V] { return table[K, V]{t.tree.Clone()} }
func (t table[K, V]) len() int           { return t.tree.Len() }
func (t table[K, V]) set(key K, value V) { t.tree.ReplaceOrInsert(row[K, V]{value, key}) }
func (t table[K, V]) delete(key K)       { t.tree.Delete(row[K, V]{key: key}) }

// get returns the value for key. Like ceiling and floor, it returns the zero value if there is no
// such row.
func (t table[K, V]) get(key K) V {
	found, _ := t.tree.Get(row[K, V]{key: key})
	return found.value
}

// ceiling returns the first value at or after key.
func (t table[K, V]) ceiling(key K) (value V) {
	t.tree.AscendGreaterOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool {
		value = r.value
		return false
	})
	return value
}

// floor returns the last value at or before key.
func (t table[K, V]) floor(key K) (value V) {
	t.tree.DescendLessOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool {
		value = r.value
		return false
	})
	return value
}

// ascend yields the rows at or after key, in ascending order. The table must not be modified during
// the iteration.
func (t table[K, V]) ascend(key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		t.tree.AscendGreaterOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool { return yield(r.key, r.value) })
	}
}

// descend is like ascend, but yields the rows at or before key, in descending order.
func (t table[K, V]) descend(key K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		t.tree.DescendLessOrEqual(row[K, V]{key: key}, func(r row[K, V]) bool { return yield(r.key, r.value) })
	}
}
