package copier

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/memory"
	"gregor/internal/base/wake"
	"gregor/internal/storage/replica"
)

const (
	// longPoll is how long the source may hold a read. A partition that joins the lane waits for
	// it.
	longPoll = 500 * time.Millisecond
	// shortPoll applies while a partition of the lane waits for its own followers.
	shortPoll = 10 * time.Millisecond
	// backlogBytes is the estimated lag above which a partition belongs in a backlog lane.
	backlogBytes = 1 << 20
	// usualOffsetBytes stands for the size of an offset until a partition has had a batch.
	usualOffsetBytes = 1000
	// staysBehind is how long a partition must have been better before it leaves a lane for those
	// that are behind.
	staysBehind = 30 * time.Second
	// sweepEvery is how often a lane looks for such partitions.
	sweepEvery = 5 * time.Second
	// idleLane is how long a lane without partitions keeps its connection.
	idleLane = 2 * longestPause

	// The size of a read grows until the round trip is a small part of its time, and shrinks if it
	// takes long. Small reads stay in the processor's cache, and do not time out on a slow link.
	leastReadBytes     = 1 << 20
	mostReadBytes      = 48 << 20
	roundTripsPerRead  = 16
	longestRead        = 4 * time.Second
	allReadsUsualBytes = 256 << 20
	// firstBacklogBytes lets the first reads of all backlog lanes cross a link of 2 Mbit/s in time.
	firstBacklogBytes = 256 << 10
)

// Budget shares the memory for reads among the lanes of all mirrors. The zero value is ready.
type Budget struct{ lanes atomic.Int64 }

func (b *Budget) share() int {
	return memory.Fit(allReadsUsualBytes) / int(max(b.lanes.Load(), 1))
}

// lane reads some partitions from one server, and appends their batches.
type lane struct {
	*run
	laneKey
	woken chan struct{}

	// Copier.mu guards these fields.
	size     int
	arrived  []*partition
	recalled []*partition
	// drainedAt is when the source last sent all that it had for the lane's partitions.
	drainedAt time.Time

	// The other fields belong to the lane's goroutine.
	members map[Key]*partition
	// moved has the members that need a new position, and starting those whose log start must rise.
	moved, starting map[*partition]struct{}
	// looks has the members that are not read, each with the reason, which is nil in a pause.
	looks     map[*partition]error
	dropped   []Key
	readBytes int
	sweptAt   time.Time
}

func newLane(r *run, key laneKey) *lane {
	l := &lane{
		run: r, laneKey: key, woken: make(chan struct{}, 1), readBytes: leastReadBytes,
		members: map[Key]*partition{}, moved: map[*partition]struct{}{}, starting: map[*partition]struct{}{}, looks: map[*partition]error{},
	}
	if key.kind.isBehind() {
		l.readBytes = firstBacklogBytes
	}
	return l
}

func (l *lane) wakeUp() { wake.Up(l.woken) }

// work reads until the stream fails, ctx ends, or the lane has long been empty.
func (l *lane) work(ctx context.Context) {
	l.budget.lanes.Add(1)
	defer l.budget.lanes.Add(-1)
	stream, err := l.Source.Open(ctx, l.server)
	if err == nil {
		defer stream.Close()
	}
	for err == nil && l.admit(ctx) {
		err = l.read(ctx, stream)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.lanes, l.laneKey)
	for _, p := range slices.Concat(l.arrived, slices.Collect(maps.Values(l.members))) {
		p.cursor.restart()
		if err == nil || ctx.Err() != nil {
			l.release(p, p.cursor.Err, 0)
		} else {
			l.fail(p, err)
		}
	}
}

// admit takes in the partitions that have arrived, and gives back those that were recalled. It
// waits while the lane is empty, and returns false if the lane should end.
func (l *lane) admit(ctx context.Context) bool {
	for ctx.Err() == nil {
		l.mu.Lock()
		for _, p := range l.arrived {
			// An earlier leader epoch of the partition may still be a member.
			if old := l.members[p.key]; old != nil {
				l.release(old, nil, 0)
			}
			l.members[p.key] = p
			l.moved[p] = struct{}{}
		}
		l.arrived = nil
		for _, p := range l.recalled {
			if p.lane == l {
				p.cursor.restart()
				l.release(p, p.cursor.Err, 0)
			}
		}
		l.recalled = nil
		l.mu.Unlock()
		if len(l.members) > 0 {
			return true
		}
		select {
		case <-l.woken:
		case <-time.After(idleLane):
			return false
		case <-ctx.Done():
		}
	}
	return false
}

// release gives a partition back to the planner, which assigns it again after the pause. mu is
// held.
func (l *lane) release(p *partition, err error, pause time.Duration) {
	now := time.Now()
	if p.isSynced {
		p.cursor.syncedAt(l.drainedAt)
	}
	l.show(p, err, now)
	if l.members[p.key] == p {
		delete(l.members, p.key)
		l.dropped = append(l.dropped, p.key)
	}
	delete(l.moved, p)
	delete(l.starting, p)
	delete(l.looks, p)
	l.size--
	p.lane = nil
	if p.endedAt.IsZero() {
		p.dueAt = now.Add(pause)
		l.waiting[p] = struct{}{}
		wake.Up(l.wake)
	}
}

// fail releases a partition after an error. It is located again. mu is held.
func (l *lane) fail(p *partition, err error) {
	p.server = -1
	l.release(p, err, p.pauses.Next())
}

