package fetcher

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDepthFollowsTheSmallestRecentRoundTrip(t *testing.T) {
	s := stream{isOn: true}
	now := time.Now()
	for i, step := range []struct {
		after, roundTrip, held time.Duration
		depth                  int
	}{
		{0, 5 * time.Millisecond, 0, 16},                     // a cold start on loopback
		{0, 100 * time.Microsecond, time.Millisecond, 1},     // is corrected at once
		{time.Second, 30 * time.Millisecond, 0, 1},           // one slow period changes nothing
		{time.Second, 30 * time.Millisecond, 0, 32},          // two of them do
		{time.Second, 0, 10 * time.Second, 32},               // the clocks may differ by this much
		{0, 2 * time.Millisecond, 500 * time.Millisecond, 8}, // a shorter way counts at once
	} {
		now = now.Add(step.after)
		s.roundTrip.add(now.Add(-step.roundTrip-step.held), step.held, now)
		if got := s.depth(); got != step.depth {
			t.Errorf("step %d: depth %d, want %d", i, got, step.depth)
		}
	}
}

// slowFollower takes a second for each append, and counts the appends that run at once.
type slowFollower struct {
	Follower
	syncs bool

	mu            sync.Mutex
	running, most int
}

func (f *slowFollower) SyncsAppends(Patience) bool { return f.syncs }

func (f *slowFollower) AppendFetched(Fetched, Patience) error {
	f.count(1)
	time.Sleep(time.Second)
	f.count(-1)
	return nil
}

func (f *slowFollower) count(change int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running += change
	f.most = max(f.most, f.running)
}

func TestOnlyLargeOrSyncingResponsesAreAppendedSideBySide(t *testing.T) {
	for _, c := range []struct {
		bytes int
		syncs bool
		want  int
	}{{100, false, 1}, {100, true, 20}, {20 << 10, false, 3}, {1 << 20, false, 8}} {
		synctest.Test(t, func(t *testing.T) {
			f := &slowFollower{syncs: c.syncs}
			writes := make([]write, 20)
			for i := range writes {
				writes[i].fp = &followedPartition{f: f}
				writes[i].answer = &kmsg.FetchResponseTopicPartition{RecordBatches: make([]byte, c.bytes)}
			}
			m := newMachine(&Options{}, 1)
			m.cores = 16
			m.writeAll(writes)
			if f.most != c.want {
				t.Errorf("20 answers of %d bytes, syncs %v: %d appends at once, want %d", c.bytes, c.syncs, f.most, c.want)
			}
		})
	}
}

// A former leader's flush may be reported after the replica has opened its partition at the new
// leader. The log may yet be truncated, so the follower must adopt no high watermark.
func TestFlushBeforeTheFirstAnswerCommitsNothing(t *testing.T) {
	pool := inlinePool(DefaultConfig())
	f := &slowFollower{Follower: emptyFollower{topic: "t"}}
	pool.Add(f, ident.UUID{})
	nextFetch(t, pool)
	pool.Flushed(f)
	pool.Machine(1)
	if f.most > 0 {
		t.Error("the follower was given the leader's offsets before the leader had answered")
	}
}

// An answer from before the partition was opened may belong to another leader epoch, even if it
// begins exactly at the end of the log.
func TestAnswerFromBeforeTheOpeningIsNotAppended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := inlinePool(DefaultConfig())
		pool.Add(emptyFollower{topic: "t"}, ident.UUID{})
		receive := func(newer int, topics ...kmsg.FetchResponseTopic) {
			resp := &kmsg.FetchResponse{SessionID: 1, Topics: topics}
			resp.UnknownTags.Set(wire.FetchStreamTag, fetchstream.AppendFrom(fetchstream.AppendResponse(nil, newer, 0), 0))
			if err := pool.Machine(1).Received(resp, time.Time{}.Add(30*time.Millisecond)); err != nil {
				t.Fatal(err)
			}
		}
		nextFetch(t, pool)
		receive(0)
		nextFetch(t, pool)
		nextFetch(t, pool)
		f := &slowFollower{Follower: emptyFollower{topic: "t"}}
		pool.Add(f, ident.UUID{})
		nextFetch(t, pool) // This fetch opens the partition for the new follower.
		answer := kmsg.NewFetchResponseTopicPartition()
		answer.RecordBatches = []byte("records")
		topic := kmsg.FetchResponseTopic{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{answer}}
		receive(0, topic)
		if f.most > 0 {
			t.Error("an answer from before the opening is appended")
		}
		receive(1, topic)
		if f.most == 0 {
			t.Error("an answer is ignored although the leader has seen the opening")
		}
	})
}
