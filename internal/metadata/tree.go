package metadata

import "iter"

// tree is a sorted, copy-on-write map. The zero value is empty.
//
// It has functions instead of methods, and its node type is not generic, to save build time: the
// methods of a generic type are compiled again in every package that uses an Image.
type tree[T any] struct {
	root *node
	size int
}

func valueAt[T any](t tree[T], key string) T {
	value, _ := t.root.get(key).(T)
	return value
}

func hasKey[T any](t tree[T], key string) bool { return t.root.get(key) != nil }

func setValue[T any](t *tree[T], o *owner, key string, value T) {
	if !hasKey(*t, key) {
		t.size++
	}
	t.root = t.root.with(o, key, value)
}

func deleteKey[T any](t *tree[T], o *owner, key string) {
	if hasKey(*t, key) {
		t.size--
		t.root = t.root.without(o, key)
	}
}

// entriesFrom iterates in key order over the entries, starting at the given key.
func entriesFrom[T any](t tree[T], first string) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		t.root.walk(first, func(n *node) bool { return yield(n.key, n.value.(T)) })
	}
}

func valuesFrom[T any](t tree[T], first string) iter.Seq[T] {
	return func(yield func(T) bool) {
		t.root.walk(first, func(n *node) bool { return yield(n.value.(T)) })
	}
}

func allValues[T any](t tree[T]) iter.Seq[T] { return valuesFrom(t, "") }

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
