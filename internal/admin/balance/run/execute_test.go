package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// emptyThird is the goal of moving all replicas off broker 3. With four brokers there is only one
// way to do that, so the tests do not depend on the planner's choices.
var emptyThird = plan.Goal{Empty: []int32{3}}

// slow returns options with a throttle at which copying one partition of 100 MiB takes 10 seconds.
func slow() Options { return Options{Throttle: 10 * mib, Parallel: 2} }

// job is a call of Execute that runs in a background goroutine.
type job struct {
	interrupt context.CancelFunc
	done      chan struct{}
	result    Result
	err       error
	said      []string
	progress  []Progress
}

func begin(client Client, goal plan.Goal, o Options) *job {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	j := &job{interrupt: cancel, done: make(chan struct{})}
	o.Say = func(sentence string) { j.said = append(j.said, sentence) }
	o.Progress = func(p Progress) { j.progress = append(j.progress, p) }
	go func() {
		defer close(j.done)
		defer cancel()
		j.result, j.err = Execute(ctx, client, goal, o)
	}()
	return j
}

// end waits for the background Execute call to return, and checks its error.
func (j *job) end(t *testing.T, want error) *job {
	t.Helper()
	<-j.done
	if !errors.Is(j.err, want) {
		t.Fatalf("the run has ended with %v, want %v. It has said %q", j.err, want, j.said)
	}
	return j
}

func (j *job) wantSaid(t *testing.T, parts ...string) {
	t.Helper()
	all := fmt.Sprint(j.said, j.result.Notes, j.err)
	for _, part := range parts {
		if !strings.Contains(all, part) {
			t.Errorf("the run has not said %q, but %s", part, all)
		}
	}
}

func TestRunMovesAFewPartitionsAtATimeThrottledAndLeavesNothing(t *testing.T) {
	for _, old := range []bool{false, true} {
		for _, lag := range []time.Duration{0, 30 * time.Millisecond, 3 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(t, 4, 6, 100*mib)
				f.old = old
				f.lag = lag
				j := begin(f.client, emptyThird, slow()).end(t, nil)
				f.wantDone()
				if f.unthrottled > 0 || f.mostAtOnce != 2 {
					t.Errorf("old %v, lag %v: %d bytes were not throttled, and %d partitions moved at once",
						old, lag, f.unthrottled, f.mostAtOnce)
				}
				if j.result.Copies != 6 || j.result.Bytes != 600*mib || len(j.said) > 0 {
					t.Errorf("old %v, lag %v: got %+v and %q, want 6 copies of 100 MiB without a word", old, lag, j.result, j.said)
				}
			})
		}
	}
}

func TestProgressRisesAndTellsTheTimeLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 6, 100*mib)
		j := begin(f.client, emptyThird, slow()).end(t, nil)
		var done int64
		for _, p := range j.progress {
			if p.BytesDone < done || p.Bytes != 600*mib {
				t.Fatalf("after %d bytes comes %+v", done, p)
			}
			done = p.BytesDone
			expected := time.Duration((p.Bytes-done)/(10*mib)) * time.Second
			if done > 100*mib && (p.Left < expected*8/10 || p.Left > expected*13/10+time.Second) {
				t.Errorf("at %d MiB the time left is %v, want about %v", done/mib, p.Left, expected)
			}
		}
		if done != 600*mib {
			t.Errorf("the progress ends at %d bytes", done)
		}
	})
}

func TestProgressTellsTheTimeLeftForEmptyPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 40, 0)
		start := time.Now()
		j := begin(f.client, emptyThird, slow()).end(t, nil)
		half := time.Since(start) / 2
		middle := slices.IndexFunc(j.progress, func(p Progress) bool { return p.MovesDone >= 20 })
		if left := j.progress[middle].Left; left < half/2 || left > 2*half {
			t.Errorf("after half of the moves the time left is %v, want about %v", left, half)
		}
	})
}

