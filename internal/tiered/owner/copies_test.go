package owner

import (
	"bytes"
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
)

func TestACopyOfARunningClusterNeverWrites(t *testing.T) {
	for name, prepare := range map[string]func(original *site){
		"idle": func(*site) {},
		"in the middle of a move": func(original *site) {
			original.store.SetFaults(onSwaps(storetest.Fault{Delay: 3 * time.Second}))
			original.tokens.Changed.Add(1)
			for before := len(original.tokens.All()); len(original.tokens.All()) == before; {
				time.Sleep(time.Second)
			}
		},
		"with a catalog that hangs": func(original *site) { original.tokens.Hangs.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			withOriginal(t, func(t *testing.T, original *site, one broker) {
				prepare(original)
				copied := original.copyTo("original").start(1)
				copied.wantNoWritesFor(5 * time.Minute)
				wantProblem(t, copied.Guard, health.RemoteClusterBehind, ClaimName)
				one.wantAfter(0, nil)

				original.tokens.Hangs.Store(false)
				time.Sleep(time.Minute)
				one.crash()
				copied.wantNoWritesFor(5 * time.Minute)
				original.start(1).wantAfter(time.Minute, nil)
			})
		})
	}
}

// A cluster is cloned from the disks of another. Until the clone fences the original brokers, its
// metadata has their addresses, so it may read the original's __remote_log_metadata. It must still
// never write to the remote store.
func TestACopyThatReadsTheCatalogOfTheOriginalNeverWrites(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		g := original.copyTo("copy").guard(2)
		g.Tokens = &original.tokens
		original.run(g).wantNoWritesFor(5 * time.Minute)
		wantProblem(t, g, health.RemoteClusterBehind, "broker 1 at original:1")
		one.wantAfter(0, nil)
	})
}

func TestAnOutageOfTheStoreDoesNotCountAsTheSilenceOfTheOriginal(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		elsewhere := original.copyTo("original")
		original.store.SetDown(storetest.ErrDown)
		copied := elsewhere.start(1)
		time.Sleep(time.Second)
		elsewhere.store.SetDown(storetest.ErrDown)
		time.Sleep(10 * time.Minute)
		elsewhere.store.SetDown(nil)
		copied.wantNoWritesFor(2 * DefaultLease)
		original.store.SetDown(nil)
		copied.wantNoWritesFor(time.Minute)
		one.wantAfter(0, nil)
	})
}

func TestACopyIsBehindOnceTheOriginalHasGoneOn(t *testing.T) {
	for name, end := range map[string]func(*site, broker){
		"a clean stop": func(_ *site, one broker) { one.stop() },
		"a new segment and a crash": func(original *site, one broker) {
			original.tokens.Changed.Add(1)
			time.Sleep(2 * DefaultLease)
			one.crash()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOriginal(t, func(t *testing.T, original *site, one broker) {
				elsewhere := original.copyTo("copy")
				end(original, one)
				elsewhere.start(1).wantAfter(5*time.Minute, ErrBehind)
			})
		})
	}
}

func TestASlowWriteWithoutConditionsDoesNotMakeTwoWriters(t *testing.T) {
	for delay := 3 * time.Second; delay < 20*time.Second; delay += time.Second {
		withOriginal(t, func(t *testing.T, original *site, one broker) {
			one.stop()
			slow := original.copyTo("original")
			var both []broker
			for s, delay := range map[*site]time.Duration{original: 0, slow: delay} {
				g := s.guard(1)
				g.Store = withoutConditions{s.store, delay}
				both = append(both, s.run(g))
			}
			for range 600 {
				time.Sleep(100 * time.Millisecond)
				if both[0].writes() && both[1].writes() {
					t.Fatalf("after a write of %v both copies may write", delay)
				}
			}
			if both[0].Allow(t.Context()) != nil && both[1].Allow(t.Context()) != nil {
				t.Fatalf("after a write of %v neither copy goes on", delay)
			}
		})
	}
}

func TestNeitherAReadingThatHangsNorASlowStoreHoldsARestartUpForLong(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		one.crash()
		original.store.SetLatency(time.Hour)
		one = original.start(1)
		time.Sleep(time.Second)
		original.store.SetLatency(0)
		one.wantAfter(45*time.Second, nil)
		original.store.SetLatency(20 * time.Second)
		one.wantAfter(time.Minute, nil)
	})
}

