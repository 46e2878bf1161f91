package copier_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/mirror/copier"
	"gregor/test/kit"
)

// usualDelay is the delay of a record that just misses a read.
const usualDelay = siteRoundTrip*3/2 + 2*time.Millisecond

// addLive returns a partition that is up to date.
func (s *site) addLive() *siteLog {
	live := s.add("live", 1, 1, 0)[0]
	s.awaitCopies(live)
	time.Sleep(2 * time.Second)
	return live
}

func TestOtherPartitionsDoNotDelayNewRecords(t *testing.T) {
	for name, disturb := range map[string]func(*site){
		"none":          func(*site) {},
		"a new backlog": func(s *site) { s.add("large", 40, 150, 0) },
		"slow reads":    func(s *site) { s.add("tiered", 40, 150, 3*time.Second) },
		"a log that fails": func(s *site) {
			// For a log that takes no records, the source is asked for its offsets again and again.
			broken := s.add("broken", 1, 1, 0)[0]
			s.locked(func() { broken.targetErr = errors.New("the disk is full") })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, copier.Settings{})
				live := s.addLive()
				disturb(s)
				if got := s.longestDelay(live, 20*time.Second); got > usualDelay {
					t.Errorf("a record took %v, want at most %v", got, usualDelay)
				}
			})
		})
	}
}

func TestASmallPartitionLeavesTheBacklogThatItHasCaughtUpIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{Rate: 500_000})
		large := s.add("large", 32, 150, 0)
		small := s.add("small", 1, 3, 0)[0]
		s.longestDelay(small, time.Minute)
		small.write(1)
		if got := s.awaitCopies(small); got > usualDelay || totalLag(large) == 0 {
			t.Errorf("a record took %v beside a lag of %d batches, want at most %v beside a backlog", got, totalLag(large), usualDelay)
		}
	})
}

func TestAPartitionThatFallsBehindABitDoesNotJoinTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		live := s.addLive()
		tiered := s.add("tiered", 16, 500, 3*time.Second)
		time.Sleep(11 * time.Second)
		live.write(150) // That is more than one read.
		if took := s.awaitCopies(live); took > time.Second || totalLag(tiered) == 0 {
			t.Errorf("a burst took %v beside a lag of %d batches, want at most 1s beside a backlog", took, totalLag(tiered))
		}
	})
}

func TestABacklogIsReadSideBySideAndItsStreamsEndAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		const slow = time.Second
		// One after the other, the reads of 1 MB would take 48 s.
		if took := s.awaitCopies(s.add("tiered", 16, 300, slow)...); took > 10*slow {
			t.Errorf("the backlog took %v, want at most %v", took, 10*slow)
		}
		time.Sleep(time.Minute)
		s.locked(func() {
			if s.streams != 1 {
				t.Errorf("%d streams are open a minute later, want 1", s.streams)
			}
		})
	})
}

func TestTheReadsOfABacklogGrowOnALongLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		s.awaitCopies(s.add("large", 1, 5000, 0)...)
		s.locked(func() {
			if s.reads > 8 {
				t.Errorf("50 MB took %d reads, want at most 8", s.reads)
			}
		})
	})
}

func TestReadsShrinkIfATieredSourceGivesThemUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		tiered := s.add("tiered", 1, 5000, 0)[0]
		s.locked(func() { tiered.storeBytes = 5 << 20 })
		if took := s.awaitCopies(tiered); took > 3*time.Second {
			t.Errorf("50 MB took %v, want at most 3s", took)
		}
	})
}

func TestASourceThatHoldsBackItsBatchesIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		live := s.addLive()
		tiered := s.add("tiered", 1, 500, 0)[0]
		s.locked(func() { tiered.storeBytes = 1 })
		time.Sleep(70 * time.Second)
		for range 1000 {
			if err := tiered.progress().Err; !strings.Contains(fmt.Sprint(err), "remote.fetch.max.wait.ms") || live.progress().Err != nil {
				t.Fatalf("got the errors %v and %v, want only one about tiered storage", err, live.progress().Err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		s.locked(func() { tiered.storeBytes = 0 })
		s.awaitCopies(tiered)
		time.Sleep(time.Second)
		kit.Must(t, tiered.progress().Err)
	})
}

func TestABacklogCrossesASlowLinkWithoutTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		s.locked(func() { s.bytesPerSecond = 250_000 })
		s.awaitCopies(s.add("large", 32, 100, 0)...)
		s.locked(func() {
			if s.timeouts > 0 {
				t.Errorf("%d reads have timed out, want none", s.timeouts)
			}
		})
	})
}