func TestNewBrokerIsFilledAndASecondRunChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 12, 100*mib)
		begin(f.client, plan.Goal{Even: true}, Defaults()).end(t, nil)
		f.wantReplicas(4, 9)
		f.wantRemains()
		f.writes = 0
		begin(f.client, plan.Goal{Even: true}, Defaults()).end(t, nil)
		if f.writes > 0 {
			t.Errorf("the second run has made %d changes", f.writes)
		}
	})
}

func TestEvenClusterGetsItsPreferredLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 3, 6, mib)
		f.prepare(func() {
			f.kill(1)
			f.revive(1)
		})
		j := begin(f.client, plan.Goal{Even: true}, Defaults()).end(t, nil)
		if j.result.Elections != 2 || f.partition("t", 0).leader != 1 {
			t.Errorf("got %+v, want two elections", j.result)
		}
		f.wantRemains()
	})
}

func TestReplicationFactorGoesUpAndDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 4, 100*mib)
		for _, factor := range []int{4, 2} {
			begin(f.client, plan.Goal{Topics: []string{"t"}, ReplicationFactor: factor}, slow()).end(t, nil)
			f.wantRemains()
			f.each(func(name ident.TopicPartition, p *fakePartition) {
				if len(p.replicas) != factor || len(p.isr) != factor {
					t.Errorf("%s has %v in sync of %v, want %d", name, p.isr, p.replicas, factor)
				}
			})
		}
	})
}

func TestDirectoryIsEmptiedThrottledAndThatCanBeCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 3, 4, 100*mib)
		f.dirs = []string{"/a", "/b"}
		goal := plan.Goal{EmptyDirs: []plan.DirName{{Broker: 1, Path: "/a"}}}
		j := begin(f.client, goal, slow())
		time.Sleep(3 * time.Second)
		j.interrupt()
		j.end(t, context.Canceled)
		result, err := Cancel(t.Context(), f.client, nil)
		if err != nil || result.Cancelled != 2 {
			t.Fatalf("got %+v, %v, want two cancelled moves", result, err)
		}
		f.wantRemains()

		begin(f.client, goal, slow()).end(t, nil)
		f.wantRemains()
		f.each(func(name ident.TopicPartition, p *fakePartition) {
			if p.dir[1] != 1 || f.unthrottled > 0 {
				t.Errorf("%s is in directory %d, and %d bytes were not throttled", name, p.dir[1], f.unthrottled)
			}
		})
	})
}

// operatorsSettings sets replication throttles as if an operator had configured them beforehand,
// and returns them.
func operatorsSettings(f *fake) []string {
	f.prepare(func() {
		f.brokers[allBrokers][leaderRate.setting()] = "900000000"
		f.brokers[4][followerRate.setting()] = "800000000"
		f.brokers[1][leaderRate.setting()] = "5000000"
		f.topics["t"].settings[leaderList] = "0:1,7:7"
	})
	return f.remains()
}

func TestOperatorsThrottlesAreNeverRaisedAndComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 4, 100*mib)
		before := operatorsSettings(f)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(5 * time.Second)
		f.change(func() {
			got := []int64{f.rate(1, leaderRate), f.rate(2, leaderRate), f.rate(4, followerRate)}
			if !slices.Equal(got, []int64{5000000, 10 * mib, 10 * mib}) {
				t.Errorf("the rates are %v", got)
			}
		})
		j.end(t, nil).wantSaid(t, "of broker 1 is 4.8 MiB/s")
		f.wantDone(before...)
	})
}

