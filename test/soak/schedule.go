package main

import (
	"math/rand/v2"
	"slices"
	"time"
)

// schedule chooses the next job. A round has each job once. Within it, the kind that has had the least time goes next, so that
// a short soak has some of each kind. The order within a kind is random, so that several short soaks reach all jobs.
type schedule struct {
	jobs   []job
	random *rand.Rand

	rounds  int                      // that have begun
	waiting []job                    // the rest of this round
	spent   map[string]time.Duration // by kind
}

func newSchedule(jobs []job, random *rand.Rand) *schedule {
	return &schedule{jobs: jobs, random: random, spent: map[string]time.Duration{}}
}

// next returns false if nothing is left that is worth repeating.
func (s *schedule) next() (job, bool) {
	if len(s.waiting) == 0 {
		s.beginRound()
	}
	if len(s.waiting) == 0 {
		return job{}, false
	}
	best := 0
	for i, j := range s.waiting {
		if s.spent[j.kind] < s.spent[s.waiting[best].kind] {
			best = i
		}
	}
	chosen := s.waiting[best]
	s.waiting = slices.Delete(s.waiting, best, best+1)
	return chosen, true
}

func (s *schedule) beginRound() {
	for _, i := range s.random.Perm(len(s.jobs)) {
		if s.rounds == 0 || !s.jobs[i].once {
			s.waiting = append(s.waiting, s.jobs[i])
		}
	}
	s.rounds++
}

// finished counts the time of a job.
func (s *schedule) finished(j job, took time.Duration) { s.spent[j.kind] += took }
