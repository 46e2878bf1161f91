package restore

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/owner/ownertest"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlyAForcedClaimReplacesTheClustersOwnWriters(t *testing.T) {
	for _, force := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := placeOfNewCluster(storetest.NewMemory())
			go owner.New(owner.Options{
				Store:      p.store,
				Cluster:    func() owner.Cluster { return p.cluster },
				Tokens:     &ownertest.Tokens{},
				Registered: func(owner.Process) bool { return false },
			}).Run(t.Context())
			time.Sleep(time.Minute)
			before, _ := p.ownership(t.Context())
			o, err := p.confirm(t.Context(), before, ClaimOptions{Execute: true, Force: force})
			after, _ := p.ownership(t.Context())
			if err != nil || !o.Ours || after.Claim.HasWriters() == force {
				t.Errorf("force %t: got %+v, %v, and then the claim %+v", force, o, err, after.Claim)
			}
		})
	}
}

func TestOnlyATakeoverFromACopyNeedsToWriteToTheCatalog(t *testing.T) {
	p := placeOfNewCluster(storetest.NewMemory())
	p.newToken = func(context.Context) (catalog.Token, error) { return catalog.Token{}, kerr.TopicAuthorizationFailed }
	err := p.writeClaim(t.Context(), owner.Claim{})
	claim, _ := owner.Read(t.Context(), p.store, p.prefix)
	if err != nil || claim.Cluster != p.cluster {
		t.Fatalf("the claim names %v with the error %v, want %v", claim.Cluster, err, p.cluster)
	}
	if err := p.writeClaim(t.Context(), claim); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a takeover from a copy gives %v, want the refusal of the token", err)
	}
}
