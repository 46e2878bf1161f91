package controller

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/config"
)

// A jump of the wall clock neither fences a broker nor extends its session. Timestamps in the
// metadata log do follow the wall clock.
func TestSessionIgnoresStepsOfTheWallClock(t *testing.T) {
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			values, _, err := config.ParseBroker(map[string]string{"node.id": "1", "broker.session.timeout.ms": "9000"})
			if err != nil {
				t.Fatal(err)
			}
			var ahead atomic.Int64
			wall := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			j := &memJournal{}
			c, err := Open(t.Context(), Options{NodeID: 1, ClusterID: "test", Journal: j, Config: config.NewLive(values), WallClock: wall})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if err := c.WaitActive(t.Context()); err != nil {
				t.Fatal(err)
			}
			registerOne(t, c)
			ahead.Store(int64(step))
			time.Sleep(8 * time.Second)
			synctest.Wait()
			if c.Image().Broker(1).Fenced {
				t.Fatalf("after a step of %v the broker is fenced 8 s into a session of 9 s", step)
			}
			time.Sleep(4 * time.Second)
			synctest.Wait()
			if !c.Image().Broker(1).Fenced {
				t.Fatalf("after a step of %v the broker is not fenced 12 s into a session of 9 s", step)
			}
			j.mu.Lock()
			defer j.mu.Unlock()
			if age := wall().Sub(time.UnixMilli(j.batches[len(j.batches)-1].TimestampMs)); age < 0 || age > 4*time.Second {
				t.Errorf("after a step of %v the last batch is %v old by the wall clock, want at most 4 s", step, age)
			}
		})
	}
}
