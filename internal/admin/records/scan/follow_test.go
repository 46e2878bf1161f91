package scan

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// watch follows a fake cluster.
type watch struct {
	t               *testing.T
	cluster         *fakeCluster
	topic           *Topic
	ranges          []Range
	got, want       []written
	skipped, waited []error
}

func newWatch(t *testing.T, c *fakeCluster) *watch {
	w := &watch{t: t, cluster: c}
	w.topic, w.ranges = open(t, c, Options{
		Skip:    func(err error) { w.skipped = append(w.skipped, err) },
		Waiting: func(err error) { w.waited = append(w.waited, err) },
	}, Selection{})
	return w
}

func (w *watch) write(partitions ...int) {
	for _, p := range partitions {
		w.want = append(w.want, *w.cluster.write(p, record.BuilderOptions{}, 1, time.Now().UnixMilli())[0])
	}
}

// follow checks that all written records arrive within ten minutes, and counts the reports.
func (w *watch) follow(wantSkipped, wantWaited int, beforeStep func(passed time.Duration)) {
	w.t.Helper()
	began := time.Now()
	enough := errors.New("ten minutes have passed")
	err := w.topic.Follow(w.t.Context(), Selection{}, w.ranges, into(&w.got), func() error {
		beforeStep(time.Since(began))
		if time.Since(began) > 10*time.Minute {
			return enough
		}
		return nil
	})
	if err != enough || len(w.skipped) != wantSkipped || len(w.waited) != wantWaited {
		w.t.Errorf("got %v, skipped %v and waited for %v; want %d skips and %d waits", err, w.skipped, w.waited, wantSkipped, wantWaited)
	}
	wantSame(w.t, "followed", w.got, w.want)
}

func TestFollowOutlastsASilentLeaderAndFindsNewPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := filled(2, 1, 1)
		w := newWatch(t, c)
		c.logs = append(c.logs, &fakeLog{leader: 2})
		w.write(1, 2, 0)
		w.follow(0, 1, func(passed time.Duration) { c.silent[0] = passed < 5*time.Minute })
	})
}

func TestASlowFetchHoldsUpOtherLeadersBrieflyAndStillArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := filled(2, 1, 1)
		w := newWatch(t, c)
		w.write(1, 0)
		c.delay = func(broker int32) time.Duration { return []time.Duration{25 * time.Second, 0}[broker] }
		var firstAfter time.Duration
		w.follow(0, 1, func(passed time.Duration) {
			if firstAfter == 0 && len(w.got) > 0 {
				firstAfter = passed
			}
		})
		if firstAfter > 10*time.Second {
			t.Errorf("the healthy leader's record came after %v, want at most 10s", firstAfter)
		}
	})
}

func TestFollowGetsTheNewRecordsOfAPartitionThatWasDownAtFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := filled(2, 1, 1)
		c.logs[0].leader = -1
		c.logs[1].leader = -1
		w := newWatch(t, c)
		c.logs[0].leader = 0
		c.logs[1].leader = 0
		w.write(0)
		w.follow(2, 0, func(time.Duration) {})
	})
}

func TestFollowEndsOnlyIfTheTopicStaysMissing(t *testing.T) {
	enough := errors.New("a minute has passed")
	// The absence begins at each second of the pause between two look-ups.
	for begin := time.Second; begin <= lookUpPause; begin += time.Second {
		for absence, want := range map[time.Duration]error{absenceTime - time.Second: enough, time.Hour: ErrNoTopic} {
			synctest.Test(t, func(t *testing.T) {
				w := newWatch(t, filled(1, 1, 1))
				start := time.Now()
				w.cluster.spoilMetadata = func(r *kmsg.MetadataResponse) {
					r.Brokers = []kmsg.MetadataResponseBroker{{}}
					if passed := time.Since(start); begin <= passed && passed < begin+absence {
						r.Topics[0].ErrorCode = kerr.UnknownTopicOrPartition.Code
					}
				}
				err := w.topic.Follow(t.Context(), Selection{}, w.ranges, into(&w.got), func() error {
					if time.Since(start) > time.Minute {
						return enough
					}
					return nil
				})
				if !errors.Is(err, want) {
					t.Errorf("an absence of %v after %v gives %v, want %v", absence, begin, err, want)
				}
			})
		}
	}
}

func TestFollowIgnoresStaleMetadata(t *testing.T) {
	for name, spoil := range map[string]func(*kmsg.MetadataResponse){
		"a former leader":      func(r *kmsg.MetadataResponse) { r.Topics[0].Partitions[0].Leader = 2 },
		"a broker that starts": func(r *kmsg.MetadataResponse) { r.Topics[0].ErrorCode = kerr.UnknownTopicOrPartition.Code },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := filled(1, 1, 1)
				c.id = 1
				c.spoilMetadata = func(r *kmsg.MetadataResponse) { r.Topics[0].Partitions[0].LeaderEpoch = 5 }
				w := newWatch(t, c)
				c.spoilMetadata = spoil
				w.follow(0, 0, func(time.Duration) {})
			})
		})
	}
}
