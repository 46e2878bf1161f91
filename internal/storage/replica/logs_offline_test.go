package replica

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
)

// shortage makes some operations of a disk fail.
type shortage struct {
	err error
	ops []vfs.Op
}

func eachShortage(t *testing.T, do func(t *testing.T, s shortage)) {
	for _, s := range []shortage{
		{},
		{syscall.ENOSPC, []vfs.Op{vfs.OpWrite, vfs.OpMkdir}},
		{syscall.EACCES, []vfs.Op{vfs.OpCreate}},
		{syscall.EMFILE, []vfs.Op{vfs.OpOpen, vfs.OpCreate, vfs.OpSyncDir}},
	} {
		t.Run(fmt.Sprint(s.err), func(t *testing.T) { do(t, s) })
	}
}

// removeOffline starts a broker whose replica of topic "t" is offline, because its log can be
// neither opened nor renamed. It then publishes the given metadata records, which remove the
// replica, while the disk operations in s fail.
func (b *testBroker) removeOffline(s shortage, records ...metadata.Record) {
	isStarting := true
	b.diskHook = func(op vfs.Op, name string) error {
		if isStarting && strings.Contains(name, "/t-0") && (op == vfs.OpRename || strings.HasSuffix(name, ".log")) {
			return syscall.EMFILE
		}
		// EACCES simulates that another user owns the directory t-0, so it affects only that
		// directory.
		isAffected := s.err != syscall.EACCES || strings.Contains(name, "/t-0")
		if !isStarting && isAffected && slices.Contains(s.ops, op) {
			return s.err
		}
		return nil
	}
	b.start()
	isStarting = false
	if b.w.partition(b.id, "t").Log() != nil {
		b.w.t.Fatal("the replica is not offline")
	}
	b.w.publish(records...)
	// End a shortage of file descriptors now, because the cleanup needs to read files. A full disk
	// stays full, because the cleanup must be able to free it.
	if s.err == syscall.EMFILE {
		s.ops = nil
	}
	b.passYears()
	s.ops = nil
	if left := b.dirs.NotOpen(); len(left) > 0 {
		b.w.t.Fatalf("the logs %v are still in their places", left)
	}
}

func (w *world) reuseName() {
	w.change(&metadata.TopicRecord{Name: "t", TopicID: id("u")},
		&metadata.PartitionRecord{TopicID: id("u"), Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
}

func moveToSecondBroker() metadata.Record {
	move := elect("t", 2, 2)
	move.Replicas = []int32{2}
	move.LeaderComplete = true
	return move
}

func TestRemovalOfAnOfflineReplicaKeepsTheLogOfAnEarlierTopic(t *testing.T) {
	eachShortage(t, func(t *testing.T, s shortage) {
		w := worldWithDirs(t, 1)
		b := w.stop(1)
		w.deleteIntoTrash()
		w.reuseName()
		b.removeOffline(s, &metadata.RemoveTopicRecord{TopicID: id("u")})
		b.wantSetAside(1)
		if s.err == syscall.EMFILE {
			b.kill()
			b.start()
		}
		w.restoreAs("t")
		w.deliver(1)
		w.same("t", []string{"a@0", "b@0"}, 1)
	})
}

func TestDeletionOfAnOfflineReplicaKeepsOnlyALogWithoutTopicID(t *testing.T) {
	eachShortage(t, func(t *testing.T, s shortage) {
		for want, losesID := range []bool{false, true} {
			w := worldWithDirs(t, 1)
			b := w.stop(1)
			if losesID {
				w.must(b.fs.Remove("/e/t-0/partition.metadata"))
			}
			b.removeOffline(s, &metadata.RemoveTopicRecord{TopicID: id("t")})
			b.wantSetAside(want)
			w.reuseName()
			w.deliver(1)
			w.same("t", nil, 1)
		}
	})
}

func TestMovedOfflineReplicaGoesUnlessAnElectionWasUnclean(t *testing.T) {
	eachShortage(t, func(t *testing.T, s shortage) {
		for want, election := range []metadata.Record{elect("t", 2, 2), electUncleanly("t", 2)} {
			b := worldWithDirs(t, 1, 2).stop(1)
			b.removeOffline(s, election, moveToSecondBroker())
			b.wantSetAside(want)
		}
	})
}

func TestMovedOfflineReplicaGoesUnlessTheStoreHasLostItsCopies(t *testing.T) {
	eachShortage(t, func(t *testing.T, s shortage) {
		for want, lostEnd := range []int64{0, 2} {
			w := tieredWorld(t)
			w.fillTo(1, 4)
			w.tier.lostEnd = lostEnd
			b := w.stop(1)
			b.removeOffline(s, moveToSecondBroker())
			b.wantSetAside(want)
		}
	})
}
