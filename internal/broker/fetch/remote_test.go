package fetch

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/replica"
)

// localStart is the first local offset of a partition that has a remote part.
const localStart = 100

// testTier keeps its downloads pending until the test completes them.
type testTier struct {
	replica.Tier // nil; embedded only to satisfy the interface

	mu      sync.Mutex
	atHand  map[int32]bool
	err     error
	waiting map[*func()]bool
	unsent  int // the number of returned record slices that are still open
}

func (tier *testTier) Read(l *log.Log, q log.RemoteRead) (log.RemoteRecords, error) {
	tier.mu.Lock()
	defer tier.mu.Unlock()
	switch {
	case tier.err != nil:
		return log.RemoteRecords{}, tier.err
	case !tier.atHand[l.Partition()]:
		return log.RemoteRecords{Pending: tier}, nil
	case !q.AtLeastOne && q.MaxBytes < len(oneBatch()):
		return log.RemoteRecords{}, nil
	}
	tier.unsent++
	return log.RemoteRecords{Slice: log.SliceOf(oneBatch(), tier.release)}, nil
}

func (tier *testTier) release() {
	tier.mu.Lock()
	defer tier.mu.Unlock()
	tier.unsent--
}

func (tier *testTier) Notify(ready func()) func() bool {
	tier.mu.Lock()
	defer tier.mu.Unlock()
	tier.waiting[&ready] = true
	return func() bool {
		tier.mu.Lock()
		defer tier.mu.Unlock()
		inTime := tier.waiting[&ready]
		delete(tier.waiting, &ready)
		return inTime
	}
}

// progress completes the downloads of the given partitions, or fails all downloads if err is not
// nil. It then wakes all waiting fetches.
func (tier *testTier) progress(err error, partitions ...int32) {
	tier.mu.Lock()
	tier.err = err
	for _, p := range partitions {
		tier.atHand[p] = true
	}
	for ready := range tier.waiting {
		go (*ready)()
	}
	clear(tier.waiting)
	tier.mu.Unlock()
	synctest.Wait()
}

func oneBatch() []byte {
	b := record.NewBuilder(record.BuilderOptions{})
	b.Append(time.Now().UnixMilli(), nil, []byte("value"))
	return b.Build()
}

// withTier runs a test on three partitions. Partitions 0 and 1 have records in the remote store,
// and partition 2 is empty. Afterwards it checks for leaked resources.
func withTier(t *testing.T, replicas []int32, test func(*fixture, *testTier)) {
	synctest.Test(t, func(t *testing.T) {
		tier := &testTier{atHand: map[int32]bool{}, waiting: map[*func()]bool{}}
		config := replica.TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1}
		config.Log.Tiering = log.Tiering{Enabled: true, LocalRetentionMs: -1, LocalRetentionBytes: -1}
		f := newFixture(t, 3, replicas, replica.Options{
			Tier:        tier,
			TopicConfig: func(string, map[string]string) (replica.TopicConfig, error) { return config, nil },
		})
		for p := range int32(2) {
			l := f.replica(p).Log()
			state, err := l.RemoteState()
			if err != nil {
				t.Fatal(err)
			}
			state.End = localStart
			state.Epochs = []logfile.EpochStart{{Epoch: 1, Start: 0}}
			if err := l.ContinueAfter(state); err != nil {
				t.Fatal(err)
			}
		}
		test(f, tier)
		synctest.Wait()
		waiters := f.replica(0).Waiters() + f.replica(1).Waiters() + f.replica(2).Waiters()
		if waiters != 0 || len(tier.waiting) != 0 || tier.unsent != 0 {
			t.Errorf("left over: %d waiters of partitions, %d of downloads, %d slices", waiters, len(tier.waiting), tier.unsent)
		}
	})
}

func (f *fixture) produce(partition int32) {
	if _, err := f.replica(partition).Append(oneBatch(), 1, replica.NoEpoch, log.Client); err != nil {
		f.t.Fatal(err)
	}
	synctest.Wait()
}

