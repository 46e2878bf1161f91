package logdirs

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

func TestAPowerFailureLeavesNoRecordsWithoutTheirTopicID(t *testing.T) {
	for _, story := range []string{"torn", "missing", "restarted", "killed", "killed without boot ids", "pruned", "empty"} {
		t.Run(story, func(t *testing.T) {
			f := newSteppedFixture(t)
			if story == "killed without boot ids" {
				f.o.FS = withoutBootID{f.disk}
			}
			d := f.open()
			f.committed(d, "/a", 0, "of the deleted topic")
			f.must(d.Delete(topicT))
			want := [16]byte{99}
			_, err := d.Create("t", want, 0, dirID(d, "/a"), nil)
			f.must(err)
			switch story {
			case "pruned":
				f.churnTopics(d)
				d.pruneNewIDs(d.dirs[0])
			case "restarted":
				f.disk.Kill()
				d = f.open()
			}
			if story == "empty" {
				want = [16]byte{}
			} else {
				_, err = appendLeader(d.Get("t", 0), logtest.Batch("a"), 0, log.Client)
				f.must(err)
			}
			if story == "missing" {
				f.must(f.disk.Remove("/a/t-0/" + logfile.PartitionMetadataFile))
			}
			if strings.HasPrefix(story, "killed") {
				f.disk.Kill()
				f.open()
			}
			f.syncAllButID()
			f.wantIDAfterPowerFailure(want)
		})
	}
}

// syncAllButID syncs the segment and directory entries of /a/t-0, but not the file with the topic
// id. The kernel's background writeback can produce the same state.
func (f *dirsFixture) syncAllButID() {
	f.must(logio.SyncFileIfThere(f.disk, "/a/t-0/00000000000000000000.log"))
	f.must(f.disk.SyncDir("/a/t-0"))
	f.must(f.disk.SyncDir("/a"))
}

func (f *dirsFixture) wantIDAfterPowerFailure(want [16]byte) {
	f.t.Helper()
	f.powerFails()
	d := f.open()
	defer f.close(d)
	if got := d.Get("t", 0).TopicID(); got != want {
		f.t.Errorf("the log has the topic id %v, want %v", got, want)
	}
}

// newFixtureWithDiskClock returns a fixture whose file system takes its timestamps from *now.
func newFixtureWithDiskClock(t *testing.T, now *time.Time) *dirsFixture {
	f := newSteppedFixture(t)
	f.disk = vfstest.NewMem(func() time.Time { return *now })
	f.o.FS = f.disk
	return f
}

// wantServed assigns partition t-0 with the given topic id to the broker. It checks that the log is
// then online and has its one record.
func (f *dirsFixture) wantServed(d *Dirs, id [16]byte) {
	f.t.Helper()
	f.must(d.Select(Placement{TopicPartition: topicT, TopicID: id}))
	if l := d.Get("t", 0); l == nil || l.TopicID() != id || l.EndOffset() != 1 {
		f.t.Errorf("the log with the topic id %v and one record is not served; its error is %v", id, d.Broken("t", 0))
	}
}

// wantInDoubt assigns t-0 to the broker with a new topic id. The broker cannot tell which topic the
// existing log belongs to, so it must refuse to open the log, even after a restart.
func (f *dirsFixture) wantInDoubt() {
	f.t.Helper()
	for range 2 {
		d := f.open()
		f.must(d.Select(Placement{TopicPartition: topicT, TopicID: [16]byte{99}}))
		if _, err := d.Reopen("t", 0); !errors.Is(err, errIDInDoubt) || !errors.Is(err, log.ErrCorrupt) {
			f.t.Fatalf("opening the log gives %v, want %v", err, errIDInDoubt)
		}
		f.close(d)
	}
}

// copyAfterPowerFailure simulates a power failure after which /a/t-0 has a record but no topic id.
// It then shifts the clock and replaces the given path with a copy of itself, so that the file
// times change.
func copyAfterPowerFailure(t *testing.T, path string, later time.Duration) *dirsFixture {
	now := time.Now()
	f := newFixtureWithDiskClock(t, &now)
	f.committed(f.open(), "/a", 0, "a")
	f.syncAllButID()
	f.powerFails()
	now = now.Add(later)
	f.copyTree(path, "/copy")
	f.replace(path, "/copy")
	return f
}

