package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// ProblemFinder is a [Machine] that can have problems of its own.
type ProblemFinder interface {
	// Problems is called after each turn of the event loop, so it must be fast while there are none. The caller keeps the list.
	Problems() []health.Problem
}

// shardProblems is what is wrong with a shard.
type shardProblems struct {
	failed    shardWork // only for the shard's goroutine
	failures  health.Recent
	ofMachine atomic.Pointer[[]health.Problem]
}

// shardWork is the work of a shard that can fail.
type shardWork int8

const (
	noWork shardWork = iota
	loadWork
	appendWork
)

// ReportProblems reports the shards that fail again and again, and the problems of their machines. topic is the one that they store
// their state in. It does not wait for the event loops.
func (r *Runtime[E, R]) ReportProblems(topic string, report health.Report) {
	r.mu.Lock()
	shards := slices.Collect(maps.Values(r.shards))
	r.mu.Unlock()
	for _, s := range shards {
		s.problems.failures.Report(func(p health.Problem) {
			p.Subject = ident.TopicPartition{Topic: topic, Partition: s.partition}.String()
			report(p)
		})
		if found := s.problems.ofMachine.Load(); found != nil {
			for _, p := range *found {
				report(p)
			}
		}
	}
}

// noteFailure notes that loading or appending has failed.
func (s *Shard[E, R]) noteFailure(w shardWork, err error) {
	s.problems.failed = w
	s.problems.failures.Note(health.CoordinatorFailed, "", fmt.Sprint(err))
	s.problems.ofMachine.Store(nil)
}

// noteSuccess ends the failure of some work. A shard loads again after each failed append, so that load proves nothing.
func (s *Shard[E, R]) noteSuccess(w shardWork) {
	if s.problems.failed == w {
		s.problems.failed = noWork
		s.problems.failures.Clear(health.CoordinatorFailed, "")
	}
}

// publishProblems shows the machine's problems to other goroutines.
func (s *Shard[E, R]) publishProblems() {
	finder, ok := s.machine.(ProblemFinder)
	if !ok {
		return
	}
	if found := finder.Problems(); len(found) > 0 {
		s.problems.ofMachine.Store(new(found))
	} else if s.problems.ofMachine.Load() != nil {
		s.problems.ofMachine.Store(nil)
	}
}
