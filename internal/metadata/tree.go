package metadata

import (
	"iter"

	iradix "github.com/hashicorp/go-immutable-radix/v2"
)

// tree is an immutable map, sorted by key. All trees share one instance of the library's generic code, because each
// package that uses an Image compiles every instance again.
type tree[T any] struct{ radix *iradix.Tree[any] }

func newTree[T any]() tree[T] { return tree[T]{iradix.New[any]()} }

func (t tree[T]) len() int { return t.radix.Len() }

// get returns the value of a key, or the zero value.
func (t tree[T]) get(key []byte) T {
	found, _ := t.radix.Get(key)
	value, _ := found.(T)
	return value
}

// with returns a tree in which the key has this value. It keeps the key.
func (t tree[T]) with(key []byte, value T) tree[T] {
	t.radix, _, _ = t.radix.Insert(key, value)
	return t
}

func (t tree[T]) without(key []byte) tree[T] {
	t.radix, _, _ = t.radix.Delete(key)
	return t
}

// iterator starts at the first key. Its values have the type T.
func (t tree[T]) iterator() *iradix.Iterator[any] { return t.radix.Root().Iterator() }

func values[T any](t tree[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		it := t.iterator()
		for _, v, ok := it.Next(); ok && yield(v.(T)); _, v, ok = it.Next() {
		}
	}
}