func TestACopyWithoutItsIDIsServedOnlyToItsOwnTopic(t *testing.T) {
	for _, path := range []string{"/a", "/a/t-0"} {
		for _, later := range []time.Duration{time.Millisecond, time.Hour, -time.Hour} {
			t.Run(fmt.Sprint(path, " ", later), func(t *testing.T) {
				f := copyAfterPowerFailure(t, path, later)
				f.wantInDoubt()
				d := f.open()
				defer f.close(d)
				f.wantServed(d, idOfT)
			})
		}
	}
}

func TestALogStaysInDoubtIfItsEmptyIDFileIsRemoved(t *testing.T) {
	for _, hasStarted := range []bool{true, false} {
		f := copyAfterPowerFailure(t, "/a", time.Hour)
		if hasStarted {
			f.wantInDoubt()
		}
		f.must(f.disk.Remove("/a/t-0/" + logfile.PartitionMetadataFile))
		f.wantInDoubt()
		d := f.open()
		f.wantServed(d, idOfT)
		f.close(d)
	}
}

func TestACopyGetsItsIDWhenItsDiskHasSpaceAgain(t *testing.T) {
	f := copyAfterPowerFailure(t, "/a", time.Hour)
	hook := f.refusing()
	d := f.open()
	defer f.close(d)
	*hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpWrite {
			return syscall.ENOSPC
		}
		return nil
	}
	f.must(d.Select(Placement{TopicPartition: topicT, TopicID: idOfT}))
	if err := d.Broken("t", 0); !logio.IsNoSpace(err) {
		t.Fatalf("the log has the error %v, want a lack of space", err)
	}
	*hook = func(vfs.Op, string) error { return nil }
	_, err := d.Reopen("t", 0)
	f.must(err)
	f.wantServed(d, idOfT)
}

func TestACopyWithoutItsIDDoesNotReplaceTheLogOfALaterTopic(t *testing.T) {
	f := copyAfterPowerFailure(t, "/a", time.Hour)
	later := [16]byte{99}
	f.copyTree("/a/t-0", "/b/t-0")
	f.must(vfs.ReplaceFile(f.disk, "/b/t-0/"+logfile.PartitionMetadataFile, logfile.EncodePartitionMetadata(later), vfs.Synced))
	d := f.open()
	defer f.close(d)
	f.wantServed(d, later)
}

func TestNoEmptyLogReplacesACopyWhoseIDIsInDoubt(t *testing.T) {
	// A second copy of the partition is in /b. It either has the deleted topic's id, or is empty.
	for file, content := range map[string][]byte{
		logfile.PartitionMetadataFile: logfile.EncodePartitionMetadata(idOfT), "00000000000000000000.log": nil,
	} {
		for _, sole := range []bool{false, true} {
			f := copyAfterPowerFailure(t, "/a", time.Hour)
			f.copyTree("/a/t-0", "/b/t-0")
			f.must(vfs.ReplaceFile(f.disk, "/b/t-0/"+file, content, vfs.Synced))
			d := f.open()
			logtest.ExpectError(t, d.Select(Placement{TopicPartition: topicT, TopicID: [16]byte{99}, Sole: sole}), errIDInDoubt)
			f.close(d)
			f.wantInDoubt()
		}
	}
}

func TestALogThatCouldNotBeSetAsideStaysInDoubt(t *testing.T) {
	f := copyAfterPowerFailure(t, "/a", time.Hour)
	f.must(vfs.ReplaceFile(f.disk, "/a/"+logfile.RecoveryPointCheckpointFile, []byte("0\n1\nmissing 0 1\n"), vfs.Synced))
	hook := f.refusing()
	d := f.open()
	*hook = func(op vfs.Op, name string) error {
		if op == vfs.OpRename && (name == "/a/t-0" || strings.HasSuffix(name, logfile.StrayDirSuffix)) {
			return syscall.ENOSPC
		}
		return nil
	}
	logtest.ExpectError(t, d.MarkStrays(topicT, ident.TopicPartition{Topic: "missing", Partition: 0}), syscall.ENOSPC)
	f.disk.Kill()
	f.wantInDoubt()
}