// Each case sends one fetch. The records of partitions 0 and 1 are in the remote store, and
// partition 2 is local. The case's events then occur 100 ms apart, and the test checks when the
// fetch returns and with what.
func TestRemoteFetchEndsAtTheRightTime(t *testing.T) {
	const (
		ms           = time.Millisecond
		many         = 1 << 19
		storageError = "0: KAFKA_STORAGE_ERROR, 1: KAFKA_STORAGE_ERROR"
	)
	events := map[string]func(*fixture, *testTier, *testRequest){
		"nothing":  func(*fixture, *testTier, *testRequest) {},
		"index":    func(_ *fixture, tier *testTier, _ *testRequest) { tier.progress(nil) },
		"download": func(_ *fixture, tier *testTier, _ *testRequest) { tier.progress(nil, 1) },
		"failure":  func(_ *fixture, tier *testTier, _ *testRequest) { tier.progress(errors.New("the store is down")) },
		"produce":  func(f *fixture, _ *testTier, _ *testRequest) { f.produce(2) },
		"drain":    func(_ *fixture, _ *testTier, r *testRequest) { r.draining() },
		"close":    func(_ *fixture, _ *testTier, r *testRequest) { r.closed() },
	}
	for _, c := range []struct {
		name     string
		maxWait  time.Duration
		minBytes int32
		before   string
		then     []string
		answer   string
		took     time.Duration
		expired  int64
	}{
		{"records at hand are sent at once", time.Minute, many, "download", nil, "1: records", 0, 0},
		{"the first download ends the wait", time.Minute, many, "nothing", []string{"download"}, "1: records", 100 * ms, 0},
		{"a download of several steps", time.Minute, 1, "nothing", []string{"index", "index", "download"}, "1: records", 300 * ms, 0},
		{"a client that does not wait gets them too", 0, 0, "nothing", []string{"index", "download"}, "1: records", 200 * ms, 0},
		{"so does one whose wait is short", 50 * ms, 1, "nothing", []string{"download"}, "1: records", 100 * ms, 0},
		{"the remote wait ends a longer one", time.Minute, 1, "nothing", []string{"index", "index"}, "", 500 * ms, 1},
		{"and a shorter one", 150 * ms, 1, "nothing", []string{"index", "index"}, "", 500 * ms, 1},
		{"local records do not wait", time.Minute, 1, "produce", nil, "2: records", 0, 0},
		{"new local records end the wait", time.Minute, 1, "nothing", []string{"produce"}, "2: records", 100 * ms, 0},
		{"few local records wait only as long as the client says", 150 * ms, many, "produce", nil, "2: records", 150 * ms, 0},
		{"after that any local record ends the wait", 50 * ms, many, "nothing", []string{"produce"}, "2: records", 100 * ms, 0},
		{"a failure is told when the wait is over", time.Minute, 1, "failure", nil, storageError, 500 * ms, 0},
		{"or when the client's is", 50 * ms, 1, "failure", nil, storageError, 50 * ms, 0},
		{"also if the tier tries again meanwhile", time.Minute, 1, "nothing", []string{"failure", "index"}, storageError, 500 * ms, 0},
		{"local records do not wait for a failure",
			time.Minute, 1, "failure", []string{"produce"}, storageError + ", 2: records", 100 * ms, 0},
		{"a shutdown ends the wait", time.Minute, 1, "nothing", []string{"index", "drain"}, "", 200 * ms, 0},
		{"so does the end of the connection", time.Minute, 1, "nothing", []string{"index", "close"}, "dropped", 200 * ms, 0},
	} {
		run := func(t *testing.T, inSession bool) {
			withTier(t, []int32{1}, func(f *fixture, tier *testTier) {
				body := fetchBody(c.maxWait, 0, 0, 0)
				if inSession {
					first := fetchBody(0, localStart, localStart, 0)
					first.SessionEpoch = initialEpoch
					body.SessionID = f.send(first).session
					body.SessionEpoch = 1
					defer f.sessions.drop(body.SessionID)
				}
				events[c.before](f, tier, nil)
				body.MinBytes = c.minBytes
				r := f.send(body)
				for _, event := range c.then {
					time.Sleep(100 * ms)
					events[event](f, tier, r)
				}
				r.expect(c.answer, c.took)
				if got := f.RemoteExpired(); got != c.expired {
					f.t.Errorf("%d requests count as expired, want %d", got, c.expired)
				}
			})
		}
		t.Run(c.name, func(t *testing.T) { run(t, false) })
		t.Run(c.name+", in a session", func(t *testing.T) { run(t, true) })
	}
}

// MaxBytes allows only one batch per response. Successive fetches of a session must then serve the
// remote and local partitions in turn.
func TestRemotePartitionsTakeTurns(t *testing.T) {
	withTier(t, []int32{1}, func(f *fixture, tier *testTier) {
		f.produce(2)
		body := fetchBody(time.Minute, 0, 0, 0)
		body.MaxBytes = 1
		body.SessionEpoch = initialEpoch
		body.SessionID = f.send(body).session
		body.Topics = nil
		tier.progress(nil, 0, 1)
		var served []string
		for range 3 {
			body.SessionEpoch++
			served = append(served, f.send(body).answer)
		}
		f.sessions.drop(body.SessionID)
		slices.Sort(served)
		if want := []string{"0: records", "1: records", "2: records"}; !slices.Equal(served, want) {
			f.t.Errorf("three responses had %q, want %q", served, want)
		}
	})
}

// When a fetch is throttled, the remote records that it has read must be released. Otherwise they
// would count against the memory limit for responses forever.
func TestRemoteRecordsThatTheQuotaHoldsBackAreClosed(t *testing.T) {
	withTier(t, []int32{1}, func(f *fixture, tier *testTier) {
		tier.progress(nil, 0, 1)
		f.sendOn(&testRequest{overQuota: true}, fetchBody(time.Minute, 0, 0)).expect("", 0)
	})
}

// A follower fetches below the leader's local log start. It must get OFFSET_MOVED_TO_TIERED_STORAGE
// and the log start offset immediately, without a wait for the remote store.
func TestFollowerBelowTheLocalStart(t *testing.T) {
	withTier(t, []int32{1, testFollower}, func(f *fixture, _ *testTier) {
		r := f.send(followerBody(0, finalEpoch, time.Minute, 0))
		r.expect("0: OFFSET_MOVED_TO_TIERED_STORAGE", 0)
		if r.first.LogStartOffset != 0 || r.first.HighWatermark != localStart {
			f.t.Errorf("log start %d and high watermark %d, want 0 and %d", r.first.LogStartOffset, r.first.HighWatermark, localStart)
		}
	})
}
