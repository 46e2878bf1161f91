package fetch

import "sync"

// inbox collects the partitions that have changed while their session had no long poll. A
// follower's session gets a change for each append and each new high watermark, and its mutex is
// held while a request visits all changed partitions. With the inbox, producers do not wait for it.
//
// No change is missed. Whatever decides by session.changed empties the inbox first. A long poll
// closes the inbox in the same step, so each later change takes the session's mutex and finds the
// poll.
type inbox struct {
	mu         sync.Mutex // also guards sessionPartition.isInInbox; take it after the session's mutex
	isClosed   bool
	partitions []*sessionPartition
}

// delivery is the result of inbox.add.
type delivery uint8

const (
	delivered delivery = iota
	deliveredBefore
	inboxClosed
)

func (b *inbox) add(p *sessionPartition) delivery {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.isClosed:
		return inboxClosed
	case p.isInInbox:
		return deliveredBefore
	}
	p.isInInbox = true
	b.partitions = append(b.partitions, p)
	return delivered
}

// emptyInbox marks the partitions in the inbox as changed. isPolling must be true if a long poll
// waits for changes, or is about to. The caller holds s.mu.
func (s *session) emptyInbox(isPolling bool) {
	b := &s.inbox
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isClosed = isPolling
	for _, p := range b.partitions {
		p.isInInbox = false
		p.noteWake()
	}
	clear(b.partitions)
	b.partitions = b.partitions[:0]
}
