package broker

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
)

// remoteSearch is a search by timestamp in the remote segments of one partition.
type remoteSearch struct {
	find   func(context.Context) offsetAnswer
	answer *offsetAnswer // the response entry that receives the result
}

// searchQueue runs the remote searches of all ListOffsets requests on a limited number of workers.
// It serves the requests round-robin, so a request for thousands of partitions does not delay a
// small request.
type searchQueue struct {
	start  func(func()) bool              // runs a worker, unless the server is closed
	limits func() (workers, requests int) // remote.log.reader.threads and remote.log.reader.max.pending.tasks

	mu       sync.Mutex
	turns    []*searchingRequest // requests with searches that have not begun
	requests int                 // the number of unanswered requests
	workers  int

	expired atomic.Int64 // searches that were not done in time
}

// searchingRequest is a ListOffsets request that waits for searches in the remote tier.
// searchQueue.mu guards its fields, and the response entries that its searches fill in.
type searchingRequest struct {
	ctx      context.Context
	notBegun []remoteSearch
	notDone  int
	finish   func() // sends the response; nil once it has been called
}

// run queues the searches of a request and returns at once. It calls finish exactly once, when all
// searches are done or ctx ends. The searches do not modify the response after that.
func (q *searchQueue) run(ctx context.Context, searches []remoteSearch, finish func()) {
	r := &searchingRequest{ctx: ctx, notBegun: searches, notDone: len(searches), finish: finish}
	newWorkers, admitted := q.admit(r)
	if !admitted {
		for _, s := range searches {
			s.answer.ErrorCode = kerr.KafkaStorageError.Code
		}
		finish()
		return
	}
	context.AfterFunc(ctx, func() { q.end(r) })
	for range newWorkers {
		// q.start fails only if the server is closed. ctx is then canceled, so q.end still runs.
		q.start(q.work)
	}
}

// admit queues a request, unless too many requests are pending. It returns how many additional
// workers the caller must start.
func (q *searchQueue) admit(r *searchingRequest) (newWorkers int, admitted bool) {
	maxWorkers, maxRequests := q.limits()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.requests >= maxRequests {
		return 0, false
	}
	q.requests++
	q.turns = append(q.turns, r)
	newWorkers = max(min(len(r.notBegun), maxWorkers-q.workers), 0)
	q.workers += newWorkers
	return newWorkers, true
}

// work runs queued searches until the queue is empty.
func (q *searchQueue) work() {
	for {
		r, search := q.next()
		if r == nil {
			return
		}
		answer := search.find(r.ctx)
		if q.store(r, search, answer) {
			q.end(r)
		}
	}
}

// next dequeues a search of the next request in round-robin order. If it returns nil, the worker
// must exit.
func (q *searchQueue) next() (*searchingRequest, remoteSearch) {
	maxWorkers, _ := q.limits()
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.turns) == 0 || q.workers > maxWorkers {
		q.workers--
		return nil, remoteSearch{}
	}
	r := q.turns[0]
	q.turns = slices.Delete(q.turns, 0, 1)
	search := r.notBegun[0]
	r.notBegun = r.notBegun[1:]
	if len(r.notBegun) > 0 {
		q.turns = append(q.turns, r)
	}
	return r, search
}

// store puts the result of a search into the ListOffsets response, unless the request's context has
// ended. It reports whether the response is now complete.
func (q *searchQueue) store(r *searchingRequest, search remoteSearch, answer offsetAnswer) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if r.ctx.Err() != nil {
		return false
	}
	*search.answer = answer
	r.notDone--
	return r.notDone == 0
}

// end sends the response. Only the first call has an effect.
func (q *searchQueue) end(r *searchingRequest) {
	q.mu.Lock()
	finish := r.finish
	if finish == nil {
		q.mu.Unlock()
		return
	}
	r.finish = nil
	q.requests--
	q.turns = slices.DeleteFunc(q.turns, func(other *searchingRequest) bool { return other == r })
	if errors.Is(r.ctx.Err(), context.DeadlineExceeded) {
		q.expired.Add(int64(r.notDone))
	}
	q.mu.Unlock()
	finish()
}

func (b *Broker) searchLimits() (workers, requests int) {
	values := b.config.Load()
	return values.Int("remote.log.reader.threads"), values.Int("remote.log.reader.max.pending.tasks")
}

// RemoteExpired returns how many Fetch requests, and how many partitions of ListOffsets requests,
// the remote tier has not served in time.
func (b *Broker) RemoteExpired() (fetches, searches int64) {
	return b.fetches.RemoteExpired(), b.searches.expired.Load()
}
