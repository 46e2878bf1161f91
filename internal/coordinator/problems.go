package coordinator

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// ProblemFinder is an optional interface of a [Machine] that reports health problems.
type ProblemFinder interface {
	// Problems returns the current problems in a slice that the caller may keep. It is called after
	// each turn of the event loop, so it must be fast when there are no problems.
	Problems() []health.Problem
}

// shardProblems holds the health problems of a shard and of its state machine.
type shardProblems struct {
	failed    shardOp // the operation that failed last; used only by the event loop
	failures  health.Recent
	ofMachine atomic.Pointer[[]health.Problem]
}

// shardOp identifies an operation of a shard that can fail.
type shardOp int8

const (
	noOp shardOp = iota
	loadOp
	appendOp
)

// ReportProblems reports the partitions of the given internal topic that repeatedly fail to load or
// to append. It also reports the problems that the partitions' state machines have found. It does
// not wait for the event loops.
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
func (s *Shard[E, R]) noteFailure(w shardOp, err error) {
	s.problems.failed = w
	s.problems.failures.Note(health.CoordinatorFailed, "", fmt.Sprint(err))
	s.problems.ofMachine.Store(nil)
}

// noteSuccess clears the shard's health problem, but only if the kind of operation that failed has
// now succeeded. For example, a shard reloads its partition after every failed append, and a
// successful reload does not show that appends work again.
func (s *Shard[E, R]) noteSuccess(w shardOp) {
	if s.problems.failed == w {
		s.problems.failed = noOp
		s.problems.failures.Clear(health.CoordinatorFailed, "")
	}
}

// publishProblems saves the state machine's current health problems, so that ReportProblems can
// read them from another goroutine.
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
