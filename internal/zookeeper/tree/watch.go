package tree

import (
	"slices"
	"strings"

	"gregor/internal/zookeeper/proto"
)

// Watcher is the number that the caller assigned to a connection. Numbers are never reused while
// the process is running, and are below 1<<60.
type Watcher uint64

// Watches contains all watches. They are soft state and not in the log. If a connection breaks or
// the server restarts, they are lost. The client then sets them again with setWatches and gets the
// missed events.
//
// Unlike in ZooKeeper 3.8, a persistent and a one-shot watch of the same connection on the same
// path do not replace each other (ZOOKEEPER-4466).
//
// A watch needs 16 bytes if its path is already watched, and about a hundred more for a new path.
type Watches struct {
	paths     map[string]*watched
	watchers  map[Watcher]*watching
	total     int // number of one-shot and persistent watches, on data and on children
	recursive int
}

// watched is a path with its watches.
type watched struct {
	path string
	by   []watch // sorted by watcher, then by kind
}

// watch combines a watcher and the kind of its watch on one path.
type watch uint64

func makeWatch(w Watcher, k watchKind) watch { return watch(w)<<3 | watch(k) }

func (w watch) watcher() Watcher { return Watcher(w >> 3) }
func (w watch) kind() watchKind  { return watchKind(w & 7) }

// watchKind is one of ZooKeeper's six kinds of watches: on data or on children, and one-shot,
// persistent or recursive. A persistent or recursive watch is registered for both data and
// children.
type watchKind uint8

const (
	dataOnce watchKind = iota
	childOnce
	dataPersistent
	childPersistent
	dataRecursive
	childRecursive
)

func (k watchKind) child() bool     { return k&1 == 1 }
func (k watchKind) once() bool      { return k <= childOnce }
func (k watchKind) recursive() bool { return k >= dataRecursive }

// watching lists the paths that one watcher watches. Stale and duplicate paths are removed lazily,
// once len(paths) > 2*live.
type watching struct {
	paths []*watched
	live  int // number of watches
}

// NewWatches returns an empty set of watches.
func NewWatches() *Watches {
	return &Watches{paths: map[string]*watched{}, watchers: map[Watcher]*watching{}}
}

// Len returns the number of watches. As in ZooKeeper, a persistent watch counts twice: once for the
// data, and once for the children.
func (ws *Watches) Len() int { return ws.total }

// Fire calls yield for each pair of an event and a watcher that the event triggers. The calls
// follow the order of events, and within an event the order of the watchers' numbers. One-shot
// watches are removed before yield is called, so that a new watch is not confused with the fired
// watch. The caller must check whether a watcher may read the node.
func (ws *Watches) Fire(events []Event, yield func(Watcher, Event)) {
	var hit, deleted []Watcher
	for _, e := range events {
		switch e.Type {
		case proto.EventNodeChildrenChanged:
			hit = ws.trigger(hit[:0], e.Path, true, false)
		case proto.EventNodeDeleted:
			// A watcher of both data and children gets only one event for the deletion.
			hit = ws.trigger(hit[:0], e.Path, false, true)
			deleted = ws.trigger(deleted[:0], e.Path, true, true)
			hit = append(hit, deleted...)
		default:
			hit = ws.trigger(hit[:0], e.Path, false, true)
		}
		slices.Sort(hit)
		for i, w := range hit {
			if i == 0 || w != hit[i-1] {
				yield(w, e)
			}
		}
	}
}

// trigger appends the watchers of path to hit, and removes their one-shot watches. It selects child
// watches if child is set, and data watches otherwise. If recursive is set, it includes recursive
// watches on the path and its ancestors.
func (ws *Watches) trigger(hit []Watcher, path string, child, recursive bool) []Watcher {
	if p := ws.paths[path]; p != nil {
		fired := 0
		for _, w := range p.by {
			k := w.kind()
			if k.child() != child || k.recursive() && !recursive {
				continue
			}
			hit = append(hit, w.watcher())
			if k.once() {
				fired++
				ws.forget(w)
			}
		}
		if fired > 0 {
			p.by = slices.DeleteFunc(p.by, func(w watch) bool { return w.kind().once() && w.kind().child() == child })
			ws.shrink(p)
		}
	}
	if !recursive || ws.recursive == 0 {
		return hit
	}
	for parent := path; len(parent) > 1; {
		parent = parent[:max(strings.LastIndexByte(parent, '/'), 1)]
		p := ws.paths[parent]
		if p == nil {
			continue
		}
		for _, w := range p.by {
			if k := w.kind(); k.recursive() && k.child() == child {
				hit = append(hit, w.watcher())
			}
		}
	}
	return hit
}

