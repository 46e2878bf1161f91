package owner

import "time"

// answerTime returns how long a running broker may need to answer another process's request for
// write access. Brokers read the claim, which contains these requests, once per lease.
func answerTime(lease time.Duration) time.Duration { return 3*lease + 2*time.Second }

// silence measures how long the brokers that own the store have not responded, to decide when they
// count as stopped.
//
// They respond by changing the claim, which they cannot do while the store is down, and their
// requests may still hang after it recovers. So only the time between two successful reads of the
// claim counts, and slow reads extend the wait.
type silence struct {
	subject  string // identifies what is being waited on; a new value restarts the count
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

// hasLasted reports whether there has been no response for the wanted time. subject identifies what
// the caller waits on, such as a version of the claim. If it differs from the previous call, the
// measurement restarts.
func (s *silence) hasLasted(subject string, wanted time.Duration) bool {
	if s.subject != subject {
		s.subject = subject
		s.counted = 0
	}
	return wanted == 0 || s.counted >= wanted+min(s.extra, requestTimeout)
}
