package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/storage/replica"
)

// A connection closes, or starts to shut down, just as its fetch begins to wait for records. The
// fetch must complete exactly once, and must not stay registered with the partitions.
func TestPollEndsDuringItsRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 2, []int32{1, testFollower}, replica.Options{})
		for _, follower := range []bool{false, true} {
			for _, want := range []string{"", "dropped"} {
				r := &testRequest{}
				r.onRegister = func() {
					if want == "" {
						r.draining()
					}
					r.closed()
				}
				body := fetchBody(time.Minute, 0, 0)
				if follower {
					body = followerBody(f.send(followerBody(0, 0, 0, 0, 0)).session, 1, time.Minute)
				}
				f.sendOn(r, body).expect(want, 0)
				if n := f.replica(0).Waiters() + f.replica(1).Waiters(); n != 0 {
					t.Errorf("follower %v, answer %q: %d waiters are left", follower, want, n)
				}
			}
		}
	})
}

// A waiting fetch may complete after the next request of the same session has arrived. Its response
// must not include the partitions that the newer request asks for. The follower ignores the older
// response, and the leader would not resend that data until it gets a new fetch offset.
func TestOlderRequestDoesNotAnswerForANewerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1, []int32{1, testFollower}, replica.Options{})
		id := f.send(followerBody(0, 0, 0, 0)).session
		begin := func(epoch int32, offsets ...int64) *Call {
			body := followerBody(id, epoch, 0, offsets...)
			c := new(Call)
			c.init(f.Service, &testRequest{}, body)
			if err := c.joinSession(body, new(fetchstream.Request)); c.session == nil || err != nil {
				t.Fatal("no session: ", err)
			}
			return c
		}
		older := begin(1)
		newer := begin(2, 0)
		older.gatherChanged(false)
		if len(older.parts) != 0 {
			t.Error("the older request answers for the newer one")
		}
		newer.gatherChanged(false)
		if len(newer.parts) != 1 {
			t.Errorf("the newer request answers %d partitions, want 1", len(newer.parts))
		}
	})
}