// forget updates the counters for a watch that was removed from its path.
func (ws *Watches) forget(w watch) {
	ws.total--
	if w.kind().recursive() {
		ws.recursive--
	}
	if own := ws.watchers[w.watcher()]; own != nil {
		own.live--
		if own.live == 0 {
			delete(ws.watchers, w.watcher())
		}
	}
}

// shrink frees memory after watches were removed from p. If none are left, it removes p from
// ws.paths.
func (ws *Watches) shrink(p *watched) {
	if len(p.by) == 0 {
		p.by = nil
		delete(ws.paths, p.path)
	} else if cap(p.by) > 64 && len(p.by) < cap(p.by)/4 {
		p.by = slices.Clone(p.by)
	}
}

func (ws *Watches) once(wanted bool, w Watcher, k watchKind, path string) {
	if wanted {
		ws.add(w, k, path)
	}
}

// addPersistent handles addWatch. It returns false for an unknown mode.
func (ws *Watches) addPersistent(w Watcher, mode int32, path string) bool {
	switch mode {
	case proto.WatchPersistent:
		ws.add(w, dataPersistent, path)
		ws.add(w, childPersistent, path)
	case proto.WatchPersistentRecursive:
		ws.add(w, dataRecursive, path)
		ws.add(w, childRecursive, path)
	default:
		return false
	}
	return true
}

func (ws *Watches) add(w Watcher, k watchKind, path string) {
	p := ws.paths[path]
	if p == nil {
		path = strings.Clone(path)
		p = &watched{path: path}
		ws.paths[path] = p
	}
	entry := makeWatch(w, k)
	i, there := slices.BinarySearch(p.by, entry)
	if there {
		return
	}
	p.by = slices.Insert(p.by, i, entry)
	ws.total++
	if k.recursive() {
		ws.recursive++
	}
	own := ws.watchers[w]
	if own == nil {
		own = &watching{}
		ws.watchers[w] = own
	}
	own.live++
	own.paths = append(own.paths, p)
	if len(own.paths) >= 16 && len(own.paths) > 2*own.live {
		own.dropStalePaths(w)
	}
}

// dropStalePaths removes duplicate paths and paths that the watcher no longer watches.
func (own *watching) dropStalePaths(w Watcher) {
	own.paths = slices.DeleteFunc(own.paths, func(p *watched) bool { from, to := p.of(w); return from == to })
	slices.SortFunc(own.paths, func(a, b *watched) int { return strings.Compare(a.path, b.path) })
	own.paths = slices.Clip(slices.Compact(own.paths))
}

// of returns the range of the watcher's watches in p.by.
func (p *watched) of(w Watcher) (from, to int) {
	from, _ = slices.BinarySearch(p.by, makeWatch(w, 0))
	to, _ = slices.BinarySearch(p.by, makeWatch(w+1, 0))
	return from, to
}

// request handles checkWatches and removeWatches. It returns NoWatcher if the watcher has no watch
// of the type on the path.
func (ws *Watches) request(w Watcher, req *proto.WatchesRequest) proto.Code {
	if req.Watcher < proto.WatcherChildren || req.Watcher > proto.WatcherAny {
		return proto.MarshallingError
	}
	p := ws.paths[req.Path]
	if p == nil {
		return proto.NoWatcher
	}
	wanted := func(e watch) bool {
		return e.watcher() == w && (req.Watcher == proto.WatcherAny || e.kind().child() == (req.Watcher == proto.WatcherChildren))
	}
	if !slices.ContainsFunc(p.by, wanted) {
		return proto.NoWatcher
	}
	if req.Type == proto.OpRemoveWatches {
		for _, e := range p.by {
			if wanted(e) {
				ws.forget(e)
			}
		}
		p.by = slices.DeleteFunc(p.by, wanted)
		ws.shrink(p)
	}
	return proto.OK
}

// Remove removes a watcher with all its watches, when its connection is closed.
func (ws *Watches) Remove(w Watcher) {
	own := ws.watchers[w]
	if own == nil {
		return
	}
	delete(ws.watchers, w)
	for _, p := range own.paths {
		from, to := p.of(w)
		for _, e := range p.by[from:to] {
			ws.forget(e)
		}
		if from < to {
			p.by = slices.Delete(p.by, from, to)
			ws.shrink(p)
		}
	}
}