func TestALogInDoubtComesBackAsItsNoteSays(t *testing.T) {
	f := copyAfterPowerFailure(t, "/a", time.Hour)
	d := f.open()
	f.must(d.SetAside(topicT, "a later topic was copied from another replica"))
	f.close(d)
	list, err := logfile.ListSetAside(f.disk, "/a")
	f.must(err)
	if len(list) != 1 || !strings.Contains(list[0].LostID, ident.UUID(idOfT).String()) {
		t.Fatalf("set aside are %+v, want one log whose note has the id", list)
	}
	f.must(vfs.WriteFile(f.disk, "/a/"+list[0].Name+"/"+logfile.PartitionMetadataFile, logfile.EncodePartitionMetadata(idOfT), vfs.Synced))
	d = f.open()
	defer f.close(d)
	f.must(d.Restore(topicT, idOfT))
	f.wantServed(d, idOfT)
}

func TestAKillIsNoPowerFailureOnceNoLogIsClosed(t *testing.T) {
	for fate, wantSameBoot := range map[string]bool{"opened": true, "set aside": true, "missing": true, "still closed": false} {
		t.Run(fate, func(t *testing.T) {
			f := copyAfterPowerFailure(t, "/a", time.Hour)
			d := f.open()
			switch fate {
			case "opened":
				f.wantServed(d, idOfT)
			case "missing":
				f.must(f.disk.RemoveAll("/a/t-0"))
				_, err := d.Reopen("t", 0)
				logtest.ExpectError(t, err, log.ErrNoLog)
				f.create(d, "t", 0)
			case "set aside":
				f.must(d.MarkStray("t", 0))
			}
			f.disk.Kill()
			d = f.open()
			defer f.close(d)
			if got := d.dirs[0].sameBoot; got != wantSameBoot {
				t.Errorf("the start has found its own boot id: %t, want %t", got, wantSameBoot)
			}
		})
	}
}

func TestAnIDIsRestoredAfterAFailedSyncWithoutAReboot(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	f.committed(d, "/a", 0, "a")
	d.notePagesLost(d.dirs[0])
	f.disk.Kill()
	f.must(vfs.WriteFile(f.disk, "/a/t-0/"+logfile.PartitionMetadataFile, nil, vfs.Unsynced))
	d = f.open()
	defer f.close(d)
	f.wantServed(d, idOfT)
}

// failingStat is a file system on which Stat fails for one path.
type failingStat struct {
	vfs.FS
	path string
}

func (d failingStat) Stat(path string) (fs.FileInfo, error) {
	if path == d.path {
		return nil, syscall.ENOMEM
	}
	return d.FS.Stat(path)
}

func TestAnIDIsRestoredIfItsTimeCouldNotBeNoted(t *testing.T) {
	f := newSteppedFixture(t)
	f.o.FS = failingStat{f.disk, "/a/t-0/" + logfile.PartitionMetadataFile}
	f.committed(f.open(), "/a", 0, "a")
	f.syncAllButID()
	f.powerFails()
	d := f.open()
	defer f.close(d)
	f.wantServed(d, idOfT)
}

func TestALogOfAnOlderReleaseDoesNotGetTheIDOfADeletedTopic(t *testing.T) {
	for _, story := range []string{"rolled back", "upgraded again", "written again"} {
		for _, later := range []time.Duration{time.Second, -time.Hour} {
			t.Run(fmt.Sprint(story, " ", later), func(t *testing.T) {
				now := time.Now()
				f := newFixtureWithDiskClock(t, &now)
				d := f.open()
				f.committed(d, "/a", 0, "of the deleted topic")
				now = now.Add(later)
				f.must(d.Delete(topicT))
				id := [16]byte{99}
				l, err := d.Create("t", id, 0, dirID(d, "/a"), nil)
				f.must(err)
				lines, err := logio.ReadFile(f.disk, "/a/"+logfile.NewIDsFile)
				f.must(err)
				put(t, l, "a")
				// Simulate an older release, which does not add the new topic id to
				// .gregor_new_ids.
				f.must(vfs.WriteFile(f.disk, "/a/"+logfile.NewIDsFile, lines, vfs.Synced))
				if story != "rolled back" {
					f.disk.Kill()
					d = f.open()
				}
				if story == "written again" {
					other, err := d.Create("other", [16]byte{98}, 0, dirID(d, "/a"), nil)
					f.must(err)
					put(t, other, "a")
				}
				f.syncAllButID()
				f.powerFails()
				if story != "written again" {
					f.wantInDoubt()
					// Write the topic id to partition.metadata, as the error message advises.
					f.must(vfs.WriteFile(f.disk, "/a/t-0/"+logfile.PartitionMetadataFile, logfile.EncodePartitionMetadata(id), vfs.Synced))
				}
				d = f.open()
				defer f.close(d)
				f.wantServed(d, id)
			})
		}
	}
}

