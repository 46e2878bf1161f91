package log_test

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// unawareNode returns a node whose files look as if a version without tiered storage had written
// them: the log starts at offset 8, although earlier records are in the remote store. It also
// returns the leader epochs of the complete log.
func unawareNode(t *testing.T) (*tieredNode, []logfile.EpochStart) {
	n := newTieredNode(t).fill().moveToRemote(8)
	epochs := n.l.Epochs()
	n.stop()
	n.remove(tieredDir+"/"+logfile.RemoteNoteFile, "/a/"+logfile.SegmentListFile)
	n.must(vfs.WriteFile(n.disk, "/a/"+logfile.LogStartCheckpointFile, []byte("0\n1\nt 0 8\n"), vfs.Synced))
	n.must(vfs.WriteFile(n.disk, tieredDir+"/"+logfile.EpochCheckpointFile, []byte("0\n2\n4 8\n5 10\n"), vfs.Synced))
	n.start()
	n.l.SetConfig(tieredConfig())
	return n, epochs
}

func (n *tieredNode) wantDoubtAfterPowerFailure(want bool) {
	n.t.Helper()
	n.losePower(n.disk.Crash(nil))
	n.start()
	n.l.SetConfig(tieredConfig())
	if got := n.l.StartInDoubt(); got != want {
		n.t.Fatalf("the start is in doubt: %t, want %t", got, want)
	}
}

func TestStartWithoutANoteStaysInDoubtUntilItIsSettled(t *testing.T) {
	n, epochs := unawareNode(t)
	n.retain() // saves the log start offset in the file gregor-remote-part
	n.wantDoubtAfterPowerFailure(true)
	n.must(n.l.SettleStart(8, 0, epochs))
	n.wantDoubtAfterPowerFailure(false)
	n.wantStarts(0, 8)
	n.wantEpochs(filledEpochs)
}

func TestDeletionEndsTheDoubtAboutAStart(t *testing.T) {
	for _, offset := range []int64{8, 9} {
		n, epochs := unawareNode(t)
		_, err := n.l.DeleteRecordsBefore(offset)
		n.must(err)
		if n.l.SettleStart(8, 0, epochs) == nil {
			t.Errorf("a late comparison undoes the deletion before offset %d", offset)
		}
		n.wantDoubtAfterPowerFailure(false)
		n.wantStarts(offset, offset)
	}
}

func TestLogInThePlaceOfALostOneStaysInDoubt(t *testing.T) {
	n := newTieredNode(t)
	n.must(n.l.DoubtStart())
	n.stop()
	n.wantDoubtAfterPowerFailure(true)
	n.must(n.l.SettleStart(0, 0, nil))
	n.wantDoubtAfterPowerFailure(false)
}

func TestOverruledStartOutlastsRestarts(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8)
	n.stop()
	n.must(vfs.WriteFile(n.disk, tieredDir+"/"+logfile.EpochCheckpointFile, []byte("0\n2\n4 8\n5 10\n"), vfs.Synced))
	for restart, want := range []int64{8, 8, 0} {
		n.start()
		n.l.SetConfig(tieredConfig())
		if got := n.l.OverruledStart(); got != want {
			t.Fatalf("after restart %d the overruled start is %d, want %d", restart, got, want)
		}
		if restart == 1 {
			n.must(n.l.SettleStart(0, 0, nil))
		}
		n.stop()
	}
}
