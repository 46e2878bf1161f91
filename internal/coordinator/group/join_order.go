package group

// joinOrder is a doubly linked list of the members of a classic group, in the order of joining.
// Removal must take constant time, because a single event may remove thousands of members.
type joinOrder struct {
	oldest *member
	newest *member
}

// order yields the members with their indexes, oldest first. The list must not change meanwhile.
func (o *joinOrder) order(yield func(int, *member) bool) {
	index := 0
	for mb := o.oldest; mb != nil && yield(index, mb); mb = mb.newer {
		index++
	}
}

// link makes two members neighbours. nil stands for an end of the list.
func (o *joinOrder) link(older, newer *member) {
	if older == nil {
		o.oldest = newer
	} else {
		older.newer = newer
	}
	if newer == nil {
		o.newest = older
	} else {
		newer.older = older
	}
}

// insert links mb between older and newer, replacing any members between them.
func (o *joinOrder) insert(older, mb, newer *member) {
	o.link(older, mb)
	o.link(mb, newer)
}
