package copier

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/clock"
)

const (
	// longestPause is the time between two attempts of a partition that keeps failing, and between
	// two looks at the offsets of a paused partition.
	longestPause = 2 * time.Second
	// shortestPlan lets partitions that arrive together share a question to the source.
	shortestPlan = 10 * time.Millisecond
	// relocateEvery is how often all partitions are located again. A leader of the source that is
	// cut off from its controller goes on answering that there is nothing new.
	relocateEvery = 30 * time.Second
)

// laneKind says how far the partitions of a lane are behind.
type laneKind int8

const (
	arrivalLane  laneKind = iota // That is unknown.
	currentLane                  // They are up to date.
	overflowLane                 // They are a little behind: one connection was not enough.
	backlogLane                  // They are more than backlogBytes behind.
)

// lanesPerServer limits the lanes of each kind. Apache Kafka by default sends only 100 KB in a
// round trip on each connection.
var lanesPerServer = [...]int{arrivalLane: 1, currentLane: 1, overflowLane: 8, backlogLane: 32}

func (k laneKind) isBehind() bool { return k >= overflowLane }

// run is the work of a Copier under one set of settings.
type run struct {
	*Copier
	Settings
	limit   rateLimit
	ended   chan struct{}
	reading sync.WaitGroup

	lanes map[laneKey]*lane // Copier.mu guards lanes.
}

// laneKey identifies a lane.
type laneKey struct {
	server int32
	kind   laneKind
	number int
}

func newRun(c *Copier, s Settings) *run {
	return &run{Copier: c, Settings: s, ended: make(chan struct{}), lanes: map[laneKey]*lane{}}
}

// plan gives the waiting partitions to lanes, until ctx ends. When it returns, all partitions wait.
func (r *run) plan(ctx context.Context) {
	defer r.reading.Wait()
	r.mu.Lock()
	for p := range r.waiting {
		p.server, p.dueAt = -1, time.Time{}
		p.isSynced = false
	}
	r.mu.Unlock()
	relocateAt := time.Now().Add(relocateEvery)
	for ctx.Err() == nil {
		isRelocating := !time.Now().Before(relocateAt)
		if isRelocating {
			relocateAt = time.Now().Add(relocateEvery)
		}
		unlocated, next := r.assignDue(ctx, isRelocating, relocateAt)
		if len(unlocated) > 0 {
			r.locate(ctx, unlocated)
		} else {
			timer := time.NewTimer(time.Until(next))
			select {
			case <-r.wake:
			case <-timer.C:
			case <-ctx.Done():
			}
			timer.Stop()
		}
		clock.Sleep(ctx, shortestPlan)
	}
}

// assignDue gives the due partitions whose server is known to lanes. It returns the partitions to
// locate, and when the next one is due, at the latest the given time.
func (r *run) assignDue(ctx context.Context, isRelocating bool, latest time.Time) (unlocated []*partition, next time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if isRelocating {
		for key, p := range r.partitions {
			switch {
			case p.endedAt.IsZero() && p.server >= 0:
				unlocated = append(unlocated, p)
			case !p.endedAt.IsZero() && now.Sub(p.endedAt) > keepProgress:
				delete(r.partitions, key)
			}
		}
	}
	next = latest
	for p := range r.waiting {
		switch {
		case p.dueAt.After(now):
			if p.dueAt.Before(next) {
				next = p.dueAt
			}
		case p.server < 0:
			unlocated = append(unlocated, p)
		default:
			r.assign(ctx, p, now)
		}
	}
	return unlocated, next
}

// locate asks the source for the servers of partitions. One that is in the lane of another server
// is called back.
func (r *run) locate(ctx context.Context, partitions []*partition) {
	keys := make([]Key, len(partitions))
	for i, p := range partitions {
		keys[i] = p.key
	}
	locations := r.Source.Locate(ctx, keys)
	if ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for i, p := range partitions {
		found := locations[i]
		switch {
		case !p.endedAt.IsZero():
		case p.lane != nil:
			if found.Err != nil || found.Server != p.lane.server {
				p.server = -1
				p.lane.recalled = append(p.lane.recalled, p)
			}
		case found.Err != nil:
			r.show(p, found.Err, now)
			p.server = -1
			p.dueAt = now.Add(p.pauses.Next())
		default:
			p.server = found.Server
		}
	}
}

// assign moves a partition from the planner to a lane. mu is held.
func (r *run) assign(ctx context.Context, p *partition, now time.Time) {
	key := r.leastBusy(p.server, p.kindOfLane(now))
	l := r.lanes[key]
	if l == nil {
		l = newLane(r, key)
		r.lanes[key] = l
		r.reading.Go(func() { l.work(ctx) })
	}
	delete(r.waiting, p)
	p.lane = l
	p.isSynced = false
	l.size++
	l.arrived = append(l.arrived, p)
	l.wakeUp()
}

// kindOfLane returns where a partition belongs. Copier.mu is held.
func (p *partition) kindOfLane(now time.Time) laneKind {
	switch {
	case now.Sub(p.backlogAt) < staysBehind:
		return backlogLane
	case now.Sub(p.behindAt) < staysBehind:
		return overflowLane
	case p.isSynced:
		return currentLane
	}
	return arrivalLane
}

// leastBusy returns the lane of a kind that has the fewest partitions. mu is held.
func (r *run) leastBusy(server int32, kind laneKind) (best laneKey) {
	fewest := -1
	for number := range lanesPerServer[kind] {
		key := laneKey{server, kind, number}
		l := r.lanes[key]
		if l == nil {
			return key
		}
		if fewest < 0 || l.size < fewest {
			best, fewest = key, l.size
		}
	}
	return best
}
