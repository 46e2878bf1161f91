package monitoring

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

// Five nodes claim their stops in a cluster that can spare two, and each message takes a random
// time.
func TestOnlyNodesThatCanBeSparedTogetherAreGranted(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			var intents [5]stopIntent
			var granted atomic.Int32
			var nodes sync.WaitGroup
			for id := range intents {
				random := rand.New(rand.NewPCG(seed, uint64(id)))
				pause := func() { time.Sleep(time.Duration(random.Int64N(int64(time.Second)))) }
				stopCost := func() (string, error) {
					gone := 0
					for other := range intents {
						pause()
						if other != id && intents[other].isRaised() {
							gone++
						}
					}
					if gone >= 2 {
						return "the quorum", nil
					}
					return "", nil
				}
				nodes.Go(func() {
					for range 50 {
						if cost, _ := intents[id].claim(stopCost); cost == "" {
							granted.Add(1)
							return
						}
					}
				})
			}
			nodes.Wait()
			if granted.Load() != 2 {
				t.Fatalf("seed %d: %d nodes may stop, want 2", seed, granted.Load())
			}
		})
	}
}

func TestGrantOutlastsALaterRefusalButExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var intent stopIntent
		for _, cost := range []string{"", "the quorum"} {
			kit.MustGet(intent.claim(func() (string, error) { return cost, nil }))
		}
		if !intent.isRaised() {
			t.Error("the refusal has withdrawn the grant")
		}
		time.Sleep(intentLifetime)
		if intent.isRaised() {
			t.Error("a node that has not stopped still holds the others back")
		}
	})
}
