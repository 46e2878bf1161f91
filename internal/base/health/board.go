package health

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Problem is one thing that is wrong.
type Problem struct {
	Kind Kind
	// Subject is what has the problem: a partition, a directory, a listener, a node. It may be empty. It is the value of a label,
	// so it stays the same while the problem lasts, and no client may be able to make up many.
	Subject string
	// Detail has the cause and the figures. It has no secret, and nothing of a record.
	Detail string
	// Since is when the problem began. Zero means that it is not known, and that the problem counts at once.
	Since time.Time
}

// Report takes one problem.
type Report func(Problem)

// Board has the problems of a node. The zero value is ready for use. A nil Board takes everything and keeps nothing.
//
// Its lock is a leaf, so Set and Clear may be called under any other lock.
type Board struct {
	mu       sync.Mutex
	set      map[key]Problem
	watchers map[*watcher]struct{}
}

type key struct {
	kind    Kind
	subject string
}

type watcher struct{ look func(Report) }

// Set notes a problem until it is cleared. If it is there already, it gets the new detail and keeps its age.
func (b *Board) Set(kind Kind, subject, detail string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.set == nil {
		b.set = map[key]Problem{}
	}
	p, known := b.set[key{kind, subject}]
	if !known {
		p = Problem{Kind: kind, Subject: subject, Since: time.Now()}
	}
	p.Detail = detail
	b.set[key{kind, subject}] = p
}

// Clear ends a problem that Set has noted, if there is one.
func (b *Board) Clear(kind Kind, subject string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.set, key{kind, subject})
}

// Track notes the result of an attempt: an error sets the problem, and nil clears it.
func (b *Board) Track(kind Kind, subject string, err error) {
	if err == nil {
		b.Clear(kind, subject)
		return
	}
	b.Set(kind, subject, err.Error())
}

// Watch calls look whenever somebody asks for the problems, until stop is called. Calls may overlap, and one may still run when
// stop has returned. look must not depend on a disk, another node or an event loop: it is needed most when those hang. If only
// a disk can tell, it may wait for that for a second at most.
func (b *Board) Watch(look func(Report)) (stop func()) {
	if b == nil {
		return func() {}
	}
	w := &watcher{look}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.watchers == nil {
		b.watchers = map[*watcher]struct{}{}
	}
	b.watchers[w] = struct{}{}
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.watchers, w)
	}
}

// Include shows the problems of another board on this one, from now on.
func (b *Board) Include(other *Board) { b.Watch(other.ReportTo) }

// Problems returns all problems, also those within the patience of their kind, sorted by kind and subject. Of two with the same
// kind and subject it returns the older. It may block for a second.
func (b *Board) Problems() []Problem {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	all := slices.Collect(maps.Values(b.set))
	watchers := slices.Collect(maps.Keys(b.watchers))
	b.mu.Unlock()
	for _, w := range watchers {
		w.look(func(p Problem) { all = append(all, p) })
	}
	slices.SortFunc(all, func(p, q Problem) int {
		return cmp.Or(cmp.Compare(p.Kind, q.Kind), cmp.Compare(p.Subject, q.Subject), p.Since.Compare(q.Since), cmp.Compare(p.Detail, q.Detail))
	})
	return slices.CompactFunc(all, func(p, q Problem) bool { return p.Kind == q.Kind && p.Subject == q.Subject })
}

// ReportTo passes on all problems. With it a part can keep a Board of its own, whose problems end together when the Board of the node
// stops watching it.
func (b *Board) ReportTo(report Report) {
	for _, p := range b.Problems() {
		report(p)
	}
}
