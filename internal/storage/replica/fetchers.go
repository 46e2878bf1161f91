package replica

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchers are the fetchers of a Manager: for each broker that leads one of its partitions, num.replica.fetchers of them for
// each log directory, because a fetcher waits for the disk. They are kept; without partitions they have no connection.
type fetchers struct {
	manager     *Manager
	brokerEpoch atomic.Int64 // at the last tick
	anyStaysOut atomic.Bool  // see full.go

	mu     sync.Mutex
	byKey  map[fetcherKey]*fetchLoop
	closed bool
}

type fetcherKey struct {
	broker int32
	index  int
	dir    metadata.UUID
}

func (m *Manager) fetching() Fetching {
	if m.o.Fetching == nil {
		return DefaultFetching()
	}
	return m.o.Fetching()
}

// follow starts the fetches of a partition.
func (fs *fetchers) follow(f *follower) {
	if f.staysOut {
		fs.anyStaysOut.Store(true)
	}
	if f.leader != metadata.NoLeader && f.leader != f.p.nodeID {
		fs.tell(f, true)
	}
}

// leave ends the fetches of a partition. The change of the role has waited for running appends.
func (fs *fetchers) leave(f *follower) { fs.tell(f, false) }

func (fs *fetchers) tell(f *follower, follow bool) {
	if fs.manager.o.Connect == nil && !fs.manager.o.Inline {
		return
	}
	index := 0
	if n := fs.manager.fetching().Fetchers; n > 1 && !fs.manager.o.Inline {
		index = int((uint64(binary.BigEndian.Uint32(f.p.id[12:])) + uint64(f.p.index)) % uint64(n))
	}
	fs.mu.Lock()
	if fs.closed {
		fs.mu.Unlock()
		return
	}
	if !follow {
		// num.replica.fetchers may have changed: tell all of them.
		var all []*fetchLoop
		for key, l := range fs.byKey {
			if key.broker == f.leader {
				all = append(all, l)
			}
		}
		fs.mu.Unlock()
		for _, l := range all {
			l.tell(f, false)
		}
		return
	}
	key := fetcherKey{broker: f.leader, index: index}
	if !fs.manager.o.Inline {
		key.dir = f.p.dir()
	}
	l := fs.byKey[key]
	if l == nil {
		l = newFetchLoop(fs.manager, f.leader)
		if fs.byKey == nil {
			fs.byKey = make(map[fetcherKey]*fetchLoop)
		}
		fs.byKey[key] = l
		if !fs.manager.o.Inline {
			l.start()
		}
	}
	fs.mu.Unlock()
	l.tell(f, true)
}

func (fs *fetchers) close() {
	fs.mu.Lock()
	fs.closed = true
	all := slices.Collect(maps.Values(fs.byKey))
	fs.mu.Unlock()
	for _, l := range all {
		l.cancel()
	}
	for _, l := range all {
		l.wg.Wait()
	}
}

// all returns the fetchers by broker.
func (fs *fetchers) all() []*fetchLoop {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	list := slices.Collect(maps.Values(fs.byKey))
	slices.SortFunc(list, func(a, b *fetchLoop) int { return cmp.Compare(a.machine.broker, b.machine.broker) })
	return list
}

// UnreachedLeaders returns the brokers to which a fetcher has tried to connect for at least this long. It waits for no disk.
func (m *Manager) UnreachedLeaders(atLeast time.Duration) (brokers []int32) {
	for _, l := range m.followers.all() {
		if since := l.connectingSince.Load(); since != nil && time.Since(*since) >= atLeast {
			brokers = append(brokers, l.machine.broker)
		}
	}
	return slices.Compact(brokers)
}

