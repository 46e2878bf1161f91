package search

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/admin/console/view"
)

// unwatchedTime is how long a search runs while no request watches it. The time bridges the gap
// between two updates of a page.
const unwatchedTime = 3 * time.Second

// Search finds one page of matches. It runs only while it is watched, and continues at the same
// place when it is watched again. It is safe for concurrent use.
type Search struct {
	ID     string
	all    *Searches
	owner  Owner
	source Source
	query  *Query
	row    func(*Decoded) view.Row
	passed atomic.Int64 // passed counts the offsets that the current pass has read.

	mu       sync.Mutex
	page     page
	problems Problems
	due      []int32 // due has the partitions of the unfinished pass, if there is one.
	dueSince time.Time
	follows  bool
	stopped  bool
	run      *run // run is nil while no goroutine reads.
}

// run is the goroutine of a search.
type run struct {
	cancel    context.CancelFunc
	done      chan struct{}
	watchers  int
	unwatched *time.Timer
}

// Problems says why a search may lack matches.
type Problems struct {
	Err          error    // Err has ended the search.
	Skipped      []string // Skipped describes the first few batches and partitions that were unreadable.
	NotDecoded   string   // NotDecoded describes one record that could not be decoded.
	LacksSchema  bool     // LacksSchema is set if the query has needed a schema that it could not get.
	Guesses      Guesses
	RegistryDown bool
}

// Result is what a search has found so far.
type Result struct {
	Problems
	Matches []Match
	Next    *Cursor // Next is nil unless there is a next page.

	Unfinished, Stopped bool
	Follows             bool // Follows is set if the pass is one over new records.
	Began               time.Time
	Passed, Total       int64 // Passed and Total count the offsets of the pass.

	partitions []int32 // partitions are those of the query.
}

// Covers reports whether the search has begun with a partition.
func (r Result) Covers(partition int32) bool {
	_, found := slices.BinarySearch(r.partitions, partition)
	return found
}

// Result returns the present state of the search.
func (s *Search) Result() Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := Result{
		Problems: s.problems, Matches: slices.Clone(s.page.matches), partitions: s.query.Partitions,
		Unfinished: len(s.due) > 0, Stopped: s.stopped, Follows: s.follows, Began: s.dueSince, Passed: s.passed.Load(), Total: s.page.total,
	}
	if s.page.hasMore {
		r.Next = &Cursor{s.query.After.Now, s.page.nextOffsets()}
	}
	return r
}

// Watch lets the search run, and waits until it has finished, it is stopped, or ctx ends.
func (s *Search) Watch(ctx context.Context) {
	for ctx.Err() == nil {
		r := s.join()
		if r == nil {
			return
		}
		select {
		case <-r.done:
		case <-ctx.Done():
			s.leave(r)
		}
	}
}

// join returns the current run, which it starts if there is work. It may return nil.
func (s *Search) join() *run {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.run == nil {
		if len(s.due) == 0 || s.stopped || s.all.ctx.Err() != nil {
			return nil
		}
		ctx, cancel := context.WithCancel(s.all.ctx)
		s.run = &run{cancel: cancel, done: make(chan struct{}), unwatched: time.AfterFunc(unwatchedTime, cancel)}
		s.all.running.Go(func() { s.endRun(ctx, s.readPass(ctx)) })
	}
	s.run.watchers++
	s.run.unwatched.Stop()
	return s.run
}

func (s *Search) leave(r *run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.watchers--
	if r.watchers == 0 {
		r.unwatched.Reset(unwatchedTime)
	}
}

func (s *Search) endRun(ctx context.Context, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isInterrupted := err != nil && ctx.Err() != nil; !isInterrupted {
		s.due = nil
		s.problems.Err = err
	}
	s.run.cancel()
	close(s.run.done)
	s.run = nil
}

// SetStopped stops the search for all its watchers, or allows it to continue.
func (s *Search) SetStopped(stopped bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = stopped
	if stopped && s.run != nil {
		s.run.cancel()
	}
}

// Follow gives a finished backward search another pass, if partitions have grown. ends has the
// present end offsets, or -1 for a partition that does not answer.
//
// Follow returns false if a partition has come back that the first pass had to leave out. The
// caller must then start over, because a pass would put its old records above the newest ones.
func (s *Search) Follow(ends map[int32]int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.due) > 0 || s.problems.Err != nil {
		return true
	}
	for partition, end := range ends {
		if _, isKnown := s.page.ends[partition]; !isKnown && end >= 0 {
			return false
		}
	}
	for partition, end := range ends {
		if end > s.page.ends[partition] {
			s.due = append(s.due, partition)
		}
	}
	s.follows = true
	s.dueSince = time.Now()
	return true
}
