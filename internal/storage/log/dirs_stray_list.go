package log

import (
	"iter"
	"slices"
)

// StraysIn yields the topic id and the partition of each stray log in a directory. The loop must not call the Dirs.
func (d *Dirs) StraysIn(path string) iter.Seq2[[16]byte, int32] {
	return func(yield func([16]byte, int32) bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for key, logs := range d.notOpen.strays {
			isHere := slices.ContainsFunc(logs, func(s strayLog) bool { return s.dir.path == path })
			if isHere && !yield(key.topicID, key.partition) {
				return
			}
		}
	}
}
