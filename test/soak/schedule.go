package main

import (
	"cmp"
	"slices"
	"time"
)

// schedule chooses the next job of a soak run. It prefers the job that ran least recently, counting
// earlier soak runs too.
//
// Among jobs that have never run, it prefers the kind of job that has used the least time so far.
// So even a short first run covers every kind.
type schedule struct {
	jobs    []job // the jobs that may still run
	history *history
	spent   map[string]time.Duration // the time used by each kind of job
}

func newSchedule(jobs []job, h *history) *schedule {
	return &schedule{jobs: slices.Clone(jobs), history: h, spent: map[string]time.Duration{}}
}

// next returns the job to run next, or false if no job is worth repeating.
func (s *schedule) next() (job, bool) {
	if len(s.jobs) == 0 {
		return job{}, false
	}
	return slices.MinFunc(s.jobs, func(a, b job) int {
		byAge := s.history.last[a.name].Ended.Compare(s.history.last[b.name].Ended)
		return cmp.Or(byAge, cmp.Compare(s.spent[a.kind], s.spent[b.kind]))
	}), true
}

// finished counts the time of a job, and stores its result.
func (s *schedule) finished(r result, took time.Duration) error {
	s.spent[r.job.kind] += took
	if r.job.once {
		s.jobs = slices.DeleteFunc(s.jobs, func(j job) bool { return j == r.job })
	}
	return s.history.note(r)
}
