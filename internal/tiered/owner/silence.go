package owner

import "time"

// answerTime returns how long a running writer may need to answer an applicant. A writer reads the
// claim once per lease.
func answerTime(lease time.Duration) time.Duration { return 3*lease + 2*time.Second }

// silence measures how long the writers have been able to change the claim without doing so.
//
// Writers cannot answer while the store is down, and their requests may still hang after it
// recovers. So only the time between two successful reads counts, and slow reads extend the wait.
type silence struct {
	subject  string // label of the unchanged state; a new label restarts the count
	counted  time.Duration
	lastRead time.Time     // when the last reading ended; zero if it failed
	extra    time.Duration // additional wait because the store was slow
}

// noteReading updates the measurement after a read of the claim.
func (s *silence) noteReading(began time.Time, err error) {
	took := time.Since(began)
	if err != nil {
		s.extra = max(s.extra, took)
		s.lastRead = time.Time{}
		return
	}
	s.extra = max(s.extra, 3*took) // a writer needs three requests to answer
	if !s.lastRead.IsZero() {
		s.counted += min(time.Since(s.lastRead), DefaultLease)
	}
	s.lastRead = time.Now()
}

func (s *silence) restart() { *s = silence{extra: s.extra} }

// hasLasted reports whether the silence has lasted for the wanted time. A different subject than in
// the previous call restarts the measurement.
func (s *silence) hasLasted(subject string, wanted time.Duration) bool {
	if s.subject != subject {
		s.subject = subject
		s.counted = 0
	}
	return wanted == 0 || s.counted >= wanted+min(s.extra, requestTimeout)
}
