package tree

import (
	"iter"
	"maps"
	"slices"
)

// WatchCounts contains the totals that the wchs command reports. As in ZooKeeper, only data watches
// count.
type WatchCounts struct{ Watchers, Paths, Watches int }

// Counts computes the totals by visiting every watch.
func (ws *Watches) Counts() WatchCounts {
	var c WatchCounts
	watchers := map[Watcher]struct{}{}
	for _, by := range ws.ByPath() {
		c.Paths++
		c.Watches += len(by)
		for _, w := range by {
			watchers[w] = struct{}{}
		}
	}
	c.Watchers = len(watchers)
	return c
}

// ByPath returns the paths whose data is watched, in sorted order, with their watchers. The wchp
// and wchc commands print them.
func (ws *Watches) ByPath() iter.Seq2[string, []Watcher] {
	return func(yield func(string, []Watcher) bool) {
		for _, path := range slices.Sorted(maps.Keys(ws.paths)) {
			var by []Watcher
			for _, w := range ws.paths[path].by {
				if !w.kind().child() && (len(by) == 0 || by[len(by)-1] != w.watcher()) {
					by = append(by, w.watcher())
				}
			}
			if len(by) > 0 && !yield(path, by) {
				return
			}
		}
	}
}
