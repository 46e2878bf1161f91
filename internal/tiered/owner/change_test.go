package owner

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered/owner/ownertest"
)

func TestAClusterKeepsItsPrefixWhenItsMetadataTopicIsMadeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.NewMemory()
		withTopic := func(id byte) Cluster { return Cluster{ID: "same", MetadataTopic: metadata.UUID{id}} }
		cluster := withTopic(1)
		g := New(Options{Store: store, Cluster: func() Cluster { return cluster }, Tokens: &ownertest.Tokens{}, Board: &health.Board{}})
		for _, id := range []byte{1, 2} {
			cluster = withTopic(id)
			if err := g.Allow(t.Context()); err != nil {
				t.Fatalf("with topic %d: %v", id, err)
			}
		}
		claim, err := Read(t.Context(), store, "")
		if err != nil || claim.Cluster != withTopic(2) {
			t.Fatalf("the claim is %+v, %v; want that of the new topic", claim, err)
		}

		// A cluster restored from a backup takes over the key prefix in the remote store. The
		// former owner must not take the prefix back.
		if _, err := Replace(t.Context(), store, "", claim, withTopic(3), claim.Token); err != nil {
			t.Fatal(err)
		}
		cluster = withTopic(4)
		if err := g.Allow(t.Context()); !errors.Is(err, ErrNotOwner) {
			t.Errorf("after a takeover Allow gives %v, want ErrNotOwner", err)
		}
	})
}

// One particular broker must register the cluster as the owner of its key prefix in the remote
// store. When a rolling restart enables tiered storage, that broker may restart last. Until then,
// the other brokers must report a health problem only if a topic needs the store.
func TestAPrefixThatAnotherBrokerMustClaimIsAProblemOnlyWhenATopicNeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var needed atomic.Bool
		g := New(Options{
			Store:    storetest.NewMemory(),
			Cluster:  func() Cluster { return Cluster{MetadataTopic: metadata.UUID{1}} },
			MayClaim: func(context.Context, Cluster, Past) (bool, error) { return false, ErrNotYet },
			Needed:   needed.Load,
			Board:    &health.Board{},
		})
		go g.Run(t.Context())
		time.Sleep(time.Hour)
		if problems := g.Board.Problems(); len(problems) > 0 {
			t.Errorf("without a tiered topic the problems are %+v", problems)
		}
		needed.Store(true)
		time.Sleep(2 * longestPause)
		if problems := g.Board.Problems(); len(problems) != 1 || problems[0].Kind != health.RemoteStoreUnusable {
			t.Errorf("with a tiered topic the problems are %+v", problems)
		}
	})
}
