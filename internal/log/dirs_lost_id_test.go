package log

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/log/vfs"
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
			case "missing":
				f.must(f.disk.Remove("/a/t-0/" + partitionMetadataFile))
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
				_, err = d.Get("t", 0).AppendLeader(batch("a"), 0, Client)
				f.must(err)
			}
			if strings.HasPrefix(story, "killed") {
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

type withoutBootID struct{ vfs.FS }

func (withoutBootID) BootID() string { return "" }

// churnTopics creates and deletes so many logs in /a that their ids are due to be pruned.
func (f *dirsFixture) churnTopics(d *Dirs) {
	const nameLength = 200
	for i := range newIDsSlack / nameLength {
		topic := fmt.Sprintf("%0*d", nameLength, i)
		_, err := d.Create(topic, [16]byte{1}, 0, dirID(d, "/a"), nil)
		f.must(err)
		f.must(d.Delete(Name{topic, 0}))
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
		if len(ids) != 1 || ids["t-0"] != idOfT || len(n.pending) > 0 {
			t.Errorf("written=%v: %d ids are on disk and %d bytes in memory, want only the id of t-0 on disk", isWritten, len(ids), len(n.pending))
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
		_, err := l.AppendLeader(batch("a"), 0, Client)
		f.must(err)
	}
	if syncs != len(d.dirs) {
		t.Errorf("the first records take %d syncs, want one for each of %d log directories", syncs, len(d.dirs))
	}
}
