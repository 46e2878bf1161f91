package main

import (
	"cmp"
	"slices"
	"time"
)

// schedule chooses the checks of one soak.
//
// No check is repeated before all have run. The next check is from the job that has used the least
// of its share, and within that job it is the one that ran longest ago, also in an earlier soak.
type schedule struct {
	jobs     []job
	history  *history
	duration time.Duration

	elapsed time.Duration
	spent   map[string]time.Duration // by the name of the job
	took    map[string]time.Duration // by the name of the check; it has only those that have run
}

func newSchedule(jobs []job, h *history, duration time.Duration) *schedule {
	return &schedule{jobs: jobs, history: h, duration: duration, spent: map[string]time.Duration{}, took: map[string]time.Duration{}}
}

// next returns the check to run next with its job, or false if the soak is over.
func (s *schedule) next() (job, check, bool) {
	if j, c, ok := s.choose(s.isDue); ok {
		return j, c, true
	}
	return s.choose(s.isWorthRepeating)
}

// isDue reports whether a check is to have its first run. When the time is up, that holds only in
// a whole soak, and for a job that has had no turn.
func (s *schedule) isDue(j job, c check) bool {
	_, hasRun := s.took[c.name]
	_, hadTurn := s.spent[j.name]
	return !hasRun && (s.elapsed < s.duration || s.duration >= wholeSoak || !hadTurn)
}

// isWorthRepeating reports whether another run could find more, and would end in time.
func (s *schedule) isWorthRepeating(_ job, c check) bool {
	return !c.once && s.elapsed+s.took[c.name] < s.duration
}

func (s *schedule) choose(wanted func(job, check) bool) (job, check, bool) {
	used := func(j job) float64 { return float64(s.spent[j.name]) / float64(j.share) }
	byUse := func(a, b job) int { return cmp.Compare(used(a), used(b)) }
	byAge := func(a, b check) int { return s.history.last[a.name].Ended.Compare(s.history.last[b.name].Ended) }
	for _, j := range slices.SortedStableFunc(slices.Values(s.jobs), byUse) {
		checks := slices.DeleteFunc(slices.Clone(j.checks), func(c check) bool { return !wanted(j, c) })
		if len(checks) > 0 {
			return j, slices.MinFunc(checks, byAge), true
		}
	}
	return job{}, check{}, false
}

// finished counts the time of a check, and stores its result.
func (s *schedule) finished(r result) error {
	s.elapsed += r.took
	s.spent[r.job] += r.took
	s.took[r.check.name] = r.took
	return s.history.note(r)
}
