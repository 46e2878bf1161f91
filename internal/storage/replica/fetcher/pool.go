package fetcher

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/ident"
)

// Pool holds the fetchers of a broker: up to num.replica.fetchers for each pair of a leader and a
// local log directory. Directories share no fetcher, because a fetcher waits for its appends, and a
// slow disk must not delay the other disks. A fetcher is never removed, but closes its connection
// while it has no partitions.
type Pool struct {
	o           Options
	brokerEpoch atomic.Int64 // brokerEpoch is the epoch that CheckBrokerEpoch saw last.
	wg          sync.WaitGroup

	mu    sync.Mutex
	loops map[loopKey]*loop
	// loopOf has the fetcher of each follower. The choice cannot be repeated, because
	// num.replica.fetchers may have changed.
	loopOf map[Follower]*loop
	closed bool
}

type loopKey struct {
	broker int32
	index  int
	dir    ident.UUID
}

// NewPool returns a Pool without fetchers.
func NewPool(o Options) *Pool {
	return &Pool{o: o, loops: make(map[loopKey]*loop), loopOf: make(map[Follower]*loop)}
}

// Add starts to fetch for a follower whose log is in the log directory dir. It does not block.
func (p *Pool) Add(f Follower, dir ident.UUID) {
	if p.o.Connect == nil && !p.o.Inline {
		return
	}
	a := f.Assignment()
	key := loopKey{broker: a.Leader}
	if !p.o.Inline {
		hash := uint64(binary.BigEndian.Uint32(a.ID.TopicID[12:])) + uint64(a.ID.Partition)
		key.index = int(hash % uint64(max(p.o.Config().Fetchers, 1)))
		key.dir = dir
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	// A role ends before Remove is called. So if f is still current, that call is yet to come.
	if p.closed || !f.IsCurrent() {
		return
	}
	l := p.loops[key]
	if l == nil {
		l = newLoop(&p.o, a.Leader)
		p.loops[key] = l
		if !p.o.Inline {
			p.wg.Go(l.run)
		}
	}
	p.loopOf[f] = l
	l.enqueue(f, followBegins)
}

// Remove stops fetching for a follower. It does not wait for the fetcher, which may still call the
// follower afterwards.
func (p *Pool) Remove(f Follower) { p.tell(f, followEnds) }

// Flushed tells a follower's fetcher that records have reached the disk after their append has
// returned. It does not block.
func (p *Pool) Flushed(f Follower) { p.tell(f, recordsFlushed) }

// Resume ends a follower's pause early, because the reason for its FetchDelay has ended. It does
// not block.
func (p *Pool) Resume(f Follower) { p.tell(f, delayEnded) }

func (p *Pool) tell(f Follower, event followEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.loopOf[f]; l != nil && !p.closed {
		l.enqueue(f, event)
	}
	if event == followEnds {
		delete(p.loopOf, f)
	}
}

// Close waits until all fetchers have stopped. The caller must end Options.Context first.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.wg.Wait()
}

// CheckBrokerEpoch wakes the fetchers if this broker has registered again since the last call. The
// broker cannot join an ISR until a fetch has carried its new epoch to the leader.
func (p *Pool) CheckBrokerEpoch() {
	epoch := p.o.BrokerEpoch()
	if p.brokerEpoch.Swap(epoch) == epoch {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.loops {
		l.wake()
	}
}

// Leaders returns the sorted ids of the brokers that the Pool fetches from, or has fetched from.
func (p *Pool) Leaders() []int32 { return p.leadersWhere(func(*loop) bool { return true }) }

// UnreachedLeaders returns the brokers to which a fetcher has been trying to connect for at least
// the given time.
func (p *Pool) UnreachedLeaders(atLeast time.Duration) []int32 {
	return p.leadersWhere(func(l *loop) bool {
		since := l.connectingSince.Load()
		return since != nil && time.Since(*since) >= atLeast
	})
}

func (p *Pool) leadersWhere(matches func(*loop) bool) (brokers []int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, l := range p.loops {
		if matches(l) {
			brokers = append(brokers, key.broker)
		}
	}
	slices.Sort(brokers)
	return slices.Compact(brokers)
}

// Machine returns the state machine that fetches from a broker, or nil if there is none. It first
// applies the changes that Add and Remove have queued. It may be called only by a simulation that
// drives the Pool itself (the Inline option).
func (p *Pool) Machine(broker int32) *Machine {
	p.mu.Lock()
	l := p.loops[loopKey{broker: broker}]
	p.mu.Unlock()
	if l == nil {
		return nil
	}
	l.applyChanges()
	return l.machine
}
