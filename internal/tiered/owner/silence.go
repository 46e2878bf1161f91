package owner

import "time"

// answerTime returns how long a process may have to wait for an answer after asking for write
// access to the remote store. The process asks by adding itself to gregor/owner.json. The running
// brokers notice that only when they reread the object, which they do once per lease.
func answerTime(lease time.Duration) time.Duration { return 3*lease + 2*time.Second }

// silence measures how long the brokers that own the remote store have been inactive. A process
// that wants to take over the store uses it to decide that they have stopped.
//
// Active brokers keep rewriting gregor/owner.json, but cannot while the store is down. So only the
// time between two successful reads of that object counts. If the reads are slow, the brokers'
// writes may be delayed too, so a longer time is required.
type silence struct {
	// subject is usually the version of gregor/owner.json. When it changes, the measurement starts
	// again.
	subject string
	counted time.Duration
	// lastRead is when the last read of gregor/owner.json ended, or zero if it failed.
	lastRead time.Time
	extra    time.Duration // additional wait because the store was slow
}

// noteReading is called after each read of gregor/owner.json, and updates how long the store's
// owner has been inactive. Only the time between two consecutive successful reads counts.
func (s *silence) noteReading(began time.Time, err error) {
	took := time.Since(began)
	if err != nil {
		s.extra = max(s.extra, took)
		s.lastRead = time.Time{}
		return
	}
	// The owner needs three requests to the store to show that it is alive. Each may be as slow as
	// this read, so wait that much longer.
	s.extra = max(s.extra, 3*took)
	if !s.lastRead.IsZero() {
		s.counted += min(time.Since(s.lastRead), DefaultLease)
	}
	s.lastRead = time.Now()
}

func (s *silence) restart() { *s = silence{extra: s.extra} }

// hasLasted reports whether the brokers that own the remote store have been inactive for the wanted
// duration. The subject argument is a value that active brokers keep changing, such as the version
// of gregor/owner.json. A new subject restarts the measurement.
func (s *silence) hasLasted(subject string, wanted time.Duration) bool {
	if s.subject != subject {
		s.subject = subject
		s.counted = 0
	}
	return wanted == 0 || s.counted >= wanted+min(s.extra, requestTimeout)
}