func TestARestartedBrokerWritesWithinAMinuteAfterTheStoreHasHung(t *testing.T) {
	for outage := time.Second; outage < time.Minute; outage += 2 * time.Second {
		withOriginal(t, func(t *testing.T, original *site, one broker) {
			one.crash()
			original.store.SetLatency(time.Hour)
			one = original.start(1)
			time.Sleep(outage)
			original.store.SetLatency(0)
			one.wantNoWritesFor(answerTime(DefaultLease))
			one.wantAfter(requestTimeout+2*DefaultLease, nil)
		})
	}
}

func TestAStoreThatHangsForLongGetsNoExtraReads(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		original.store.SetLatency(time.Hour)
		time.Sleep(20 * time.Minute)
		before := original.store.Count()
		time.Sleep(20 * requestTimeout)
		if requests := original.store.Count() - before; requests > 20 {
			t.Errorf("got %d requests, want at most 20", requests)
		}
		original.store.SetLatency(0)
		one.wantAfter(time.Minute, nil)
	})
}

func TestManyBrokersJoinAndRestartAndAnIdleClusterWritesNothing(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		original.store.SetLatency(30 * time.Millisecond)
		one.crash()
		brokers := make([]broker, 30)
		for i := range brokers {
			brokers[i] = original.start(int32(i))
		}
		time.Sleep(answerTime(DefaultLease) + 2*DefaultLease)
		for _, b := range brokers {
			b.wantAfter(0, nil)
		}
		brokers[0].crash()
		original.start(0).wantAfter(DefaultLease+time.Second, nil)

		time.Sleep(time.Second)
		tokens := len(original.tokens.All())
		before := original.store.Count()
		time.Sleep(20 * DefaultLease)
		if requests := original.store.Count() - before; len(original.tokens.All()) > tokens || requests > 20*30 {
			t.Errorf("20 idle leases add %d tokens and %d requests, want only one reading each",
				len(original.tokens.All())-tokens, requests)
		}
	})
}

func TestACrashInAMoveLeavesTheClusterTheOwner(t *testing.T) {
	for _, fault := range []storetest.Fault{{Err: storetest.ErrDown}, {LoseAnswer: true}, {LoseAnswer: true, Late: 7 * time.Second}} {
		withOriginal(t, func(t *testing.T, original *site, one broker) {
			original.store.SetFaults(onSwaps(fault))
			original.tokens.Changed.Add(1)
			time.Sleep(10 * time.Minute)
			if n := len(original.tokens.All()); n > 3 {
				t.Errorf("with %+v one change has made %d tokens", fault, n)
			}
			one.crash()
			original.store.SetFaults(nil)
			original.start(1).wantAfter(answerTime(DefaultLease)+time.Second, nil)
		})
	}
}

func TestAWriterReplacesATokenThatItsCatalogHasLost(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		original.tokens.Set(nil)
		original.start(2).wantAfter(time.Minute, nil)
		one.wantAfter(0, nil)
	})
}

func TestATakeoverGivesThePrefixToOneCopyAfterTheLeaseOfTheOther(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		elsewhere := original.copyTo("copy")
		copied := elsewhere.start(1)
		copied.wantAfter(time.Minute, ErrBehind)
		old, _ := Read(t.Context(), elsewhere.store, "p/")
		token, _ := elsewhere.tokens.NewToken(t.Context())
		if _, err := Replace(t.Context(), elsewhere.store, "p/", old, first, token); err != nil {
			t.Fatal(err)
		}
		copied.wantNoWritesFor(DefaultLease)
		one.wantAfter(1, ErrBehind)
		copied.wantAfter(2*DefaultLease, nil)
		if problems := copied.Board.Problems(); len(problems) > 0 {
			t.Errorf("the new owner has the problems %v", problems)
		}
	})
}

func TestAChallengeTellsWhetherWritersRunAndLeavesCopiesBehind(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		want := func(want Answer) {
			t.Helper()
			if got, err := Challenge(t.Context(), original.store, "p/"); got != want || err != nil {
				t.Fatalf("the answer is %v, %v; want %v", got, err, want)
			}
		}
		elsewhere := original.copyTo("copy")
		want(Moved)
		elsewhere.start(1).wantAfter(0, ErrBehind)
		original.tokens.Hangs.Store(true)
		want(Stuck)
		one.crash()
		want(Silent)
	})
}

