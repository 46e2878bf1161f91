package restore

import (
	"testing"
	"time"

	"gregor/internal/objstore"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/owner/ownertest"
	"gregor/test/kit"
)

func TestOnlyAForcedClaimReplacesTheClustersOwnWriters(t *testing.T) {
	for _, force := range []bool{false, true} {
		kit.Bubble(t, func(t *testing.T) {
			p := placeOfNewCluster(objstore.NewMemory())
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
