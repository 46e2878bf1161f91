package health

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Problem is a lasting fault of a node. Kind and Subject together identify it.
type Problem struct {
	Kind Kind
	// Subject names the affected partition, directory, listener or node, and may be empty. It
	// becomes the value of a metric label, so it must stay the same while the problem lasts, and
	// clients must not be able to create many different subjects.
	Subject string
	// Detail describes the cause, with figures. It must not contain secrets or the contents of
	// records.
	Detail string
	// Since is when the problem began, or zero if that is unknown. A problem of unknown age is
	// shown at once, even if its Kind is normally shown only after a delay.
	Since time.Time
}

// Report is the callback that a watcher calls once for each of its problems.
type Report func(Problem)

// Board collects the problems of a node. The zero value is ready for use. A nil Board accepts all
// calls and stores nothing.
//
// A Board takes no other lock while it holds its own, so Set and Clear may be called under any
// lock.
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

// Set records a problem until Clear is called. If the problem is already set, Set updates its
// detail and keeps its start time.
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

// Clear removes a problem that was recorded by Set. It does nothing if there is no such problem.
func (b *Board) Clear(kind Kind, subject string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.set, key{kind, subject})
}

// Track records the result of an attempt: an error sets the problem, and nil clears it.
func (b *Board) Track(kind Kind, subject string, err error) {
	if err == nil {
		b.Clear(kind, subject)
		return
	}
	b.Set(kind, subject, err.Error())
}

// Watch registers a callback, look, that reports a component's problems. The Board calls it on each
// query, until stop is called. Calls may overlap, and a call may still be running when stop
// returns.
//
// The callback must not wait for a disk, another node or an event loop, because it is needed most
// when these hang. If it cannot avoid reading a disk, it must give up after one second.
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

// Include makes b also report the current and future problems of other.
func (b *Board) Include(other *Board) { b.Watch(other.ReportTo) }

// Problems returns all problems, however recent, sorted by kind and subject. Of two reports of the
// same problem, it keeps the one that began earlier. It runs the callbacks of [Board.Watch], each
// of which may block for a second.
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
		return cmp.Or(cmp.Compare(p.Kind, q.Kind), cmp.Compare(p.Subject, q.Subject),
			p.Since.Compare(q.Since), cmp.Compare(p.Detail, q.Detail))
	})
	return slices.CompactFunc(all, func(p, q Problem) bool { return p.Kind == q.Kind && p.Subject == q.Subject })
}

// ReportTo calls report for each problem of b. Pass it to [Board.Watch] to show the problems of a
// component's Board on the node's Board. They all disappear from the node's Board when the watch
// stops.
func (b *Board) ReportTo(report Report) {
	for _, p := range b.Problems() {
		report(p)
	}
}
