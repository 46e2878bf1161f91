package coordinator

import (
	"container/heap"
	"context"
	"runtime"
	"sync"
)

// Job is a computation that must not run in the event loop, because a client can choose its cost.
type Job struct {
	// Cost is a rough estimate of the running time, in units of 10 to 100 ns. It determines which
	// queue the job joins, and its rank in that queue.
	Cost int64
	// Run does the job's work in the background, and must read only immutable data. Its result is
	// passed as an event to the Decide method of the coordinator's state machine, with request
	// token 0. If the state machine is discarded, ctx ends. Run should then return soon, and its
	// result is ignored.
	Run func(ctx context.Context) (event any)
}

// MaxShortJobCost is the highest Cost at which a job joins the queue for short jobs. It corresponds
// to a few milliseconds of work.
const MaxShortJobCost = 100_000

// maxJobCost caps a job's cost, so that sums of costs cannot overflow. It corresponds to minutes of
// work.
const maxJobCost = 1 << 32

// jobQueues runs the jobs of all shards of a runtime. Short jobs have their own queue, so they
// never wait for a long one. Each queue uses at most half of the CPUs, so long jobs leave room for
// requests.
type jobQueues struct {
	short jobQueue
	long  jobQueue
}

func newJobQueues() *jobQueues {
	workers := max(1, runtime.GOMAXPROCS(0)/2)
	return &jobQueues{short: jobQueue{maxWorkers: workers}, long: jobQueue{maxWorkers: workers}}
}

// add queues a job. done gets its result, unless ctx ends before the job starts.
func (q *jobQueues) add(ctx context.Context, job Job, done func(event any)) {
	if job.Cost <= MaxShortJobCost {
		q.short.add(ctx, job, done)
	} else {
		q.long.add(ctx, job, done)
	}
}

// wait blocks until all jobs have finished. It must not be called concurrently with add.
func (q *jobQueues) wait() {
	q.short.running.Wait()
	q.long.running.Wait()
}

// jobQueue runs cheap jobs before costly ones, and starves none. It has goroutines only while it
// has jobs.
//
// A new job's rank is its own cost plus the total cost of all jobs started so far. The lowest rank
// runs first. For example, new jobs can overtake a waiting job of cost 100 only until the queue has
// started 100 more units of work.
type jobQueue struct {
	maxWorkers int
	running    sync.WaitGroup

	mu          sync.Mutex
	waiting     jobHeap
	workers     int
	added       int64 // number of jobs that were ever added
	startedCost int64
}

type queuedJob struct {
	Job
	ctx    context.Context
	done   func(event any)
	rank   int64
	number int64 // orders jobs of the same rank
}

func (q *jobQueue) add(ctx context.Context, job Job, done func(event any)) {
	job.Cost = min(max(job.Cost, 1), maxJobCost)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.added++
	heap.Push(&q.waiting, &queuedJob{Job: job, ctx: ctx, done: done, rank: q.startedCost + job.Cost, number: q.added})
	if q.workers < q.maxWorkers {
		q.workers++
		q.running.Go(q.work)
	}
}

func (q *jobQueue) work() {
	for job := q.next(); job != nil; job = q.next() {
		if job.ctx.Err() == nil {
			job.done(job.Run(job.ctx))
			runtime.Gosched() // let requests that arrived during the job run first
		}
	}
}

// next returns the job to run. If there is none it returns nil, and the worker must end.
func (q *jobQueue) next() *queuedJob {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.workers--
		return nil
	}
	job := heap.Pop(&q.waiting).(*queuedJob)
	q.startedCost += job.Cost
	return job
}

type jobHeap []*queuedJob

func (h jobHeap) Len() int      { return len(h) }
func (h jobHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h jobHeap) Less(i, j int) bool {
	if h[i].rank != h[j].rank {
		return h[i].rank < h[j].rank
	}
	return h[i].number < h[j].number
}

// Push implements heap.Interface.
func (h *jobHeap) Push(x any) { *h = append(*h, x.(*queuedJob)) }

// Pop implements heap.Interface.
func (h *jobHeap) Pop() any {
	last := len(*h) - 1
	job := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return job
}

// startJobs queues the jobs that the machine has requested. The result of each job is delivered to
// the shard's inbox as an event.
func (s *Shard[E, R]) startJobs(jobs []Job) {
	ctx := s.machineContext
	for _, job := range jobs {
		s.jobs.add(ctx, job, func(event any) {
			if ctx.Err() == nil {
				s.accept(submission[E, R]{event: event.(E), startedIn: ctx, done: func(R, error) {}})
			}
		})
	}
}
