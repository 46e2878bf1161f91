package tasks

import (
	"context"
	"errors"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/vfs"
)

// pool runs jobs on a limited number of goroutines, with at most one job per key. A job runs in
// steps, each of which is one call of the step function. An unfinished job goes to the end of the
// queue after each step, so that a partition with a long backlog does not delay the others. An idle
// pool has no goroutine.
type pool[K comparable] struct {
	ctx     context.Context
	size    func() int
	pauses  backoff.Backoff
	step    func(context.Context, K) (more bool, err error)
	disk    func(K) *vfs.Watchdog // returns the disk that a step may block on, or nil
	workers sync.WaitGroup

	mu      sync.Mutex // no other lock is acquired while mu is held
	jobs    map[K]*job[K]
	queue   []*job[K]
	running int
}

// job is the pending work for one key. It is either queued, running a step, or waiting for a retry.
type job[K comparable] struct {
	key     K
	cancel  context.CancelFunc // set while a step is running
	retry   *time.Timer        // set while the job waits for a retry
	again   bool               // add was called during the running step
	stopped bool               // stop was called during the running step
	failure failure
}

// failure describes the failed steps of a job since its last success.
type failure struct {
	pauses backoff.Backoff
	since  time.Time
	last   error
}

// newPool returns a pool that runs until ctx ends.
func newPool[K comparable](
	ctx context.Context, size func() int, pauses backoff.Backoff, step func(context.Context, K) (bool, error),
) *pool[K] {
	noDisk := func(K) *vfs.Watchdog { return nil }
	return &pool[K]{ctx: ctx, size: size, pauses: pauses, step: step, disk: noDisk, jobs: map[K]*job[K]{}}
}

// add ensures that a step for key starts after this call. It does not shorten the pause after a
// failure.
func (p *pool[K]) add(key K) {
	p.mu.Lock()
	defer p.mu.Unlock()
	j := p.jobs[key]
	switch {
	case j == nil:
		j = &job[K]{key: key}
		p.jobs[key] = j
		p.queue = append(p.queue, j)
	case j.cancel != nil:
		j.again = true
	}
	p.startWorker()
}

// stop cancels the running step or pending retry of the job for key, and forgets the job's
// failures.
func (p *pool[K]) stop(key K) {
	p.mu.Lock()
	defer p.mu.Unlock()
	j := p.jobs[key]
	switch {
	case j == nil:
	case j.cancel != nil:
		j.stopped = true
		j.cancel()
	case j.retry != nil:
		j.retry.Stop()
		delete(p.jobs, key)
	default:
		j.failure = failure{}
	}
}

// startWorker starts a worker if a job is queued and the pool is below its size. The caller holds
// mu.
func (p *pool[K]) startWorker() {
	if len(p.queue) > 0 && p.running < max(p.size(), 1) && p.ctx.Err() == nil {
		p.running++
		p.workers.Go(p.work)
	}
}

var errDiskHung = errors.New("the disk of the log does not answer")

func (p *pool[K]) work() {
	for {
		ctx, j := p.take()
		if j == nil {
			return
		}
		disk := p.disk(j.key)
		if disk.Hung() {
			p.finish(j, false, errDiskHung)
			continue
		}
		// If the disk hangs, Await returns although p.step is still blocked. The job stays marked
		// as running, so no other worker calls p.step for the same key.
		disk.Await(func() {
			more, err := p.step(ctx, j.key)
			p.finish(j, more, err)
		})
	}
}

// take returns the next job, or nil if the worker must end.
func (p *pool[K]) take() (context.Context, *job[K]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 || p.running > max(p.size(), 1) || p.ctx.Err() != nil {
		p.running--
		return nil, nil
	}
	j := p.queue[0]
	p.queue[0] = nil
	p.queue = p.queue[1:]
	ctx, cancel := context.WithCancel(p.ctx)
	j.cancel = cancel
	p.startWorker() // the pool's size may have been raised
	return ctx, j
}

func (p *pool[K]) finish(j *job[K], more bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	j.cancel()
	failed := err != nil && !j.stopped && p.ctx.Err() == nil
	more = more || j.again
	*j = job[K]{key: j.key, failure: j.failure}
	switch {
	case failed:
		if j.failure.last == nil {
			j.failure = failure{pauses: p.pauses, since: time.Now()}
		}
		j.failure.last = err
		j.retry = time.AfterFunc(j.failure.pauses.Next(), func() { p.resume(j) })
	case more:
		j.failure = failure{}
		p.queue = append(p.queue, j)
		if p.running == 0 { // the step was blocked on a hung disk, and its worker has exited
			p.startWorker()
		}
	default:
		delete(p.jobs, j.key)
	}
}

// resume queues a failed job again after its backoff.
func (p *pool[K]) resume(j *job[K]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.jobs[j.key] != j {
		return
	}
	j.retry = nil
	p.queue = append(p.queue, j)
	p.startWorker()
}

// failures returns the jobs whose last step has failed.
func (p *pool[K]) failures() map[K]failure {
	p.mu.Lock()
	defer p.mu.Unlock()
	failed := map[K]failure{}
	for key, j := range p.jobs {
		if j.failure.last != nil {
			failed[key] = j.failure
		}
	}
	return failed
}

// failureOf returns the current failures of a job, or the zero value if its last step succeeded.
func (p *pool[K]) failureOf(key K) failure {
	p.mu.Lock()
	defer p.mu.Unlock()
	if j := p.jobs[key]; j != nil {
		return j.failure
	}
	return failure{}
}

// failingFor returns how long a job has been failing, or 0 if its last step succeeded.
func (p *pool[K]) failingFor(key K) time.Duration {
	f := p.failureOf(key)
	if f.last == nil {
		return 0
	}
	return time.Since(f.since)
}

// idleShare returns the share of the workers that have nothing to do, from 0 to 1.
func (p *pool[K]) idleShare() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(0, 1-float64(p.running)/float64(max(p.size(), 1)))
}

// close waits for the running jobs. The context of the pool must have ended.
func (p *pool[K]) close() {
	p.mu.Lock()
	for _, j := range p.jobs {
		if j.retry != nil {
			j.retry.Stop()
		}
	}
	p.mu.Unlock()
	p.workers.Wait()
}
