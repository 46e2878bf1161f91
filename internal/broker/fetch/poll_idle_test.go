package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"
)

// A follower can allow the leader to hold its Fetch beyond the usual maximum wait while nothing
// changes. The follower then gets fewer empty responses, but must learn of each change just as
// quickly.
func TestIdleWaitDelaysNoChange(t *testing.T) {
	const (
		otherFollower = 3
		maxWait       = 500 * time.Millisecond
		idleWait      = 10 * time.Second
	)
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1, testFollower, otherFollower}, replica.Options{})
		session := f.send(followerBody(0, initialEpoch, 0, 0)).session
		var epoch int32
		poll := func(offsets ...int64) *testRequest {
			epoch++
			body := followerBody(session, epoch, maxWait, offsets...)
			fetcher.SetIdleWait(body, idleWait)
			return f.send(body)
		}
		commit := func(offset int64) {
			other := followerBody(0, finalEpoch, 0, offset)
			other.ReplicaState.ID = otherFollower
			f.send(other)
		}
		poll().expect("", idleWait)

		r := poll()
		f.produce(0)
		r.expect("0: records", 0)

		r = poll(1)
		commit(1)
		r.expect("", 0)
		if r.first.HighWatermark != 1 {
			t.Errorf("the high watermark is %d, want 1", r.first.HighWatermark)
		}

		r = poll()
		f.send(followerBody(0, finalEpoch, 0, 0)) // a delayed follower fetch with an outdated offset
		r.expect("", 0)

		r = poll()
		f.replica(0).DeleteRecords(1, time.Second, func(int64, error) {})
		r.expect("", 0)
		if r.first.LogStartOffset != 1 {
			t.Errorf("the log start is %d, want 1", r.first.LogStartOffset)
		}

		f.produce(0)
		poll().expect("0: records", 0)
		commit(2)
		poll(2).expect("", maxWait) // the high watermark has moved before the poll began

		r = poll()
		next := poll()
		r.expect("", 0)
		next.expect("", idleWait)
	})
}
