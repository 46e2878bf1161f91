package replica

import (
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/test/kit"
)

// onlyCopyFixture leads t-0 on a disk whose syncs of records wait until disk is closed.
func onlyCopyFixture(t *testing.T, replicas ...int32) (f *fixture, p *Partition, disk chan struct{}) {
	disk = make(chan struct{})
	f = openFixtureOn(t, &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, ".log") {
			<-disk
		}
		return nil
	}}, "/data", ident.NewUUID().String())
	t.Cleanup(f.manager.Close)
	f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, replicas...), setting("t", "syncs.only.copy", "true"))
	return f, f.partition("t", 0), disk
}

func wantCommitted(t *testing.T, p *Partition, want int64) {
	t.Helper()
	synctest.Wait()
	if got := p.Log().HighWatermark(); got != want {
		t.Errorf("the high watermark is %d, want %d", got, want)
	}
}

func TestOnlyAcksAllWaitsForTheSyncOfTheOnlyCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, p, disk := onlyCopyFixture(t, node)
		first, err := p.Append(batch("a"), AcksLeader, NoEpoch, log.Client)
		kit.Must(t, err)
		wantCommitted(t, p, 1)
		second, err := p.Append(batch("b"), AcksAll, NoEpoch, log.Client)
		kit.Must(t, err)
		third, err := p.Append(batch("c"), AcksLeader, NoEpoch, log.Client)
		kit.Must(t, err)
		if first.Pending || second.Committed || third.Pending {
			t.Errorf("got %+v, %+v and %+v, want only the second to wait", first, second, third)
		}
		wantCommitted(t, p, 1)
		close(disk)
		wantCommitted(t, p, 3)
	})
}

func TestRecordThatWaitsForAFollowerWaitsForTheDiskOnceTheISRHasShrunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, p, disk := onlyCopyFixture(t, node, 2)
		_, err := p.Append(batch("a"), AcksAll, NoEpoch, log.Client)
		kit.Must(t, err)
		f.publish(&metadata.PartitionChangeRecord{
			TopicID: id("t"), Leader: metadata.NoLeaderChange, LeaderRecoveryState: -1, ISR: []int32{node},
		})
		wantCommitted(t, p, 0)
		close(disk)
		wantCommitted(t, p, 1)
	})
}