func TestRateOfAPropertiesFileIsNotRaised(t *testing.T) {
	// Normally the lower throttle rate in a broker's properties file must be kept. But a
	// cluster-wide dynamic rate overrides the file, so if the operator has set one, the file's rate
	// is ignored.
	for shared, want := range map[string]int64{"": 5000000, "900000000": 10 * mib} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 2, 100*mib)
			f.files = map[int32]settings{4: {followerRate.setting(): "5000000"}}
			if shared != "" {
				f.prepare(func() { f.brokers[allBrokers][followerRate.setting()] = shared })
			}
			before := f.remains()
			j := begin(f.client, emptyThird, slow())
			time.Sleep(5 * time.Second)
			f.change(func() {
				if got := f.rate(4, followerRate); got != want {
					t.Errorf("with %q for all brokers, broker 4 receives at %d, want %d", shared, got, want)
				}
			})
			j.end(t, nil)
			f.wantDone(before...)
		})
	}
}

func TestListsForAllReplicasStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 2, 100*mib)
		f.prepare(func() { f.topics["t"].settings = settings{leaderList: "*", followerList: "*"} })
		before := f.remains()
		j := begin(f.client, emptyThird, slow())
		time.Sleep(5 * time.Second)
		if !containsLines(f.remains(), before) {
			t.Errorf("the lists have changed: %q", f.remains())
		}
		j.end(t, nil)
		f.wantDone(before...)
	})
}

func containsLines(all, some []string) bool { return len(without(some, all)) == 0 }

// failing returns a client that drops some write requests or their responses. The fail function
// gets the number of each write request, starting at 1, and says what to drop.
func failing(f *fake, fail func(write int) (request, response bool)) Client {
	writes := 0
	return func(broker int32) kmsg.Requestor {
		return requestor(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			if !isWrite(req) {
				return f.client(broker).Request(ctx, req)
			}
			writes++
			request, response := fail(writes)
			if request {
				return nil, errors.New("the request is lost")
			}
			resp, err := f.client(broker).Request(ctx, req)
			if response {
				return nil, errors.New("the response is lost")
			}
			return resp, err
		})
	}
}

// forEachWrite counts the write requests of an undisturbed Execute call, and then runs the test
// function once for each request number. Each run gets a new cluster on which an operator has
// already set throttles.
func forEachWrite(t *testing.T, test func(t *testing.T, f *fake, before []string, write int)) {
	writes := 1
	for write := 0; write <= writes; write++ {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 3, 10*mib)
			before := operatorsSettings(f)
			if write == 0 {
				begin(f.client, emptyThird, slow()).end(t, nil)
				writes = f.writes
				return
			}
			test(t, f, before, write)
			if f.unthrottled > 0 {
				t.Errorf("%d bytes were not throttled", f.unthrottled)
			}
			if t.Failed() {
				t.Fatalf("at write %d of %d", write, writes)
			}
		})
	}
}

// crash runs Execute and simulates a crash at the write request with the given number. That request
// and all later ones fail.
func crash(f *fake, write int) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	client := failing(f, func(n int) (request, response bool) {
		if n >= write {
			cancel()
		}
		return n >= write, false
	})
	_, _ = Execute(ctx, client, emptyThird, slow())
}

func TestSameCommandGoesOnAfterACrashAtAnyPoint(t *testing.T) {
	forEachWrite(t, func(t *testing.T, f *fake, before []string, write int) {
		crash(f, write)
		begin(f.client, emptyThird, slow()).end(t, nil)
		f.wantReplicas(3, 0)
		f.wantRemains(before...)
	})
}

func TestCancelCleansUpAfterACrashAtAnyPoint(t *testing.T) {
	forEachWrite(t, func(t *testing.T, f *fake, before []string, write int) {
		crash(f, write)
		time.Sleep(f.lag)
		_, err := Cancel(t.Context(), f.client, nil)
		if err != nil {
			t.Error(err)
		}
		f.wantRemains(before...)
	})
}

func TestRunSurvivesTheLossOfAnyRequestOrResponse(t *testing.T) {
	for _, request := range []bool{true, false} {
		forEachWrite(t, func(t *testing.T, f *fake, before []string, write int) {
			client := failing(f, func(n int) (bool, bool) { return n == write && request, n == write })
			begin(client, emptyThird, slow()).end(t, nil)
			f.wantDone(before...)
		})
	}
}

