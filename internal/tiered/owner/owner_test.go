package owner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner/ownertest"
	"gregor/test/kit"
)

// The two clusters have the same cluster id, as when a new cluster is formatted with the old id.
var (
	first  = Cluster{ID: "same", MetadataTopic: metadata.UUID{1: 1}}
	second = Cluster{ID: "same", MetadataTopic: metadata.UUID{1: 2}}
)

func guardOf(store objstore.Store, c Cluster, lease time.Duration) *Guard {
	return New(Options{
		Store: store, Prefix: "p/", Cluster: func() Cluster { return c }, Lease: lease, Tokens: &ownertest.Tokens{}, Board: &health.Board{},
	})
}

func wantProblem(t *testing.T, g *Guard, kind health.Kind, detail string) {
	t.Helper()
	problems := g.Board.Problems()
	if len(problems) != 1 || problems[0].Kind != kind || !strings.Contains(problems[0].Detail, detail) {
		t.Errorf("the problems are %+v, want only %s with %q", problems, kind, detail)
	}
}

func TestOneOfTwoClustersGetsAFreePrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		store.SetLatency(time.Second)
		guards := []*Guard{guardOf(store, first, 0), guardOf(store, second, 0)}
		var errs [2]error
		var racing sync.WaitGroup
		for i, g := range guards {
			racing.Go(func() { errs[i] = g.Allow(t.Context()) })
		}
		racing.Wait()
		if (errs[0] == nil) == (errs[1] == nil) || !errors.Is(errors.Join(errs[:]...), ErrNotOwner) {
			t.Errorf("the clusters are told %v, want one of them refused", errs)
		}
	})
}

func TestAClaimWhoseAnswerIsLostCounts(t *testing.T) {
	store := storetest.NewMemory()
	store.SetFaults(func(storetest.Request) storetest.Fault { return storetest.Fault{LoseAnswer: store.Count() == 2} })
	if err := guardOf(store, first, 0).Allow(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAFormerOwnerStopsWithinTheLeaseOfTheClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		err := guardOf(store, first, time.Second).Allow(t.Context())
		claim, _ := Read(t.Context(), store, "p/")
		g := guardOf(store, first, time.Minute)
		before := store.Count()
		for range 100 {
			err = errors.Join(err, g.Allow(t.Context()))
		}
		if err != nil || store.Count() != before+1 {
			t.Fatalf("100 calls give %v with %d requests, want one request", err, store.Count()-before)
		}
		if _, err := Replace(t.Context(), store, "p/", claim, second, catalog.Token{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(claim.Lease + 1)
		if err := g.Allow(t.Context()); !errors.Is(err, ErrNotOwner) {
			t.Errorf("after the lease Allow gives %v, want ErrNotOwner", err)
		}
		wantProblem(t, g, health.RemotePrefixNotOwned, second.MetadataTopic.String())
	})
}

func TestNothingIsAllowedWithoutAReadableClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		g := guardOf(store, first, 0)
		if err := g.Allow(t.Context()); err != nil {
			t.Fatal(err)
		}
		store.SetDown(storetest.ErrDown)
		time.Sleep(2 * DefaultLease)
		if err := g.Allow(t.Context()); !errors.Is(err, storetest.ErrDown) || IsRefusal(err) {
			t.Errorf("with a store that is down Allow gives %v", err)
		}
		store.SetDown(nil)
		store.SetBytes("p/"+ClaimName, []byte(`{"version": 2}`))
		time.Sleep(2 * DefaultLease)
		if err := g.Allow(t.Context()); !errors.Is(err, ErrUnreadable) {
			t.Errorf("with a claim of a later version Allow gives %v", err)
		}
	})
}

