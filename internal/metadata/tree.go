package metadata

import "iter"

// tree is a sorted, copy-on-write map. The zero value is empty. The node type is not generic, to
// save build time: generic code would be compiled again in every package that uses an Image.
type tree[T any] struct {
	root *node
	size int
}

func (t tree[T]) get(key string) T {
	value, _ := t.root.get(key).(T)
	return value
}

func (t tree[T]) has(key string) bool { return t.root.get(key) != nil }

func (t *tree[T]) set(o *owner, key string, value T) {
	if !t.has(key) {
		t.size++
	}
	t.root = t.root.with(o, key, value)
}

func (t *tree[T]) delete(o *owner, key string) {
	if t.has(key) {
		t.size--
		t.root = t.root.without(o, key)
	}
}

// from iterates in key order over the entries, starting at the given key.
func (t tree[T]) from(first string) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		t.root.walk(first, func(n *node) bool { return yield(n.key, n.value.(T)) })
	}
}

func (t tree[T]) valuesFrom(first string) iter.Seq[T] {
	return func(yield func(T) bool) {
		t.root.walk(first, func(n *node) bool { return yield(n.value.(T)) })
	}
}

func (t tree[T]) values() iter.Seq[T] { return t.valuesFrom("") }

// changes yields the old and new value of each key that differs between two trees. Values are
// compared by pointer. Subtrees that both trees share are skipped.
func changes[T any](from, to tree[*T]) iter.Seq2[*T, *T] {
	return func(yield func(old, now *T) bool) {
		compareNodes(from.root, to.root, func(a, b any) bool {
			old, _ := a.(*T)
			now, _ := b.(*T)
			return yield(old, now)
		})
	}
}
