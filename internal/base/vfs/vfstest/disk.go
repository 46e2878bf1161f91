package vfstest

import (
	"maps"

	"gregor/internal/base/vfs"
)

type memDisk struct{ m *Mem }

// OpenDisk returns the same disk for every existing path, because a Mem simulates a single disk.
func (m *Mem) OpenDisk(name string) (vfs.Disk, error) {
	if _, err := m.Stat(name); err != nil {
		return nil, err
	}
	return memDisk{m}, nil
}

func (d memDisk) Sync() error {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	d.m.root.syncTree()
	return nil
}

func (memDisk) Reliable() bool { return true }
func (memDisk) Close() error   { return nil }

func (n *memNode) syncTree() {
	if !n.dir {
		data := n.written()
		n.syncedData, n.syncedSize = data[:len(data):len(data)], n.size
		return
	}
	n.syncedEntries, n.renamed = maps.Clone(n.entries), nil
	for _, e := range n.entries {
		e.syncTree()
	}
}
