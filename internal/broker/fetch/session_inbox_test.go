package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/storage/replica"
)

// Appends must not wait while a request holds the session's mutex, and must not be missed.
func TestAppendsDoNotWaitForALockedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 3, []int32{1}, replica.Options{})
		c := newConsumer(f, 3, testVersion)
		s := f.sessions.use(c.id)
		s.mu.Lock()
		f.produce(0)
		f.produce(0)
		f.produce(2)
		s.mu.Unlock()
		c.poll().expect("0: records, 2: records", 0)
	})
}

// A record that arrives between a request's read and its long poll ends that poll at once.
func TestLongPollSeesTheInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1}, replica.Options{})
		body := newConsumer(f, 1, testVersion).next(time.Minute)
		f.sendOn(&testRequest{beforeWait: func() { f.produce(0) }}, body).expect("0: records", 0)
	})
}
