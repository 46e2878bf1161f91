package share

import (
	"math"
	"testing"
	"testing/synctest"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

func (f *fixture) wantSession(member string, epoch int32, want *kerr.Error) {
	f.t.Helper()
	if _, got := f.manager.Session(f.t.Context(), group, member, epoch); got != want {
		f.t.Fatalf("a request of %s with the epoch %d: got the error %v, want %v", member, epoch, got, want)
	}
}

// Each request in a share session must carry the next session epoch. A refused request must not
// advance the epoch.
func TestEachRequestNeedsTheNextSessionEpoch(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.wantSession("a", 1, kerr.ShareSessionNotFound)
		f.wantSession("a", CloseEpoch, kerr.ShareSessionNotFound)
		f.join("a")
		f.wantSession("a", 2, kerr.InvalidShareSessionEpoch)
		f.wantSession("a", 1, nil)
		f.wantSession("a", 1, kerr.InvalidShareSessionEpoch)
		f.wantSession("a", -2, kerr.InvalidShareSessionEpoch)
		f.wantSession("a", 2, nil)
		_, err := f.manager.Session(f.t.Context(), "other", "a", 3)
		wantEqual(f, "the error for the same member id in another group", err, kerr.ShareSessionNotFound)

		a := f.join("a")
		f.wantSession("a", 3, kerr.InvalidShareSessionEpoch)
		f.wantSession("a", 1, nil)
		a.epoch = math.MaxInt32
		f.wantSession("a", math.MaxInt32, nil)
		f.wantSession("a", 1, nil)
		f.wantSession("a", CloseEpoch, nil)
		a.Close()
		f.wantSession("a", 3, kerr.ShareSessionNotFound)
	})
}

// At the limit of share sessions, a new member is refused, but an existing member may reopen its
// session. A member that disconnects frees its place.
func TestSessionLimitRefusesOnlyNewMembers(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.manager.o.MaxSessions = 2
		a := f.join("a")
		f.join("b")
		f.wantSession("c", OpenEpoch, kerr.ShareSessionLimitReached)
		f.wantSession("b", OpenEpoch, nil)
		a.disconnect()
		synctest.Wait()
		f.wantSession("c", OpenEpoch, nil)
	})
}

// TestEndOfASessionReleasesItsRecords ends a share session that has acquired records. Those
// records, and no others, must be redelivered at once. The session's waiting fetch must return.
func TestEndOfASessionReleasesItsRecords(t *testing.T) {
	for name, end := range map[string]func(*consumer){
		"it is closed":           func(c *consumer) { c.Close() },
		"its connection is lost": func(c *consumer) { c.disconnect() },
	} {
		t.Run(name, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				f.produce(t0, 2)
				b := f.join("b")
				b.wantFetch("4-5#1")
				own, other := a.poll(), f.join("c").poll()
				other.wantWaiting("while all records are held")
				end(a)
				wantEqual(f, "the fetch of the session", own.now("after its end"), "")
				wantEqual(f, "the fetch of another", other.now("after the end of the session"), "0-3#2")
				b.wantAnswer(flight.Accept, 4, 5, nil)
			})
		})
	}
}

// TestNewSessionKeepsTheMembersRecords has a member open a second share session and then close the
// first. The member must keep its acquired records, and the second session must keep working.
func TestNewSessionKeepsTheMembersRecords(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, old *consumer) {
		poll := old.poll()
		poll.wantWaiting("without new records")
		a := f.join("a")
		wantEqual(f, "the fetch of the old session", poll.now("after it was replaced"), "")
		old.Close()
		f.join("b").wantFetch("")
		f.wantSession("a", 1, nil)
		a.wantAnswer(flight.Accept, 0, 3, nil)
	})
}

// TestRecordsAcquiredAfterTheSessionEndsAreReleased closes a share session while its fetch is
// running. The records that the fetch then acquires must be released.
func TestRecordsAcquiredAfterTheSessionEndsAreReleased(t *testing.T) {
	withBroker(t, func(f *fixture) {
		a := f.join("a")
		a.wantFetch("")
		f.produce(t0, 2)
		a.request.Check = func(ident.TopicIDPartition) error {
			a.Close()
			synctest.Wait()
			return nil
		}
		a.wantFetch("")
		f.join("b").wantFetch("0-1#2")
	})
}

// A share session must fetch from exactly the partitions that the client has added and not removed.
// A partition that was added twice is fetched only once.
func TestSessionFetchesEachOfItsPartitionsOnce(t *testing.T) {
	withBroker(t, func(f *fixture) {
		a := f.join("a")
		f.produce(t1, 1)
		a.Update(nil, nil)
		a.wantFetch("")
		a.Update([]ident.TopicIDPartition{t1, t1}, []ident.TopicIDPartition{t0})
		f.produce(t0, 1)
		a.wantFetch("t1: 0-0#1")
		a.Update([]ident.TopicIDPartition{t1}, nil)
		a.request.Check = func(ident.TopicIDPartition) error { return kerr.TopicAuthorizationFailed }
		a.wantFetchError(kerr.TopicAuthorizationFailed)
	})
}
