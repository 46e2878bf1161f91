package owner

import "time"

// answerTime is how long a writer that runs may need to answer an applicant. It reads the claim once in each lease.
func answerTime(lease time.Duration) time.Duration { return 3*lease + 2*time.Second }

// silence measures for how long the writers could have changed the claim, and have not.
//
// They cannot answer while the store is down, and their requests may still hang when it is back. So only the time between two
// readings that have succeeded counts, and a store that has been slow extends the wait.
type silence struct {
	subject  string // what has not changed
	counted  time.Duration
	lastRead time.Time     // when the last reading ended; zero if it failed
	extra    time.Duration // what a slow store adds to the wait
}

// noteReading is called when a reading of the claim has ended.
func (s *silence) noteReading(began time.Time, err error) {
	took := time.Since(began)
	if err != nil {
		s.extra = max(s.extra, took)
		s.lastRead = time.Time{}
		return
	}
	s.extra = max(s.extra, 3*took) // an answer takes three requests
	if !s.lastRead.IsZero() {
		s.counted += min(time.Since(s.lastRead), DefaultLease)
	}
	s.lastRead = time.Now()
}

func (s *silence) restart() { *s = silence{extra: s.extra} }

// hasLasted reports whether the readings have shown the same subject for a time.
func (s *silence) hasLasted(subject string, wanted time.Duration) bool {
	if s.subject != subject {
		s.subject = subject
		s.counted = 0
	}
	return wanted == 0 || s.counted >= wanted+min(s.extra, requestTimeout)
}