func TestIdlePartitionsCostTwoEmptyReadsASecondAndStayUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		idle := s.add("idle", 100, 0, 0)
		time.Sleep(10 * time.Second)
		s.locked(func() { s.reads, s.positions = 0, 0 })
		time.Sleep(100 * time.Second)
		s.locked(func() {
			if s.reads > 200 || s.positions > 0 || s.streams != 1 {
				t.Errorf("got %d reads with %d positions on %d streams, want at most 200 with none on 1", s.reads, s.positions, s.streams)
			}
		})
		if age := time.Since(idle[0].progress().SyncedAt); age > time.Second {
			t.Errorf("an idle partition was last up to date %v ago, want at most 1s", age)
		}
	})
}

// wantRate fails unless the Copier copies at a rate for the next 20 s.
func (s *site) wantRate(want float64) {
	s.t.Helper()
	const window = 20
	before := s.CopiedBytes()
	time.Sleep(window * time.Second)
	if got := float64(s.CopiedBytes()-before) / window; math.Abs(got/want-1) > 0.07 {
		s.t.Errorf("got %.0f bytes per second, want %.0f", got, want)
	}
}

func TestTheRateLimitHoldsAndChanges(t *testing.T) {
	for name, partitions := range map[string]int{"one partition": 1, "many partitions": 40} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, copier.Settings{})
				var large []*siteLog
				for _, rate := range []int64{1_000_000, 200_000, 500_000} {
					s.configure(copier.Settings{Rate: rate})
					if large == nil {
						large = s.add("large", partitions, 6000/partitions, 0)
					}
					time.Sleep(3 * time.Second)
					s.wantRate(float64(rate))
				}
				s.configure(copier.Settings{})
				if took := s.awaitCopies(large...); took > 2*time.Second {
					t.Errorf("the rest took %v without a limit, want at most 2s", took)
				}
			})
		})
	}
}

func TestNewRecordsPassABacklogUnderARateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{Rate: 1_000_000})
		live := s.addLive()
		large := s.add("large", 20, 200, 0)
		if got := s.longestDelay(live, 20*time.Second); got > usualDelay || totalLag(large) == 0 {
			t.Errorf("a record took %v beside a lag of %d batches, want at most %v beside a backlog", got, totalLag(large), usualDelay)
		}
	})
}

func TestNewRecordsPassABacklogUnderARateLimitAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{Rate: 2_000_000})
		live := s.addLive()
		large := s.add("large", 32, 200, 0)
		time.Sleep(2 * time.Second)
		live.write(60) // That is more than one read, but no backlog.
		s.awaitCopies(live)
		time.Sleep(time.Second)
		if got := s.longestDelay(live, 10*time.Second); got > usualDelay || totalLag(large) == 0 {
			t.Errorf("a record took %v beside a lag of %d batches, want at most %v beside a backlog", got, totalLag(large), usualDelay)
		}
	})
}

func TestTheRateLimitHoldsForPartitionsThatSeemUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate = 100_000
		s := newSite(t, copier.Settings{Rate: rate})
		live := s.addLive()
		before := s.CopiedBytes()
		// Each record is written when the last one has arrived, at up to 150 KB/s.
		s.longestDelay(live, 100*time.Second)
		if got := s.CopiedBytes() - before; got > 103*rate || got < 97*rate {
			t.Errorf("got %d bytes in 100 s, want about %d", got, 100*rate)
		}
	})
}

func TestAStreamPausesAsLongAsTheSourceAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = 10 * time.Second
		s := newSite(t, copier.Settings{})
		live := s.addLive()
		s.locked(func() { s.pause = pause })
		time.Sleep(time.Second)
		live.write(1)
		if took := s.awaitCopies(live); took < pause-time.Second || took > pause {
			t.Errorf("the next record took %v, want the rest of %v", took, pause)
		}
	})
}

func TestAPartitionWaitsForItsFollowersWhileOthersGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, copier.Settings{})
		logs := s.add("live", 2, 1, 0)
		time.Sleep(3 * time.Second)
		s.locked(func() { logs[0].uncommitted = 1 << 30 })
		logs[0].write(1)
		s.awaitCopies(logs[0])
		logs[0].write(1)
		s.longestDelay(logs[1], 5*time.Second)
		if age := time.Since(logs[0].progress().SyncedAt); logs[0].lag() != 1 || age < 4*time.Second {
			t.Errorf("got a lag of %d batches and %v, want 1 and about 5s", logs[0].lag(), age)
		}
		s.locked(func() { logs[0].uncommitted = 0 })
		if took := s.awaitCopies(logs[0]); took > 3*siteRoundTrip {
			t.Errorf("the partition went on after %v, want at most %v", took, 3*siteRoundTrip)
		}
	})
}
