package owner

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/health"
	"gregor/internal/log"
	"gregor/internal/metadata"
	"gregor/internal/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
	"gregor/test/kit"
)

// The two clusters have the same id, as a new one has that was formatted like the old one.
var (
	first  = Cluster{ID: "same", MetadataTopic: metadata.UUID{1: 1}}
	second = Cluster{ID: "same", MetadataTopic: metadata.UUID{1: 2}}
)

func guardOf(store objstore.Store, c Cluster, lease time.Duration) *Guard {
	return New(Options{Store: store, Prefix: "p/", Cluster: func() Cluster { return c }, Lease: lease, Board: &health.Board{}})
}

func wantProblem(t *testing.T, g *Guard, kind health.Kind, detail string) {
	t.Helper()
	problems := g.Board.Problems()
	if len(problems) != 1 || problems[0].Kind != kind || !strings.Contains(problems[0].Detail, detail) {
		t.Errorf("the problems are %+v, want only %s with %q", problems, kind, detail)
	}
}

func TestOneOfTwoClustersGetsAFreePrefix(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		store := objstore.NewMemory()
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
	store := objstore.NewMemory()
	store.SetFaults(func(objstore.Request) objstore.Fault { return objstore.Fault{LoseAnswer: store.Count() == 2} })
	if err := guardOf(store, first, 0).Allow(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAFormerOwnerStopsWithinTheLeaseOfTheClaim(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		store := objstore.NewMemory()
		claim, err := Replace(t.Context(), store, "p/", Claim{}, first, time.Second)
		g := guardOf(store, first, time.Minute)
		before := store.Count()
		for range 100 {
			err = errors.Join(err, g.Allow(t.Context()))
		}
		if err != nil || store.Count() != before+1 {
			t.Fatalf("100 calls give %v with %d requests, want one request", err, store.Count()-before)
		}
		if _, err := Replace(t.Context(), store, "p/", claim, second, time.Second); err != nil {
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
	kit.Bubble(t, func(t *testing.T) {
		store := objstore.NewMemory()
		g := guardOf(store, first, 0)
		if err := g.Allow(t.Context()); err != nil {
			t.Fatal(err)
		}
		store.SetDown(objstore.ErrDown)
		time.Sleep(2 * DefaultLease)
		if err := g.Allow(t.Context()); !errors.Is(err, objstore.ErrDown) || IsRefusal(err) {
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
	kit.Bubble(t, func(t *testing.T) {
		store := objstore.NewMemory()
		store.SetFaults(func(r objstore.Request) objstore.Fault {
			if len(r.Keys) > 0 {
				return objstore.Fault{Err: errors.New("AccessDenied")}
			}
			return objstore.Fault{}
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
		if len(g.Board.Problems()) > 0 || store.Count() > requests || len(store.Keys("")) != 1 {
			t.Errorf("afterwards there are the problems %v, %d requests and the keys %q", g.Board.Problems(), store.Count()-requests, store.Keys(""))
		}
	})
}

type stateCatalog struct{ catalog.State }

func (*stateCatalog) Loaded(context.Context) error { return nil }

func (c *stateCatalog) View(p tiered.Partition) (catalog.View, error) { return c.State.View(p), nil }

func TestAFreePrefixIsClaimedOnlyOnEvidence(t *testing.T) { kit.Bubble(t, checkEvidence) }

func checkEvidence(t *testing.T) {
	segment := tiered.Segment{
		Partition: tiered.Partition{Topic: "t", TopicID: metadata.UUID{1: 7}},
		ID:        metadata.UUID{1: 8},
		Last:      9,
		Size:      100,
		Epochs:    []log.EpochStart{{}},
	}
	for _, c := range []struct {
		name                       string
		inCatalog, inStore, reader bool
		writers                    []Cluster // of the backups, the oldest first
		broker                     int32
		want                       error
	}{
		{name: "a cluster that comes from Apache Kafka", inCatalog: true, inStore: true},
		{name: "a wrong bucket", inCatalog: true, want: ErrOtherStore},
		{name: "the prefix of another cluster", inStore: true, want: ErrNotOwner},
		{name: "a drill", inCatalog: true, inStore: true, reader: true, want: ErrNotOwner},
		{name: "a drill, after the claim was removed", inCatalog: true, inStore: true, writers: []Cluster{second}, want: ErrNotOwner},
		{name: "a former owner, after the claim was removed", inCatalog: true, inStore: true, writers: []Cluster{first, second}, want: ErrNotOwner},
		{name: "the owner, after the claim was removed", inCatalog: true, inStore: true, writers: []Cluster{second, first}},
		{name: "a new cluster, and it is the turn of another broker", broker: 2, want: ErrNotYet},
	} {
		store := objstore.NewMemory()
		known := &stateCatalog{}
		e := Evidence{Bucket: layout.New(store, layout.Options{Prefix: "p/"}), Catalog: known, Broker: c.broker}
		e.Image = func() *metadata.Image { return metadata.NewImage("same") }
		if c.inCatalog {
			finished := segment
			finished.State = tiered.CopyFinished
			err := known.Apply(catalog.Record{Kind: catalog.AddSegment, Segment: segment})
			if err = errors.Join(err, known.Apply(catalog.Record{Kind: catalog.UpdateSegment, Segment: finished})); err != nil {
				t.Fatal(err)
			}
		}
		if c.inStore {
			store.SetBytes(e.Bucket.Keys(segment).Manifest, []byte("{}"))
		}
		for _, writer := range c.writers {
			store.SetBytes(writer.Key("p/", "broker-1.json.gz"), nil)
			time.Sleep(time.Second)
		}
		if c.reader {
			store.SetBytes(first.Key("p/", ReadOnlyName), nil)
		}
		g := guardOf(store, first, 0)
		g.MayClaim = e.MayClaim
		err := g.Allow(t.Context())
		if _, claimed := store.Bytes("p/" + ClaimName); !errors.Is(err, c.want) || claimed != (c.want == nil) {
			t.Errorf("%s: Allow gives %v and has claimed: %v; want %v", c.name, err, claimed, c.want)
		}
	}
}

func FuzzClaim(f *testing.F) {
	f.Add(Claim{Cluster: first, Lease: time.Second}.encode())
	f.Fuzz(func(t *testing.T, text []byte) {
		claim, err := decodeClaim(text)
		if err == nil && (claim.Lease < 0 || claim.Lease > maxLease) {
			t.Errorf("the lease is %v", claim.Lease)
		}
	})
}