func TestInterruptedMovesGoOnThrottledAndTheZeroGoalFinishesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 6, 100*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(5 * time.Second)
		j.interrupt()
		j.end(t, context.Canceled)
		time.Sleep(5 * time.Second)
		running, err := Running(t.Context(), f.client)
		if err != nil || len(running) != 2 || !running[0].Ours || running[0].Bytes != 100*mib || running[0].Copied < 40*mib {
			t.Fatalf("got %+v, %v, want two of our moves, about half done", running, err)
		}
		j = begin(f.client, plan.Goal{}, slow()).end(t, nil)
		if j.result.Copies != 2 || f.unthrottled > 0 || len(j.said) > 0 {
			t.Errorf("got %+v and %q; %d bytes were not throttled", j.result, j.said, f.unthrottled)
		}
		f.wantReplicas(4, 2)
		f.wantRemains()
	})
}

// foreignMove simulates an operator who runs kafka-reassign-partitions: it starts a heavily
// throttled reassignment of the topic "other". It returns the resulting settings and running
// reassignments.
func foreignMove(f *fake, to ...int32) []string {
	f.prepare(func() {
		f.createTopic("other", 1, 1000*mib)
		f.topics["other"].settings = settings{leaderList: "0:1,0:2,0:3", followerList: "0:5"}
		f.brokers[1][leaderRate.setting()] = "1048576"
		f.brokers[5][followerRate.setting()] = "1048576"
		f.reassign(f.partition("other", 0), to)
	})
	return f.remains()
}

func TestCancelStopsALiveRunAndLeavesTheMovesOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 5, 6, 100*mib)
		before := foreignMove(f, 1, 2, 5)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		result, err := Cancel(t.Context(), f.client, nil)
		if err != nil || result.Cancelled != 2 {
			t.Errorf("got %+v, %v, want two cancelled moves", result, err)
		}
		j.end(t, ErrCancelled)
		f.wantRemains(before...)
		for i, p := range f.topics["t"].partitions {
			if !slices.Equal(p.replicas, []int32{int32(i%3 + 1), int32((i+1)%3 + 1), int32((i+2)%3 + 1)}) {
				t.Errorf("t-%d has the replicas %v, want the old ones in their order", i, p.replicas)
			}
		}
	})
}

func TestRunStopsWhenAnotherToolCancelsOneOfItsMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 6, 100*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		f.change(func() { f.reassign(f.partition("t", f.reassigning()[0].Partition), nil) })
		j.end(t, ErrCancelled).wantSaid(t, "is back on its old brokers")
		f.wantReplicas(4, 0)
		f.wantRemains()
	})
}

func TestBrokerIsNotEmptyBeforeTheMoveOfSomebodyElseHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 5, 2, mib)
		before := foreignMove(f, 1, 2, 5)
		begin(f.client, emptyThird, slow()).end(t, nil).wantSaid(t, "Somebody else moves")
		f.wantDone(without(before, []string{"other-0 moves"})...)
	})
}

func TestMoveThatSomebodyReplacesIsLeftToThemWithTheirThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 5, 9, 100*mib)
		j := begin(f.client, plan.Goal{Even: true}, Options{Throttle: 10 * mib, Parallel: 1})
		time.Sleep(3 * time.Second)
		var name ident.TopicPartition
		var theirs []int32
		f.change(func() {
			name = f.reassigning()[0]
			p := f.partition("t", name.Partition)
			target := 9 - p.adding[0]
			theirs = []int32{target, 1, 2}
			f.reassign(p, theirs)
			f.topics["t"].settings = settings{leaderList: entry(name.Partition, p.leader), followerList: entry(name.Partition, target)}
		})
		time.Sleep(5 * time.Second)
		f.change(func() {
			p := f.partition("t", name.Partition)
			if f.limit(name, p.leader, leaderList, leaderRate) == noRate {
				t.Errorf("their move has lost its throttle: %v", f.topics["t"].settings)
			}
		})
		j.end(t, nil).wantSaid(t, "somebody else has moved it")
		if got := f.partition("t", name.Partition).replicas; !slices.Equal(got, theirs) {
			t.Errorf("%s has the replicas %v, want %v", name, got, theirs)
		}
	})
}