// fetchLoop runs one fetcher over a connection, in a goroutine that sleeps until something happens. The connection's goroutine
// handles ordinary responses itself and sends the next fetch: a switch between the two threads would delay requests with
// acks=all.
type fetchLoop struct {
	manager *Manager
	machine *fetcher
	cancel  context.CancelFunc
	ctx     context.Context
	woken   chan struct{}
	wg      sync.WaitGroup

	connectingSince atomic.Pointer[time.Time] // nil while it has a connection, or needs none

	mu             sync.Mutex
	pendingChanges []followChange
	responses      []fetchReply
	continued      []tierResult

	driving    sync.Mutex // guards the machine and what follows
	remote     Remote
	generation int       // of the connection
	connectAt  time.Time // not before
	failures   int
	reported   bool      // the failures are among the manager's
	next       time.Time // when the goroutine continues without an event; zero: never
	connErr    error     // why the connection must be closed
}

// followChange is a change of the metadata for a fetcher.
type followChange struct {
	f      *follower
	follow bool
}

// tierResult is the end of an attempt to continue after remote records.
type tierResult struct {
	d   *followedPartition
	err error
}

// fetchReply is a response for the fetcher's goroutine.
type fetchReply struct {
	generation int
	resp       kmsg.Response
	release    func() // may be nil
	err        error
}

func newFetchLoop(m *Manager, broker int32) *fetchLoop {
	l := &fetchLoop{manager: m, machine: newFetcher(m, broker), woken: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(m.ticker.ctx)
	l.machine.startAfterTier = l.startAfterTier
	return l
}

func (l *fetchLoop) startAfterTier(d *followedPartition) {
	l.manager.startAfterTier(d.f, d.tierStart, func(err error) {
		l.mu.Lock()
		l.continued = append(l.continued, tierResult{d, err})
		l.mu.Unlock()
		l.wake()
	})
}

func (l *fetchLoop) start() { l.wg.Go(l.run) }

func (l *fetchLoop) wake() { wake.Up(l.woken) }

func (l *fetchLoop) tell(f *follower, follow bool) {
	l.mu.Lock()
	l.pendingChanges = append(l.pendingChanges, followChange{f, follow})
	l.mu.Unlock()
	l.wake()
}

func (l *fetchLoop) reply(r fetchReply) {
	if l.driving.TryLock() {
		taken := l.takeNow(r)
		l.driving.Unlock()
		if taken {
			return
		}
	}
	l.mu.Lock()
	l.responses = append(l.responses, r)
	l.mu.Unlock()
	l.wake()
}

// takeNow handles a response and sends the next requests, and waits for nothing but the disk. It returns false if the fetcher's
// goroutine must do it. driving is held.
func (l *fetchLoop) takeNow(r fetchReply) bool {
	if r.err != nil || r.generation != l.generation || l.remote == nil || l.connErr != nil || l.waiting() {
		return false
	}
	l.handle(r)
	var at time.Time
	if l.connErr == nil {
		at = l.sendAll()
	}
	if l.connErr != nil || !l.machine.wanted() || !at.Equal(l.next) {
		l.wake()
	}
	return true
}

// waiting reports whether the fetcher's goroutine has something to handle first.
func (l *fetchLoop) waiting() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.pendingChanges)+len(l.responses) > 0
}

func (l *fetchLoop) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	defer func() {
		l.driving.Lock()
		defer l.driving.Unlock()
		l.disconnect(nil)
		l.take() // releases the memory of the last responses
	}()
	for l.ctx.Err() == nil {
		l.driving.Lock()
		l.take()
		l.next = l.drive()
		wait := time.Hour
		if !l.next.IsZero() {
			wait = max(l.next.Sub(l.manager.now()), 0)
		}
		l.driving.Unlock()
		timer.Reset(wait)
		select {
		case <-l.ctx.Done():
		case <-l.woken:
		case <-timer.C:
		}
	}
}

// changes applies the changes of the metadata, and the results of the remote tier.
func (l *fetchLoop) changes() {
	l.mu.Lock()
	told := l.pendingChanges
	l.pendingChanges = nil
	continued := l.continued
	l.continued = nil
	l.mu.Unlock()
	now := l.manager.now()
	for _, c := range told {
		if c.follow {
			l.machine.add(c.f, now)
		} else {
			l.machine.remove(c.f)
		}
	}
	for _, r := range continued {
		l.machine.continued(r.d, r.err, now)
	}
}