// read sends one request, and handles its response.
func (l *lane) read(ctx context.Context, stream Stream) error {
	req := l.request()
	began := time.Now()
	resp, err := stream.Read(ctx, req)
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	now := time.Now()
	received := 0
	mayReuse := true
	for i := range resp.Parts {
		received += len(resp.Parts[i].Batches)
		err := l.take(&resp.Parts[i], resp.ChecksEpochs, now)
		mayReuse = mayReuse && !errors.Is(err, replica.ErrLeftBehind)
	}
	if mayReuse && resp.Release != nil {
		resp.Release()
	}
	isFull := received > req.MaxBytes/2
	if isFull {
		l.resize(now.Sub(began), stream.RoundTrip())
	}
	l.tidy(now, !isFull && resp.Pause == 0)
	if pause := max(resp.Pause, l.pay(received)); pause > 0 {
		clock.Sleep(ctx, pause)
	}
	return nil
}

// pay charges a read to the rate limit, and returns how long the lane must pause.
func (l *lane) pay(bytes int) time.Duration {
	if l.Rate == 0 || bytes == 0 {
		return 0
	}
	debt := l.limit.charge(bytes, l.Rate, time.Now())
	if l.kind.isBehind() {
		return debt
	}
	return debt - headStart
}

// request returns what has changed since the last request.
func (l *lane) request() Request {
	req := Request{Wait: longPoll, MaxBytes: min(l.readBytes, l.budget.share()), PartitionBytes: mostReadBytes}
	if l.kind != backlogLane {
		req.PartitionBytes = leastReadBytes
	}
	if l.Rate > 0 {
		// One read of each lane together takes a second's worth of bytes.
		l.mu.Lock()
		share := l.Rate / int64(len(l.lanes))
		l.mu.Unlock()
		req.MaxBytes = int(min(int64(req.MaxBytes), max(share, 1)))
	}
	for p := range l.moved {
		offset, epoch, err := p.cursor.position()
		switch {
		case errors.Is(err, errFollowersBehind):
			l.dropped = append(l.dropped, p.key)
			req.Wait = shortPoll
			l.mu.Lock()
			p.isSynced = false
			l.mu.Unlock()
			continue
		case err != nil, l.IsPaused:
			l.dropped = append(l.dropped, p.key)
			l.looks[p] = err
			req.Look = append(req.Look, p.key)
		default:
			req.Set = append(req.Set, Position{p.key, offset, epoch})
		}
		delete(l.moved, p)
	}
	if len(l.starting) > 0 || len(req.Look) > 0 {
		req.Wait = shortPoll
	}
	req.Drop, l.dropped = l.dropped, nil
	return req
}

// take handles the news about one partition.
func (l *lane) take(part *Part, checksEpochs bool, now time.Time) error {
	p := l.members[part.Key]
	if p == nil {
		return nil
	}
	obstacle, isLook := l.looks[p]
	asked := p.cursor.asked
	appended := 0
	err := part.Err
	switch {
	case err != nil:
		p.cursor.restart()
	case isLook:
		p.cursor.look(part, now)
		err = obstacle
	default:
		if p.isSynced { // Only this goroutine writes the field while the partition is a member.
			p.cursor.syncedAt(l.drainedAt)
		}
		appended, err = p.cursor.take(part, checksEpochs, now)
		l.copied.Add(int64(appended))
		if appended > 0 && p.cursor.end > asked {
			p.offsetBytes = float64(appended) / float64(p.cursor.end-asked)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p.isSynced = false
	switch {
	case err != nil:
		l.fail(p, err)
		return err
	case isLook:
		l.release(p, nil, longestPause)
		return nil
	}
	p.pauses.Reset()
	p.noteLag(now)
	if p.kindOfLane(now) > l.kind || l.kind == arrivalLane && p.cursor.IsVerified {
		l.release(p, nil, 0)
		return nil
	}
	l.show(p, nil, now)
	if asked != p.cursor.end || !p.cursor.IsVerified {
		l.moved[p] = struct{}{}
	}
	if p.cursor.SourceStart > p.cursor.raisedTo {
		l.starting[p] = struct{}{}
	}
	return nil
}

// noteLag remembers whether the last answer has left the partition behind, and by how much.
func (p *partition) noteLag(now time.Time) {
	offsets := p.cursor.SourceEnd - max(p.cursor.end, p.cursor.SourceStart)
	if offsets > 0 {
		p.behindAt = now
	}
	if float64(offsets)*cmp.Or(p.offsetBytes, usualOffsetBytes) > backlogBytes {
		p.backlogAt = now
	}
}

// resize adapts the size of the reads after a full one.
func (l *lane) resize(took, roundTrip time.Duration) {
	switch {
	case took > longestRead:
		l.readBytes = max(l.readBytes/2, leastReadBytes/16)
	case took < min(roundTripsPerRead*roundTrip, longestRead/4), l.readBytes < leastReadBytes:
		l.readBytes = min(l.readBytes*4, mostReadBytes)
	}
}

// tidy does the work that needs no news from the source.
func (l *lane) tidy(now time.Time, isDrained bool) {
	for p := range l.starting {
		if p.cursor.followStart() {
			delete(l.starting, p)
		} else if _, err := p.cursor.target.Position(); err != nil {
			l.moved[p] = struct{}{} // The next request finds the error.
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if isDrained {
		l.drainedAt = now
	}
	if !l.kind.isBehind() || now.Sub(l.sweptAt) < sweepEvery {
		return
	}
	l.sweptAt = now
	for _, p := range l.members {
		if p.kindOfLane(now) < l.kind {
			l.release(p, nil, 0)
		}
	}
}
