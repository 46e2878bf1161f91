package client

import (
	"slices"

	"gregor/internal/zookeeper/proto"
)

// WatchKind is the type of a watch, which the client needs to restore the watch after a reconnect.
type WatchKind int

const (
	DataWatch WatchKind = iota
	ExistWatch
	ChildWatch
	PersistentWatch
	RecursiveWatch
)

// Removed returns the name of the event that reports the removal of a watch of this kind
// (ZooKeeper's Watcher.Event.EventType).
func (k WatchKind) Removed() string {
	switch k {
	case ChildWatch:
		return "ChildWatchRemoved"
	case PersistentWatch, RecursiveWatch:
		return "PersistentWatchRemoved"
	}
	return "DataWatchRemoved"
}

// watches contains the watched paths of a session, including the chroot. The client sends them to
// the server again after a reconnect.
type watches map[WatchKind]map[string]bool

func (w watches) set(kind WatchKind, path string) {
	if w[kind] == nil {
		w[kind] = map[string]bool{}
	}
	w[kind][path] = true
}

// fired removes the watches that an event has triggered. Persistent ones stay.
func (w watches) fired(event proto.EventType, path string) {
	used := map[proto.EventType][]WatchKind{
		proto.EventNodeCreated:         {DataWatch, ExistWatch},
		proto.EventNodeDataChanged:     {DataWatch, ExistWatch},
		proto.EventNodeDeleted:         {DataWatch, ExistWatch, ChildWatch},
		proto.EventNodeChildrenChanged: {ChildWatch},
	}
	for _, kind := range used[event] {
		delete(w[kind], path)
	}
}

// remove deletes the watches of the given kinds on path, and returns the kinds that were set.
func (w watches) remove(path string, kinds ...WatchKind) (removed []WatchKind) {
	for _, kind := range kinds {
		if w[kind][path] {
			delete(w[kind], path)
			removed = append(removed, kind)
		}
	}
	return removed
}

// request returns the request that restores all watches after a reconnect, or nil if there are no
// watches.
func (w watches) request(lastZxid int64) *proto.SetWatchesRequest {
	r := &proto.SetWatchesRequest{Type: proto.OpSetWatches2, RelativeZxid: lastZxid}
	n := 0
	for kind, list := range map[WatchKind]*[]string{
		DataWatch: &r.Data, ExistWatch: &r.Exist, ChildWatch: &r.Child,
		PersistentWatch: &r.Persistent, RecursiveWatch: &r.PersistentRecursive,
	} {
		for path := range w[kind] {
			*list = append(*list, path)
			n++
		}
	}
	if n == 0 {
		return nil
	}
	return r
}

// Watch records a watch that the server has accepted, so that it is restored after a reconnect.
func (c *Client) Watch(kind WatchKind, path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watches.set(kind, path)
}

func (c *Client) Watching(path string, kinds ...WatchKind) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(kinds, func(k WatchKind) bool { return c.watches[k][path] })
}

func (c *Client) Unwatch(path string, kinds ...WatchKind) []WatchKind {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.watches.remove(path, kinds...)
}
