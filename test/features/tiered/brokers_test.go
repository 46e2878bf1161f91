package tiered

import (
	"errors"
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/test/kit"
)

// quotas tests KIP-956. Uploads and remote reads must pause when they exceed their quotas, while
// local reads continue.
func quotas(t *testing.T, c *cluster) {
	const copyQuota, fetchQuota = "remote.log.manager.copy.max.bytes.per.second", "remote.log.manager.fetch.max.bytes.per.second"
	unlimited := fmt.Sprint(math.MaxInt64)
	p := c.newTopic(t, "limited", onlyFirst)
	localStart := p.offload()
	c.configure(t, copyQuota, "1")
	c.configure(t, fetchQuota, "1")
	p.fill(someSegments)

	// The first remote read may succeed, because no bytes have counted toward the quota yet.
	kit.Eventually(t, func() error {
		size, err := p.fetch(1, 0)
		if err == nil && size > 0 {
			err = errors.New("a remote read above the quota returns records")
		}
		return err
	})
	if size, err := p.fetch(1, 0); size > 0 || err != nil {
		t.Errorf("a remote read above the quota returns %d bytes and %v, want neither records nor an error", size, err)
	}
	p.awaitFetch(1, 2*someSegments-1)
	if copied := p.offset(pendingUpload); copied > localStart+perSegment {
		t.Errorf("the copies have gone from %d to %d, want one segment at most", localStart, copied)
	}

	c.configure(t, copyQuota, unlimited)
	c.configure(t, fetchQuota, unlimited)
	p.awaitOffloaded()
	p.wantRecordsFrom(0)
}

// followerFromLastTiered tests KIP-1023. An empty follower skips all records that are in the remote
// store, even those that the leader still has on its disk.
func followerFromLastTiered(t *testing.T, c *cluster) {
	const setting = "follower.fetch.last.tiered.offset.enable"
	p := c.newTopic(t, "skipped", onlyFirst)
	p.offload()
	c.tool(t, "configs", "--alter", "--topic", p.name, "--delete-config", "local.retention.bytes")
	p.fill(someSegments)
	copied := p.awaitOffset("the first offset to copy", pendingUpload, 2*someSegments-perSegment)
	c.configure(t, setting, "true")
	p.reassign(2)
	c.configure(t, setting, "false")
	if got := p.firstOnDisk(2); got != copied {
		t.Errorf("the first segment of the new replica is at %d, want the first offset to copy, %d", got, copied)
	}
	p.wantRecordsFrom(0)
}

// replaceBroker restarts a broker with empty disks. The broker must replicate only the leader's
// local segments. As the leader, it must then serve all records, including the remote ones.
func replaceBroker(t *testing.T, c *cluster) {
	const replaced = 3 // safe to wipe: all its partitions have other replicas
	p := c.newTopic(t, "replaced", []int32{1, replaced})
	localStart := p.offload()
	c.tool(t, "configs", "--alter", "--topic", p.name, "--delete-config", "local.retention.bytes")
	kit.Must(t, c.broker(replaced).Stop())
	kit.Must(t, os.RemoveAll(c.broker(replaced).Dir))
	c.broker(replaced).Restart(t)
	c.awaitWhole(t)
	if got := p.firstOnDisk(replaced); got != localStart {
		t.Errorf("the first segment of the new broker is at %d, want the local start %d", got, localStart)
	}
	p.reassign(replaced)
	p.wantRecordsFrom(0)
}

// uncleanElection elects a replica whose log ends before the last record in the remote store. The
// new leader must continue at the offset after that record. The old leader then returns with
// additional local records, and must become a follower.
func uncleanElection(t *testing.T, c *cluster) {
	p := c.newTopic(t, "unclean", firstTwo)
	p.offload()
	kit.Must(t, c.broker(2).Stop())
	copied := p.offload()
	kit.Must(t, c.broker(1).Stop())
	c.broker(2).Restart(t)
	kit.Eventually(t, func() error {
		results, err := p.admin.ElectLeaders(kit.Context(t), kadm.ElectLiveReplica, kadm.TopicsSet{p.name: {0: {}}})
		return errors.Join(err, results[p.name][0].Err)
	})
	p.records = p.records[:copied:copied]
	p.began = p.began.Add(10 * time.Minute)
	p.newProducer()
	c.broker(1).Restart(t)
	p.offload()
	p.wantRecordsFrom(0)

	first, err := p.lookUp(p.records[copied].Timestamp.UnixMilli())
	if err != nil || first.Offset != copied || first.LeaderEpoch == 0 {
		t.Errorf("the first record of the new leader is found as %+v, %v; want offset %d in a later epoch", first, err, copied)
	}
	c.awaitWhole(t)
	for _, broker := range []int32{1, 3} {
		p.reassign(broker)
		p.wantRecordsFrom(0)
	}
}

// restartAll stops and restarts all brokers. The log start offset must not change, and uploads to
// the remote store must resume.
func restartAll(t *testing.T, c *cluster) {
	p := c.newTopic(t, "restarted", firstTwo)
	p.offload()
	for _, broker := range c.brokers {
		kit.Must(t, broker.Stop())
	}
	for _, broker := range c.brokers {
		broker.Restart(t)
	}
	c.awaitWhole(t)
	p.wantOffset("the start", earliest, 0)
	p.offload()
	p.wantRecordsFrom(0)
}