func TestThrottleIsSetAgainWhenSomebodyClearsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100_000*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		before := f.remains()
		f.change(func() {
			clear(f.topics["t"].settings)
			delete(f.brokers[allBrokers], followerRate.setting())
		})
		time.Sleep(3 * time.Second)
		isThrottle := func(line string) bool { return !strings.Contains(line, "throttled") }
		if !containsLines(f.remains(), slices.DeleteFunc(before, isThrottle)) {
			t.Errorf("got %q, want the throttle again", f.remains())
		}
		j.interrupt()
		j.end(t, context.Canceled)
	})
}

func TestTopicThatIsDeletedOrCreatedAgainDoesNotStopTheRun(t *testing.T) {
	for _, again := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 4, 100*mib)
			j := begin(f.client, plan.Goal{Empty: []int32{3}, Topics: []string{"t"}}, slow())
			time.Sleep(3 * time.Second)
			f.change(func() {
				delete(f.topics, "t")
				if again {
					f.createTopic("t", 5, mib)
				}
			})
			j.end(t, nil).wantSaid(t, "Topic t was deleted")
			f.wantDone()
		})
	}
}

func TestTargetThatRestartsGetsItsReplicasAfterAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 4, 100*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		f.change(func() { f.kill(4) })
		time.Sleep(DefaultWaitTimeout / 2)
		f.change(func() { f.revive(4) })
		j.end(t, nil).wantSaid(t, "Broker 4 is down")
		f.wantDone()
		if j.result.Cancelled > 0 {
			t.Errorf("%d moves were taken back", j.result.Cancelled)
		}
	})
}

func TestTargetThatDiesIsReplacedAndKeepsNoThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 5, 6, 100*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		var dead int32
		f.change(func() {
			dead = f.partition("t", f.reassigning()[0].Partition).adding[0]
			f.kill(dead)
		})
		j.end(t, nil).wantSaid(t, "It is given up", "new plan")
		f.wantReplicas(dead, 0)
		f.wantDone()
	})
}

func TestDeathOfTheOnlyTargetIsARefusalThatLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 4, 100*mib)
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		f.change(func() { f.kill(4) })
		<-j.done
		if !errors.As(j.err, new(*plan.Refusal)) {
			t.Errorf("got %v, want a refusal", j.err)
		}
		f.wantRemains()
	})
}

func TestRateOfABrokerThatWasDownIsRestoredByTheNextRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100*mib)
		f.prepare(func() { f.brokers[3][leaderRate.setting()] = "900000000" })
		before := f.remains()
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		f.change(func() { f.kill(3) })
		j.end(t, nil).wantSaid(t, "Broker 3 is down, so its throttled rates")
		f.prepare(func() { f.revive(3) })
		begin(f.client, emptyThird, slow()).end(t, nil)
		f.wantDone(before...)
	})
}

func TestMoveIsNotTakenBackIfItsNewReplicaStandsInForADeadOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, 100*mib)
		f.old = true
		j := begin(f.client, emptyThird, slow())
		time.Sleep(3 * time.Second)
		f.change(func() { f.kill(2) })
		j.end(t, ErrStalled).wantSaid(t, "t-0 cannot be taken back")
		if isr := f.partition("t", 0).isr; len(isr) != 3 {
			t.Errorf("the ISR is %v, want three replicas", isr)
		}
	})
}