func TestALogWhoseDeletionWasNotSyncedComesBackWithItsOwnID(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	f.committed(d, "/a", 0, "of the deleted topic")
	f.syncAllButID()
	*hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSyncDir && name == "/a" {
			return syscall.EMFILE
		}
		return nil
	}
	f.must(d.Delete(topicT))
	l, err := d.Create("t", [16]byte{99}, 0, dirID(d, "/a"), nil)
	f.must(err)
	if _, err := appendLeader(l, logtest.Batch("a"), 0, log.Client); err == nil {
		t.Error("the new log takes a record while the old one can come back")
	}
	f.wantIDAfterPowerFailure(idOfT)
}

func TestAFailedSyncWhileIDsArePrunedTakesTheDirectoryOffline(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	defer f.close(d)
	f.churnTopics(d)
	*hook = func(op vfs.Op, name string) error {
		if op == vfs.OpSync && strings.HasSuffix(name, logfile.NewIDsFile) {
			return &fs.PathError{Op: "sync", Path: name, Err: syscall.EIO}
		}
		return nil
	}
	d.pruneNewIDs(d.dirs[0])
	if d.dirs[0].offline() == nil {
		t.Error("the directory is still online")
	}
}

type withoutBootID struct{ vfs.FS }

func (withoutBootID) BootID() string { return "" }

// churnTopics creates and deletes enough logs in /a that the file of new topic ids
// (.gregor_new_ids) becomes due for pruning.
func (f *dirsFixture) churnTopics(d *Dirs) {
	const nameLength = 200
	for i := range newIDsSlack / nameLength {
		topic := fmt.Sprintf("%0*d", nameLength, i)
		_, err := d.Create(topic, [16]byte{1}, 0, dirID(d, "/a"), nil)
		f.must(err)
		f.must(d.Delete(ident.TopicPartition{Topic: topic, Partition: 0}))
	}
}

func TestTheIDsOfDeletedLogsDoNotPileUp(t *testing.T) {
	f := newSteppedFixture(t)
	now := time.Now()
	f.o.Clock = func() time.Time { return now }
	d := f.open()
	defer f.close(d)
	f.committed(d, "/a", 0, "a")
	for _, isWritten := range []bool{false, true} {
		f.churnTopics(d)
		n := &d.dirs[0].newIDs
		if isWritten {
			f.must(n.write(f.disk, "/a", n.pending))
		}
		now = now.Add(time.Hour)
		d.Step()
		ids, err := readNewIDs(f.disk, "/a")
		f.must(err)
		if len(ids) != 1 || ids["t-0"].id != idOfT || len(n.pending) > 0 {
			t.Errorf("written=%v: %d ids are on disk and %d in memory, want only the id of t-0 on disk",
				isWritten, len(ids), len(n.pending))
		}
	}
}

func TestNewLogsShareTheSyncOfTheirTopicIDs(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	defer f.close(d)
	for i := range int32(20) {
		f.create(d, "t", i)
	}
	syncs := 0
	*hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpSync {
			syncs++
		}
		return nil
	}
	for l := range d.All() {
		_, err := appendLeader(l, logtest.Batch("a"), 0, log.Client)
		f.must(err)
	}
	if syncs != len(d.dirs) {
		t.Errorf("the first records take %d syncs, want one for each of %d log directories", syncs, len(d.dirs))
	}
}
