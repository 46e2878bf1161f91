package owner

import "time"

// answerTime returns how long a running broker may need to answer another process that asks for
// write access to the remote store. The process asks by writing to a special object in the store,
// which names the store's owner. Brokers read that object once per lease period.
func answerTime(lease time.Duration) time.Duration { return 3*lease + 2*time.Second }

// silence measures how long the brokers that own the remote store have shown no sign of life.
// Another process uses it to decide when those brokers count as stopped.
//
// Live brokers keep rewriting an object in the store that names the owner. An outage of the store
// prevents these writes, and they may still hang for a while afterwards. So only the time between
// two successful reads of the object counts. If reads are slow, a longer silence is required.
type silence struct {
	subject  string // identifies what is being waited on; a new value restarts the count
	counted  time.Duration
	lastRead time.Time     // when the last reading ended; zero if it failed
	extra    time.Duration // additional wait because the store was slow
}

// noteReading measures for how long the owner of the remote store has shown no sign of life. It is
// called after each read of the object that names the owner. Only the time between two consecutive
// successful reads counts.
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

// hasLasted reports whether the brokers that own the remote store have shown no sign of life for
// the wanted time. The subject argument is a value that live brokers would change, such as the
// version of the object that they keep rewriting. If it differs from the previous call, the
// measurement restarts.
func (s *silence) hasLasted(subject string, wanted time.Duration) bool {
	if s.subject != subject {
		s.subject = subject
		s.counted = 0
	}
	return wanted == 0 || s.counted >= wanted+min(s.extra, requestTimeout)
}
