package log

import (
	"testing"

	"gregor/internal/log/vfs"
)

func TestAPowerFailureLeavesNoRecordsWithoutTheirTopicID(t *testing.T) {
	for _, story := range []string{"torn", "missing", "restarted", "killed", "empty"} {
		t.Run(story, func(t *testing.T) {
			f := newSteppedFixture(t)
			d := f.open()
			f.committed(d, "/a", 0, "of the deleted topic")
			f.must(d.Delete(topicT))
			want := [16]byte{99}
			_, err := d.Create("t", want, 0, dirID(d, "/a"), nil)
			f.must(err)
			switch story {
			case "missing":
				f.must(f.disk.Remove("/a/t-0/" + partitionMetadataFile))
			case "restarted":
				f.disk.Kill()
				d = f.open()
			}
			if story == "empty" {
				want = [16]byte{}
			} else {
				_, err = d.Get("t", 0).AppendLeader(batch("a"), 0, Client)
				f.must(err)
			}
			if story == "killed" {
				f.disk.Kill()
				f.open()
			}
			f.must(syncFileIfThere(f.disk, "/a/t-0/00000000000000000000.log"))
			f.must(f.disk.SyncDir("/a/t-0"))
			f.must(f.disk.SyncDir("/a"))
			f.powerFails()
			d = f.open()
			defer f.close(d)
			if got := d.Get("t", 0).TopicID(); got != want {
				t.Errorf("the log has the topic id %v, want %v", got, want)
			}
		})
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
		_, err := l.AppendLeader(batch("a"), 0, Client)
		f.must(err)
	}
	if syncs != len(d.dirs) {
		t.Errorf("the first records take %d syncs, want one for each of %d log directories", syncs, len(d.dirs))
	}
}
