package lag

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"gregor/internal/protocol/ident"
)

// countBytesPerCall is how much of the logs one call of Inspect passes to count records.
const countBytesPerCall = 32 << 20

// A job takes ten times the memory of its question. So only a few calls of Inspect with many
// inquiries run at a time.
const (
	manyInquiries = 1000
	maxLargeCalls = 4
)

// Inspector answers questions from logs. It remembers what it has read, so a group that stands
// still costs hardly any reads. The zero value is ready, and safe for concurrent use.
type Inspector struct {
	mu        sync.Mutex // never held while a log is read
	histories recent[ident.TopicIDPartition, history]
	tallies   recent[tallyKey, tally]
	lanes     map[lane]chan struct{} // each holds a token while a goroutine reads
	large     chan struct{}          // holds a token for each running call with many inquiries
}

// tallyKey includes the leader epoch, because another leader may have other records.
type tallyKey struct {
	partition          ident.TopicIDPartition
	leaderEpoch        int32
	beyondStable       bool
	offset, assignedMs int64
}

func (q Inquiry) key() tallyKey {
	if q.Offset < 0 {
		return tallyKey{q.ID, q.LeaderEpoch, false, Unknown, q.SinceMs}
	}
	return tallyKey{q.ID, q.LeaderEpoch, q.Offset > q.Stable, q.Offset, 0}
}

// lane is a source of records that one goroutine reads at a time.
type lane struct {
	device string
	remote bool
}

// job is an inquiry in progress.
type job struct {
	Inquiry
	before, after point // the samples around the assignment, for a group without a commit
	start         tally // from where the log is read
	tally         tally // the best result so far; guarded by Inspector.mu
}

// Sample notes the last stable offset that a partition has now.
func (in *Inspector) Sample(id ident.TopicIDPartition, stable int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.sample(id, point{time.Now().UnixMilli(), stable})
}

func (in *Inspector) sample(id ident.TopicIDPartition, p point) history {
	h, _ := in.histories.get(id)
	h = h.with(p)
	in.histories.put(id, h, p.ms)
	return h
}

// Inspect returns the lag for each inquiry. When ctx ends, it returns what it knows, even if a read
// hangs. The result of such a read serves a later call.
func (in *Inspector) Inspect(ctx context.Context, inquiries []Inquiry) []Lag {
	if len(inquiries) > manyInquiries {
		tokens := in.largeCalls()
		select {
		case tokens <- struct{}{}:
			defer func() { <-tokens }()
		case <-ctx.Done():
			return onlyOffsets(inquiries)
		}
	}
	jobs, byLane := in.plan(inquiries)
	done := make(chan struct{}, len(byLane))
	for token, some := range byLane {
		go func() {
			in.work(ctx, token, some, countBytesPerCall/int64(len(byLane)*len(some)))
			done <- struct{}{}
		}()
	}
	for range byLane {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	nowMs := time.Now().UnixMilli()
	lags := make([]Lag, len(jobs))
	for i := range jobs {
		h, found := in.histories.get(jobs[i].ID)
		if !found { // The clock has jumped meanwhile.
			h = history{{nowMs, jobs[i].Stable}}
		}
		lags[i] = jobs[i].lag(jobs[i].tally, h, nowMs)
	}
	return lags
}

func (in *Inspector) largeCalls() chan struct{} {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.large == nil {
		in.large = make(chan struct{}, maxLargeCalls)
	}
	return in.large
}

// onlyOffsets answers inquiries for which there was no time.
func onlyOffsets(inquiries []Inquiry) []Lag {
	lags := make([]Lag, len(inquiries))
	for i, q := range inquiries {
		lags[i] = NotKnown()
		if q.Offset >= 0 {
			lags[i].Offsets = max(q.HighWatermark-q.Offset, 0)
		}
	}
	return lags
}

// plan begins each job from memory, and sorts those that need their log by the token of their lane.
func (in *Inspector) plan(inquiries []Inquiry) ([]job, map[chan struct{}][]*job) {
	in.mu.Lock()
	defer in.mu.Unlock()
	nowMs := time.Now().UnixMilli()
	jobs := make([]job, len(inquiries))
	byLane := map[chan struct{}][]*job{}
	for i, q := range inquiries {
		j := &jobs[i]
		j.Inquiry = q
		j.before, j.after = in.sample(q.ID, point{nowMs, q.Stable}).around(q.SinceMs)
		t, known := in.tallies.get(q.key())
		if !known {
			t = tally{from: q.Offset, next: q.Offset, begunMs: nowMs}
			if q.Offset < 0 && j.before.end == j.after.end {
				t.from = j.after.end
				t.next = j.after.end
			}
		}
		j.start = q.refreshed(t, nowMs)
		j.tally = j.start
		// A known record counts until the log has been read again. Otherwise a slow or hung disk
		// would end the alert about a group that hangs.
		if t.records > 0 && t.first.offset >= q.Start {
			j.tally = t
		}
		if known || q.Offset < 0 && q.SinceMs < nowMs {
			in.remember(j, nowMs)
		}
		if q.needsLog(j.start) {
			token := in.tokenOf(lane{q.Device, j.start.next < q.LocalStart})
			byLane[token] = append(byLane[token], j)
		}
	}
	return jobs, byLane
}

func (in *Inspector) tokenOf(l lane) chan struct{} {
	if in.lanes == nil {
		in.lanes = map[lane]chan struct{}{}
	}
	if in.lanes[l] == nil {
		in.lanes[l] = make(chan struct{}, 1)
	}
	return in.lanes[l]
}

func (in *Inspector) remember(j *job, nowMs int64) {
	if len(in.tallies.young) >= generationEntries {
		in.tallies.age(nowMs)
	}
	in.tallies.put(j.key(), j.tally, nowMs)
}

// work does the jobs of one lane until ctx ends. Their order is random, so that a lack of time does
// not always hit the same partitions. Concurrent calls take turns after each job.
func (in *Inspector) work(ctx context.Context, token chan struct{}, jobs []*job, countBytes int64) {
	for _, i := range rand.Perm(len(jobs)) {
		select {
		case token <- struct{}{}:
		case <-ctx.Done():
			return
		}
		t := jobs[i].run(ctx, countBytes)
		if t != jobs[i].start {
			in.mu.Lock()
			jobs[i].tally = t
			in.remember(jobs[i], time.Now().UnixMilli())
			in.mu.Unlock()
		}
		<-token
	}
}

func (j *job) run(ctx context.Context, countBytes int64) tally {
	t := j.start
	var err error
	if t.from < 0 {
		t.from, err = j.locate(ctx, j.before, j.after)
		t.next = max(t.from, j.Start)
	}
	if err == nil {
		t, err = j.read(ctx, t, countBytes)
	}
	t.failed = err != nil && !errors.Is(err, ctx.Err())
	return t
}