// take handles changes and responses.
func (l *fetchLoop) take() {
	l.changes()
	l.mu.Lock()
	responses := l.responses
	l.responses = nil
	l.mu.Unlock()
	l.endBroken()
	for _, r := range responses {
		l.handle(r)
		l.endBroken()
	}
}

// handle passes a response to the fetcher, and notes if the connection must be closed.
func (l *fetchLoop) handle(r fetchReply) {
	if r.generation == l.generation && l.remote != nil {
		err := r.err
		if err == nil {
			err = l.machine.received(r.resp, l.manager.now())
		}
		l.connErr = err
		if err == nil {
			l.failures = 0
			l.withdrawFailure()
		}
	}
	if r.release != nil {
		r.release()
	}
}

func (l *fetchLoop) endBroken() {
	if err := l.connErr; err != nil {
		l.connErr = nil
		l.disconnect(err)
	}
}

// minConnectPause is the first pause after a connection failed.
const minConnectPause = 20 * time.Millisecond

// connectTimeout limits one attempt, because the broker may return with another address.
const connectTimeout = 5 * time.Second

// drive connects if there is something to fetch, and sends requests. It returns when it must run again without an event; zero
// for never.
func (l *fetchLoop) drive() time.Time {
	if !l.machine.wanted() {
		l.withdrawFailure()
		l.connectingSince.Store(nil)
		if l.remote != nil {
			l.disconnect(nil)
		}
		return time.Time{}
	}
	if l.remote == nil && !l.connect() {
		return l.connectAt
	}
	return l.sendAll()
}

// sendAll sends all requests that can be sent, and returns when the next one is due without an event.
func (l *fetchLoop) sendAll() time.Time {
	for {
		req := l.machine.next(l.manager.now())
		if req == nil {
			return l.machine.deadline()
		}
		l.send(req)
	}
}

func (l *fetchLoop) connect() bool {
	if l.manager.now().Before(l.connectAt) {
		return false
	}
	ctx, cancel := context.WithTimeout(l.ctx, connectTimeout)
	defer cancel()
	l.connectingSince.CompareAndSwap(nil, new(time.Now()))
	remote, err := l.manager.o.Connect(ctx, l.machine.broker)
	if err != nil {
		l.pause(err)
		return false
	}
	l.connectingSince.Store(nil)
	l.remote = remote
	l.generation++
	l.machine.connected(remote.LacksTiering())
	return true
}

func (l *fetchLoop) pause(cause error) {
	pause := l.manager.fetching().Backoff
	if l.failures < 16 {
		pause = min(pause, minConnectPause<<l.failures)
	}
	l.failures++
	l.reported = true
	l.manager.failures.Note(health.ReplicationFailed, l.subject(), cause.Error())
	l.connectAt = l.manager.now().Add(pause)
	if l.failures == 3 && l.ctx.Err() == nil { // if the leader has just failed, there is soon another one
		l.manager.logger.Warn("cannot fetch from the leader; trying again", "leader", l.machine.broker, "error", cause.Error(), "retry_in", pause)
	}
}

// subject names the leader in a problem.
func (l *fetchLoop) subject() string { return fmt.Sprint("from broker ", l.machine.broker) }

// withdrawFailure ends the problem of a connection that works again, or is no longer needed.
func (l *fetchLoop) withdrawFailure() {
	if l.reported {
		l.reported = false
		l.manager.failures.Clear(health.ReplicationFailed, l.subject())
	}
}

// disconnect closes the connection. After an error, the next connection waits.
func (l *fetchLoop) disconnect(cause error) {
	if l.remote == nil {
		return
	}
	l.remote.Close()
	l.remote = nil
	l.machine.connectionLost()
	if cause != nil {
		l.pause(cause)
	}
}

func (l *fetchLoop) send(req kmsg.Request) {
	generation := l.generation
	if f, ok := req.(*kmsg.FetchRequest); ok {
		l.remote.SendFetch(f, func(resp *kmsg.FetchResponse, release func(), err error) {
			l.reply(fetchReply{generation, resp, release, err})
		})
		return
	}
	l.remote.Send(req, func(resp kmsg.Response, err error) {
		l.reply(fetchReply{generation, resp, nil, err})
	})
}
