package owner

import "time"

// answerTime returns how long a running broker may need to answer another process that asks for
// write access to the remote store. Such requests are written to the store's ownership object,
// which brokers read once per lease period.
func answerTime(lease time.Duration) time.Duration { return 3*lease + 2*time.Second }

// silence measures how long the brokers that own the remote store have shown no sign of life, to
// decide when they count as stopped.
//
// They show that they are alive by rewriting an ownership object in the store. They cannot do so
// while the store is down, and their requests may still hang after it recovers. So only the time
// between two successful reads of that object counts, and slow reads extend the wait.
type silence struct {
	subject  string // identifies what is being waited on; a new value restarts the count
	counted  time.Duration
	lastRead time.Time     // when the last reading ended; zero if it failed
	extra    time.Duration // additional wait because the store was slow
}

// noteReading is called after each read of the ownership object in the remote store. It adds the
// time between two successful reads to the time that the owner has been silent.
func (s *silence) noteReading(began time.Time, err error) {
	took := time.Since(began)
	if err != nil {
		s.extra = max(s.extra, took)
		s.lastRead = time.Time{}
		return
	}
	// The owner needs three requests to the store to show that it is alive.
	s.extra = max(s.extra, 3*took)
	if !s.lastRead.IsZero() {
		s.counted += min(time.Since(s.lastRead), DefaultLease)
	}
	s.lastRead = time.Now()
}

func (s *silence) restart() { *s = silence{extra: s.extra} }

// hasLasted reports whether the owners of the remote store have been silent for the wanted time.
// The subject argument names what they are expected to change, such as a version of the ownership
// object. A new subject restarts the measurement.
func (s *silence) hasLasted(subject string, wanted time.Duration) bool {
	if s.subject != subject {
		s.subject = subject
		s.counted = 0
	}
	return wanted == 0 || s.counted >= wanted+min(s.extra, requestTimeout)
}
