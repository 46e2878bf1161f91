package logdirs

import (
	"errors"
	"testing"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// withRaisedStart returns a flushed log of three records, whose start has risen to 2.
func withRaisedStart(f *dirsFixture, d *Dirs) *log.Log {
	l := f.committed(d, "/a", 0, "a", "b", "c")
	f.must(l.Flush(3))
	_, err := l.RaiseStart(2)
	f.must(err)
	return l
}

func TestConfirmedStartSurvivesAPowerFailure(t *testing.T) {
	f := newDirsFixture(t)
	d := f.open()
	defer crash(d)
	confirmed := make(chan error, 1)
	withRaisedStart(f, d).AfterStartSaved(func(err error) { confirmed <- err })
	f.must(<-confirmed)
	f.powerFails()
	after := f.open()
	defer crash(after)
	if start := after.Get("t", 0).StartOffset(); start != 2 {
		t.Errorf("the log starts at %d, want 2", start)
	}
}

func TestRaisedStartStaysWhenTheLogIsOpenedAgain(t *testing.T) {
	for name, reopen := range map[string]func(*dirsFixture, *Dirs) *Dirs{
		"after a stop": func(f *dirsFixture, d *Dirs) *Dirs {
			f.close(d)
			return f.open()
		},
		"after a checkpoint and a power failure": func(f *dirsFixture, d *Dirs) *Dirs {
			f.must(d.Checkpoint())
			f.powerFails()
			return f.open()
		},
		"from the trash": func(f *dirsFixture, d *Dirs) *Dirs {
			f.must(d.MoveToTrash(topicT))
			f.powerFails()
			d = f.open()
			f.must(d.Restore(topicT, idOfT))
			return d
		},
		"after a failure of the log, a checkpoint and a power failure": func(f *dirsFixture, d *Dirs) *Dirs {
			d.Get("t", 0).Fail(errors.New("a test"))
			_, err := d.Reopen("t", 0)
			f.must(err)
			f.must(d.Checkpoint())
			f.powerFails()
			return f.open()
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			d := f.open()
			withRaisedStart(f, d)
			if start := reopen(f, d).Get("t", 0).StartOffset(); start != 2 {
				t.Errorf("the log starts at %d, want 2", start)
			}
		})
	}
}

// Open would warn of a damaged checkpoint if it were ahead of the leader epochs.
func TestCheckpointShowsOnlyASavedStart(t *testing.T) {
	f := newDirsFixture(t)
	hook := f.refusing()
	d := f.open()
	defer crash(d)
	l := f.committed(d, "/a", 0, "a", "b", "c")
	f.must(l.Flush(3))
	held, release, _ := holdFirstSync(hook, "t-0/leader-epoch-checkpoint")
	f.must(l.FollowStart(2))
	<-held
	if l.SavingStart() {
		t.Error("a follower without tiered storage would pause")
	}
	before := l.Maintenance().CheckpointOffset(logfile.LogStartCheckpoint)
	release()
	f.must(l.SaveStart())
	if after := l.Maintenance().CheckpointOffset(logfile.LogStartCheckpoint); before > 0 || after != 2 {
		t.Errorf("the checkpoint gets %d before the save and %d after it, want no more than 0, and 2", before, after)
	}
}

func TestTieredStartIsSavedInTheBackgroundBeforeItIsConfirmed(t *testing.T) {
	f := newDirsFixture(t)
	f.o.Tiered = true
	held, release, _ := holdFirstSync(f.refusing(), "t-0/"+logfile.RemoteNoteFile)
	d := f.open()
	defer crash(d)
	tiered := log.DefaultConfig()
	tiered.Tiering.Enabled = true
	var logs [2]*log.Log
	for i := range logs {
		logs[i] = f.create(d, "t", int32(i))
		logs[i].SetConfig(tiered)
		put(t, logs[i], "a", "b", "c")
		f.must(logs[i].Flush(3))
	}
	confirmed := [2]chan error{make(chan error, 1), make(chan error, 1)}
	for i, l := range logs {
		f.must(l.FollowStart(2))
		if i == 0 && !l.SavingStart() {
			t.Fatal("the start offset is not being saved")
		}
		l.AfterStartSaved(func(err error) { confirmed[i] <- err })
		<-held
	}
	// Neither another log nor an append waits for the sync.
	f.must(<-confirmed[1])
	put(t, logs[0], "d")
	f.must(logs[0].FollowStart(3))
	if len(confirmed[0]) > 0 || !logs[0].SavingStart() {
		t.Error("the start offset is confirmed before it is durable")
	}
	logs[0].AfterStartSaved(func(err error) { confirmed[1] <- err })
	release()
	f.must(errors.Join(<-confirmed[0], <-confirmed[1]))
	f.powerFails()
	after := f.open()
	defer crash(after)
	if first, second := after.Get("t", 0).StartOffset(), after.Get("t", 1).StartOffset(); first != 3 || second != 2 {
		t.Errorf("after a power failure the logs start at %d and %d, want 3 and 2", first, second)
	}
}
