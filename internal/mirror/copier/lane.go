package copier

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/clock"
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
	// longestStarvation is how long the source may hold back the batches of a partition, before
	// that is shown as an error.
	longestStarvation = time.Minute
)

var errStarved = errors.New("the source has more records, but has sent none of them for a minute. If they are in tiered storage, " +
	"check the source's store, and raise remote.fetch.max.wait.ms on its brokers")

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
	looks   map[*partition]error
	dropped []Key
	reads   readSize
	sweptAt time.Time
}

func newLane(r *run, key laneKey) *lane {
	l := &lane{
		run: r, laneKey: key, woken: make(chan struct{}, 1), reads: readSize{bytes: usualReadBytes},
		members: map[Key]*partition{}, moved: map[*partition]struct{}{}, starting: map[*partition]struct{}{}, looks: map[*partition]error{},
	}
	if key.kind.isBehind() {
		l.reads.bytes = firstBacklogBytes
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
	req := l.request(stream.RoundTrip())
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
	switch {
	case isFull:
		l.reads.noteFull(now.Sub(began), stream.RoundTrip(), now)
	case received == 0 && resp.Pause == 0 && l.kind.isBehind():
		l.starve(now.Sub(began), now)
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
	if l.kind == backlogLane {
		return debt
	}
	return debt - headStart
}

// request returns what has changed since the last request.
func (l *lane) request(roundTrip time.Duration) Request {
	req := Request{Wait: longPoll, MaxBytes: min(l.reads.bytes, l.budget.share()), PartitionBytes: mostReadBytes}
	sharing := lanesPerServer[l.kind]
	if l.kind == backlogLane {
		l.mu.Lock()
		sharing = len(l.lanes)
		l.mu.Unlock()
	} else {
		req.PartitionBytes = usualReadBytes
	}
	if l.Rate > 0 {
		share := burstBytes(l.Rate, roundTrip) / int64(sharing)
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
	if isLook || len(part.Batches) > 0 || p.cursor.end >= p.cursor.SourceEnd {
		p.starved = 0
	}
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

// starve handles a read without any batch. A member that is behind should have got one.
func (l *lane) starve(took time.Duration, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	isGivenUp := false
	for _, p := range l.members {
		if _, isMoved := l.moved[p]; !isMoved && max(p.cursor.asked, p.cursor.end) < p.cursor.SourceEnd {
			isGivenUp = true
			p.starved += took
			l.show(p, nil, now)
		}
	}
	if isGivenUp {
		l.reads.noteGivenUp(now)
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