func TestSecondRunIsRefusedWhileTheFirstLives(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 6, 100*mib)
			first := begin(f.client, emptyThird, slow())
			time.Sleep(delay)
			second := begin(f.client, emptyThird, slow())
			<-first.done
			<-second.done
			if delay < time.Second && first.err != nil {
				first, second = second, first
			}
			first.end(t, nil)
			second.end(t, ErrBusy)
			f.wantDone()
			if f.mostAtOnce > 2 || f.unthrottled > 0 {
				t.Errorf("delay %v: %d moves at once, %d bytes not throttled", delay, f.mostAtOnce, f.unthrottled)
			}
		})
	}
}

func TestRunThatYieldsHandsItsMovesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 6, 100*mib)
		o := slow()
		o.Yield = true
		automatic := begin(f.client, emptyThird, o)
		time.Sleep(3 * time.Second)
		operator := begin(f.client, emptyThird, slow())
		automatic.end(t, ErrBusy)
		operator.end(t, nil)
		f.wantDone()
		if operator.result.Copies != 6 || f.unthrottled > 0 {
			t.Errorf("got %+v; %d bytes were not throttled", operator.result, f.unthrottled)
		}
	})
}

func TestErrorOfAllowLetsTheRunningMovesEndAndStartsNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 5, 6, 100*mib)
		errDown := errors.New("a broker is down")
		o := slow()
		o.Allow = func(c *plan.Cluster) error {
			if c.Broker(3).Down {
				return errDown
			}
			return nil
		}
		j := begin(f.client, emptyThird, o)
		time.Sleep(3 * time.Second)
		f.change(func() { f.kill(3) })
		j.end(t, errDown)
		f.wantReplicas(3, 4)
		f.wantRemains()
	})
}

func TestMissingPermissionIsFoundBeforeAnyChange(t *testing.T) {
	for _, missing := range []Denied{
		{Operation: toAlter}, {Operation: toAlterConfigs}, {toAlterConfigs, "secret"}, {toDescribe, "secret"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 2, mib)
			f.prepare(func() { f.createTopic("secret", 1, mib) })
			f.denied[missing] = true
			_, err := Execute(t.Context(), f.client, emptyThird, slow())
			var got *Denied
			if !errors.As(err, &got) || *got != missing || f.writes > 0 {
				t.Errorf("got %v after %d changes, want %v", err, f.writes, &missing)
			}
		})
	}
}

func TestRunWithoutAThrottleNeedsNoPermissionForSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 2, mib)
		f.denied[Denied{Operation: toAlterConfigs}] = true
		f.denied[Denied{toAlterConfigs, "t"}] = true
		begin(f.client, emptyThird, Options{}).end(t, nil).wantSaid(t, "cannot be marked")
		f.wantDone()
	})
}

func TestLookFailsIfADeadBrokerMayHaveATopicThatIsHidden(t *testing.T) {
	for _, missing := range []Denied{{toDescribe, "*"}, {toDescribe, "secret"}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 1, mib)
			f.prepare(func() {
				f.kill(4)
				f.createTopic("secret", 1, mib)
				f.partition("secret", 0).replicas = []int32{4}
			})
			f.denied[missing] = true
			_, err := Look(t.Context(), f.client)
			var got *Denied
			if !errors.As(err, &got) || *got != missing {
				t.Errorf("got %v, want %v", err, &missing)
			}
		})
	}
}

func TestLookShowsARunningMoveAsDoneAndWaitsForADeadBrokerToBeFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 5, 1, mib)
		foreignMove(f, 5, 1, 2)
		f.lag = 9 * time.Second
		f.change(func() { f.kill(4) })
		c, err := Look(t.Context(), f.client)
		if err != nil {
			t.Fatal(err)
		}
		got := c.Topic("other").Partitions[0]
		if !got.Moving || got.Bytes != 1000*mib || !slices.Equal(got.Brokers(), []int32{5, 1, 2}) || got.Replicas[0].InSync {
			t.Errorf("got %+v", got)
		}
		if !c.Broker(4).Down {
			t.Errorf("got %+v, want broker 4 down", c.Brokers)
		}
	})
}

