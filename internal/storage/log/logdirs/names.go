package logdirs

import (
	"slices"
	"strings"
	"sync"

	"gregor/internal/protocol/ident"
)

// Folded returns the name in lower case. Names that fold to the same one have the same path on a file system that ignores case.
func Folded(n ident.TopicPartition) ident.TopicPartition {
	return ident.TopicPartition{Topic: strings.ToLower(n.Topic), Partition: n.Partition}
}

// nameLocks has a lock for each name of a log. Its holder waits for a disk, so one lock for all would let one disk stop the others.
type nameLocks struct {
	mu   sync.Mutex
	held map[ident.TopicPartition]chan struct{} // closed at the release
}

// lock takes all names at once, and holds none while it waits. So callers need no order among names.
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

// tryLock takes the names and returns nil, or returns the channel of another holder.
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
