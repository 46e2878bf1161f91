package logdirs

import (
	"slices"
	"strings"
	"sync"

	"gregor/internal/protocol/ident"
)

// Folded returns n with its topic name in lower case. On a case-insensitive file system, partitions
// with the same folded name would share a directory.
func Folded(n ident.TopicPartition) ident.TopicPartition {
	return ident.TopicPartition{Topic: strings.ToLower(n.Topic), Partition: n.Partition}
}

// nameLocks provides one lock per partition name. The locks are held during disk I/O, so a single
// lock would let one slow disk block the others.
type nameLocks struct {
	mu   sync.Mutex
	held map[ident.TopicPartition]chan struct{} // Each channel is closed when its lock is released.
}

// lock locks all the given partitions at once. It holds none of the locks while it waits, so
// callers cannot deadlock, in whatever order they list the partitions.
func (n *nameLocks) lock(names ...ident.TopicPartition) (unlock func()) {
	names = slices.Clone(names)
	for i := range names {
		names[i] = Folded(names[i])
	}
	released := make(chan struct{})
	for other := n.tryLock(names, released); other != nil; other = n.tryLock(names, released) {
		<-other
	}
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, name := range names {
			delete(n.held, name)
		}
		close(released)
	}
}

// tryLock locks all names and returns nil. If any name is already locked, it locks nothing, and
// returns a channel that is closed when that name is released.
func (n *nameLocks) tryLock(names []ident.TopicPartition, released chan struct{}) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range names {
		if other := n.held[name]; other != nil {
			return other
		}
	}
	if n.held == nil {
		n.held = map[ident.TopicPartition]chan struct{}{}
	}
	for _, name := range names {
		n.held[name] = released
	}
	return nil
}