// withoutConditions is a store whose compare-and-swap is not atomic. It behaves like package s3
// with a server that ignores conditional writes.
type withoutConditions struct {
	*storetest.Memory
	delay time.Duration // additional latency of each write
}

func (withoutConditions) LacksConditions() bool { return true }

func (s withoutConditions) Swap(ctx context.Context, key string, content []byte, version string) error {
	if _, current, _ := s.Load(ctx, key); current != version {
		return objstore.ErrChanged
	}
	if !clock.Sleep(ctx, 300*time.Millisecond+s.delay) {
		return ctx.Err()
	}
	if err := s.Put(ctx, key, bytes.NewReader(content), int64(len(content))); err != nil {
		return err
	}
	clock.Sleep(ctx, 2*time.Second)
	if stored, _, _ := s.Load(ctx, key); !bytes.Equal(stored, content) {
		return objstore.ErrChanged
	}
	return nil
}

func TestCopiesNeverWriteAtOnceAndOneOfThemGoesOn(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(12, 500)) {
		withOriginal(t, func(t *testing.T, original *site, one broker) {
			playCopies(t, seed, original, one)
		})
	}
}

func TestApplicantsThatCollideDoNotKeepAWriterFromWriting(t *testing.T) {
	const fourCopiesWithoutConditions = 295951739615
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		playCopies(t, fourCopiesWithoutConditions, original, one)
	})
}

func TestACopyCannotAdmitAProcessOfTheOriginal(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		one.crash()
		waiting := original.guard(2)
		copied := original.copyTo("original").start(1)
		time.Sleep(DefaultLease)
		original.run(waiting).wantNoWritesFor(5 * time.Minute)
		copied.wantAfter(0, nil)
	})
}

func playCopies(t *testing.T, seed uint64, original *site, one broker) {
	type place struct {
		*site
		id int32
	}
	random := rand.New(rand.NewPCG(seed, 0))
	sites := []*site{original}
	running := map[place]broker{{original, 1}: one}
	start := func(at place) {
		g := at.guard(at.id)
		if seed%2 == 1 {
			g.Store = withoutConditions{Memory: at.store}
		}
		running[at] = at.run(g)
	}
	one.stop()
	start(place{original, 1})
	watch := func(steps int) {
		for range steps {
			time.Sleep(200 * time.Millisecond)
			writing := map[*site]bool{}
			for at, b := range running {
				if b.writes() {
					writing[at.site] = true
				}
			}
			if len(writing) > 1 {
				t.Fatalf("seed %d: %d copies may write", seed, len(writing))
			}
		}
	}
	for range 40 {
		at := place{sites[random.IntN(len(sites))], random.Int32N(2)}
		b, runs := running[at]
		switch choice := random.IntN(8); {
		case choice == 0 && len(sites) < 4:
			sites = append(sites, at.copyTo("original"))
			start(place{sites[len(sites)-1], at.id})
		case choice == 1:
			at.store.SetDown([]error{nil, storetest.ErrDown}[random.IntN(2)])
		case choice == 2:
			at.tokens.Changed.Add(1)
		case !runs:
			start(at)
		default:
			delete(running, at)
			[]func(){b.crash, b.stop}[choice%2]()
		}
		watch(random.IntN([]int{3, 150}[random.IntN(2)]))
	}
	for _, s := range sites {
		s.store.SetDown(nil)
		for id := range int32(2) {
			if _, runs := running[place{s, id}]; !runs {
				start(place{s, id})
			}
		}
	}
	watch(600)
	writers := 0
	for _, b := range running {
		if b.Allow(t.Context()) == nil {
			writers++
		}
	}
	if writers != 2 {
		t.Fatalf("seed %d: in the end %d brokers may write, want the two of one copy", seed, writers)
	}
}

func TestOneFailedWriteDoesNotRestartTheWaitForTheWriters(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		one.crash()
		one = original.start(1)
		one.wantAfter(time.Second, ErrWaiting)
		original.store.SetFaults(func(r storetest.Request) storetest.Fault {
			if r.Op != storetest.OpSwap {
				return storetest.Fault{}
			}
			original.store.SetFaults(nil)
			return storetest.Fault{Err: storetest.ErrThrottled}
		})
		one.wantAfter(answerTime(DefaultLease)+time.Second, nil)
	})
}
