package vfstest

import "slices"

// span is a range of bytes.
type span struct{ from, to int64 }

// LoseSync simulates a failed fsync on Linux: the unsynced bytes can still be read, but later syncs
// do not write them. See vfs.LostSync.
func (f *memFile) LoseSync() {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	n := f.n
	n.lost = nil
	for i, b := range n.data {
		at := int64(i)
		if i < len(n.syncedData) && b == n.syncedData[i] {
			continue
		}
		if k := len(n.lost); k > 0 && n.lost[k-1].to == at {
			n.lost[k-1].to++
		} else {
			n.lost = append(n.lost, span{at, at + 1})
		}
	}
}

// clean removes a range from n.lost, because the range has been rewritten or truncated.
func (n *memNode) clean(from, to int64) {
	var rest []span
	for _, s := range n.lost {
		if s.from < from {
			rest = append(rest, span{s.from, min(s.to, from)})
		}
		if s.to > to {
			rest = append(rest, span{max(s.from, to), s.to})
		}
	}
	n.lost = rest
}

// written returns the content that a sync would make durable. The ranges in n.lost keep their
// previously synced bytes.
func (n *memNode) written() []byte {
	if len(n.lost) == 0 {
		return n.data
	}
	data := slices.Clone(n.data)
	for _, s := range n.lost {
		old := data[s.from:s.to]
		clear(old)
		copy(old, n.syncedData[min(s.from, int64(len(n.syncedData))):])
	}
	return data
}