func TestTheCheckAtTheStartNamesTheCauseUntilItPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		store.SetFaults(func(r storetest.Request) storetest.Fault {
			if len(r.Keys) > 0 {
				return storetest.Fault{Err: errors.New("AccessDenied")}
			}
			return storetest.Fault{}
		})
		g := guardOf(store, first, 0)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go g.Run(ctx)
		time.Sleep(time.Hour)
		wantProblem(t, g, health.RemoteStoreUnusable, "deleting p/gregor/probe-0")

		store.SetFaults(nil)
		time.Sleep(time.Minute)
		requests := store.Count()
		time.Sleep(time.Hour)
		if len(g.Board.Problems()) > 0 || time.Duration(store.Count()-requests) > time.Hour/DefaultLease || len(store.Keys("")) != 2 {
			t.Errorf("afterwards there are the problems %v, %d requests and the keys %q",
				g.Board.Problems(), store.Count()-requests, store.Keys(""))
		}
	})
}

func TestTheCheckAtTheStartTriesWhatATakeoverNeeds(t *testing.T) {
	for op, want := range map[storetest.Op]string{
		storetest.OpSwap: "replacing", storetest.OpLoad: "replacing", storetest.OpList: "listing",
	} {
		store := storetest.NewMemory()
		store.SetFaults(func(r storetest.Request) storetest.Fault {
			if r.Op == op && strings.Contains(r.Key, "probe") {
				return storetest.Fault{Err: objstore.ErrRefused}
			}
			return storetest.Fault{}
		})
		if err := guardOf(store, first, 0).Check(t.Context()); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("with a store that refuses each %s the check gives %v", op, err)
		}
	}
}

func TestTheCheckAtTheStartNamesAStoreWithoutConditions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, store := range []objstore.Store{storetest.NewMemory(), withoutConditions{Memory: storetest.NewMemory()}} {
			var logged kit.Buffer
			g := guardOf(store, first, 0)
			g.Log = slog.New(slog.NewTextHandler(&logged, nil))
			g.checkUntilPassed(t.Context())
			if strings.Count(logged.String(), "conditional writes") != want {
				t.Errorf("with %T the log is %q", store, logged.String())
			}
		}
	})
}

func TestABrokerBecomesAWriterInAFullStore(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		for range 2 {
			one.crash()
			if _, found := original.store.Bytes("p/" + ballastName); !found {
				t.Fatal("the store has no ballast")
			}
			var hasRoom atomic.Bool
			original.store.SetFaults(func(r storetest.Request) storetest.Fault {
				if r.Op == storetest.OpDelete && r.Key == "p/"+ballastName {
					hasRoom.Store(true)
				}
				if (r.Op == storetest.OpSwap || r.Op == storetest.OpPut) && !hasRoom.Load() {
					return storetest.Fault{Err: errors.New("no space left")}
				}
				return storetest.Fault{}
			})
			one = original.start(1)
			one.wantAfter(time.Minute, nil)
		}
	})
}

func FuzzClaim(f *testing.F) {
	f.Add(Claim{Cluster: first, Lease: time.Second, Token: catalog.Token{ID: metadata.UUID{1}}}.withWriter(Process{}).encode())
	f.Fuzz(func(t *testing.T, text []byte) {
		claim, err := decodeClaim(text)
		if err == nil && (claim.Lease < 0 || claim.Lease > maxLease) {
			t.Errorf("the lease is %v", claim.Lease)
		}
	})
}

func TestTheLogNamesEachNewCauseOfARefusalOnce(t *testing.T) {
	var logged strings.Builder
	g := guardOf(storetest.NewMemory(), first, 0)
	g.Log = slog.New(slog.NewTextHandler(&logged, nil))
	for _, cause := range []error{ErrUnreadable, ErrOtherStore, ErrNotOwner, ErrBehind, errNotAdmitted, ErrElsewhere} {
		logged.Reset()
		g.report(fmt.Errorf("%w: one detail", cause))
		g.report(storetest.ErrDown)
		g.report(fmt.Errorf("%w: another detail", cause))
		if got := strings.Count(logged.String(), cause.Error()); got != 1 {
			t.Errorf("the log has %q %d times, want once", cause, got)
		}
	}
	wantProblem(t, g, health.RemoteClusterBehind, "another detail")
}
