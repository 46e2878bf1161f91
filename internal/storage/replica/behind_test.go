package replica

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
)

// withLeaderBehind runs a test with a partition leader whose background disk work is blocked until
// the test calls catchUp.
func withLeaderBehind(t *testing.T, test func(f *fixture, p *Partition, catchUp func())) {
	synctest.Test(t, func(t *testing.T) {
		f := openFixtureOn(t, vfstest.NewMem(nil), "/a", "c")
		defer f.manager.Close()
		f.manager.o.DiskTimeout = time.Second
		f.manager.o.SpansEpochs = func(string) bool { return true }
		f.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
		p := f.partition("t", 0)
		unlock := f.manager.lockReplica(p)
		test(f, p, func() {
			unlock()
			synctest.Wait()
		})
	})
}

// A replica loses and regains leadership so quickly that it never applies the state in between. The
// coordinator was told to resign, so it must get an OnLeader call for the new epoch.
func TestCoordinatorIsLoadedAgainAfterASkippedEpoch(t *testing.T) {
	withLeaderBehind(t, func(f *fixture, p *Partition, catchUp func()) {
		f.publish(elect("t", metadata.NoLeader, node))
		if p.Leadership().Leads {
			t.Error("the replica says that it leads a partition without a leader")
		}
		f.publish(elect("t", node, node))
		catchUp()
		if !slices.Contains(f.events, "lead t-0 in 2") || !p.Leadership().Leads {
			t.Errorf("the coordinators have heard %q, and the replica says %+v; want a leadership in epoch 2", f.events, p.Leadership())
		}
	})
}

// A topic's settings have changed, but applying them to the log has to wait for the disk. Meanwhile
// retention must not delete records according to the old settings.
func TestRetentionPausesWhileSettingsWait(t *testing.T) {
	withLeaderBehind(t, func(f *fixture, p *Partition, catchUp func()) {
		// Hold the lock, as if tiered storage were just being enabled or disabled.
		p.configMu.Lock()
		f.publish(setting("t", "max.message.bytes", "777"))
		p.configMu.Unlock()
		if !p.Log().Config().IsProvisional() {
			t.Error("the log acts on its old settings")
		}
		catchUp()
		if c := p.Log().Config(); c.IsProvisional() || c.MaxMessageBytes != 777 {
			t.Errorf("the log has %+v, want the new settings", c)
		}
	})
}