func TestLooksDuringARunAskOnlyAboutWhatMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 6, 100*mib)
		begin(f.client, emptyThird, slow()).end(t, nil)
		wholeLooks := 0
		for _, req := range f.requests {
			switch req := req.(type) {
			case *kmsg.MetadataRequest:
				if req.Topics == nil {
					wholeLooks++
				}
			case *kmsg.DescribeLogDirsRequest:
				if req.Topics == nil {
					wholeLooks++
				}
			}
		}
		if wholeLooks > 2*5 {
			t.Errorf("%d requests were about all topics, want five at the start and five at the end", wholeLooks)
		}
	})
}

// withProducers returns a cluster whose partitions each grow at the given rate.
func withProducers(t *testing.T, partitions int, rate int64) *fake {
	f := newFake(t, 4, partitions, 100*mib)
	f.prepare(func() { f.each(func(_ ident.TopicPartition, p *fakePartition) { p.writeRate = rate }) })
	return f
}

func TestThrottleBelowTheProducersIsHonouredAndEndsTheRunWithAdvice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 1, 20*mib)
		start := time.Now()
		j := begin(f.client, emptyThird, slow()).end(t, ErrStalled)
		j.wantSaid(t, "producers write 20.0 MiB/s to t-0, and 10.0 MiB/s are copied",
			"the throttle of 10.0 MiB/s is too low", "--throttle 8")
		f.wantReplicas(4, 0)
		f.wantRemains()
		if took := time.Since(start); took > DefaultWaitTimeout+10*time.Second || f.unthrottled > 0 {
			t.Errorf("it took %v, and %d bytes were not throttled", took, f.unthrottled)
		}
	})
}

func TestStallCanHaveALongerTimeoutThanABrokerThatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 1, 20*mib)
		o := slow()
		o.WaitTimeout = 10 * time.Second
		o.StallTimeout = time.Minute
		start := time.Now()
		begin(f.client, emptyThird, o).end(t, ErrStalled)
		if took := time.Since(start); took < o.StallTimeout {
			t.Errorf("the run has given up after %v", took)
		}
	})
}

func TestAdviceAtTheEndOfAStallIsForAllPartitionsThatMovedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 2, 20*mib)
		j := begin(f.client, emptyThird, slow()).end(t, ErrStalled)
		_, advice, _ := strings.Cut(j.err.Error(), "--throttle ")
		if got := number(strings.TrimSuffix(advice, ".")); got < 150*mib {
			t.Errorf("the advice is %d, want four times the 40 MiB/s of both partitions: %v", got, j.err)
		}
	})
}

func TestThrottleThatSufficesForOnePartitionMovesThemOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 2, 6*mib)
		begin(f.client, emptyThird, slow()).end(t, nil).wantSaid(t, "one partition moves at a time")
		f.wantDone()
	})
}

func TestDefaultThrottleRisesAboveTheProducers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 2, 60*mib)
		begin(f.client, emptyThird, Defaults()).end(t, nil).wantSaid(t, "It is raised to")
		f.wantDone()
	})
}

func TestOperatorsRateBelowTheProducersIsNamedAndNotRaised(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 1, 2*mib)
		f.prepare(func() { f.brokers[4][followerRate.setting()] = "1048576" })
		before := f.remains()
		begin(f.client, emptyThird, Defaults()).end(t, ErrStalled).wantSaid(t, "own throttle of 1.0 MiB/s is too low")
		f.wantRemains(before...)
	})
}

func TestRunWarnsIfAMoveInterruptsWritesWithAcksAll(t *testing.T) {
	for minISR, warns := range map[string]bool{"3": false, "4": true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 4, 1, mib)
			f.prepare(func() { f.topics["t"].settings[minISRSetting] = minISR })
			j := begin(f.client, emptyThird, slow()).end(t, nil)
			if strings.Contains(fmt.Sprint(j.said), "set min.insync.replicas=3 for topic t") != warns {
				t.Errorf("with min.insync.replicas=%s the run has said %q", minISR, j.said)
			}
		})
	}
}
