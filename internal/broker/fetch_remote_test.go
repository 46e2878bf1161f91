package broker

import (
	"context"
	"testing"

	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lateTier is a fake of tiered storage. Its reads return no records until the test cancels its
// context.
type lateTier struct {
	replica.Tier // nil; embedded only to satisfy the interface
	arrived      context.Context
}

func (tier lateTier) Read(*log.Log, log.RemoteRead) (log.RemoteRecords, error) {
	if tier.arrived.Err() == nil {
		return log.RemoteRecords{Pending: tier}, nil
	}
	return log.RemoteRecords{Slice: log.SliceOf(batch("remote"), nil)}, nil
}

func (tier lateTier) Notify(ready func()) func() bool { return context.AfterFunc(tier.arrived, ready) }

// Only a few Fetch requests per connection may wait for records from the remote store. Otherwise
// many could receive their records at once, and use too much memory. The usual limit on the size of
// pending responses would not help, because it only stops the server from reading further requests.
func TestFewFetchesOfAConnectionWaitForRemoteRecords(t *testing.T) {
	const fetches = 100
	arrived, arrive := context.WithCancel(t.Context())
	defer arrive()
	tb := startTiered(t, lateTier{arrived: arrived}, map[string]string{"remote.fetch.max.wait.ms": "3600000"})
	c := tb.dial()
	req := fetchRequest(12, "t", 0)
	for range fetches {
		c.Send(req)
	}
	last := c.Corr
	c.Send(produceRequest(9, "t", 3, 1, batch("a")))
	local, _ := tb.manager.Partition("t", 3)
	kit.Until(t, "all requests are read", func() bool { return local.Log().HighWatermark() == 1 })

	arrive()
	served := 0
	for corr := last - fetches + 1; corr <= last; corr++ {
		p := c.Receive(req, corr).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 {
			t.Fatalf("a fetch gets error %d", p.ErrorCode)
		}
		if len(p.RecordBatches) > 0 {
			served++
		}
	}
	if served != 8 {
		t.Errorf("%d responses have records, want 8", served)
	}
}
