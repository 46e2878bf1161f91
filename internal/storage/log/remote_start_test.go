package log_test

import (
	"errors"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

func TestRestartKeepsTheRemotePartWhateverFileIsLost(t *testing.T) {
	const checkpoint = "/a/" + logfile.LogStartCheckpointFile
	const epochs = tieredDir + "/" + logfile.EpochCheckpointFile
	const note = tieredDir + "/" + logfile.RemoteNoteFile
	write := func(path, text string) func(*tieredNode) {
		return func(n *tieredNode) { n.must(vfs.WriteFile(n.disk, path, []byte(text), vfs.Synced)) }
	}
	for name, mishap := range map[string]func(*tieredNode){
		"none":                         func(*tieredNode) {},
		"checkpoint":                   func(n *tieredNode) { n.remove(checkpoint) },
		"epochs":                       func(n *tieredNode) { n.remove(epochs) },
		"checkpoint and epochs":        func(n *tieredNode) { n.remove(checkpoint, epochs) },
		"checkpoint too high":          write(checkpoint, "0\n1\nt 0 9\n"),
		"epochs start too high":        write(epochs, "0\n3\n3 7\n4 8\n5 10\n"),
		"epochs unreadable":            write(epochs, "x"),
		"note unreadable":              write(note, "x"),
		"note with a flipped bit":      func(n *tieredNode) { logtest.Flip(n.t, n.disk, note, 11, 2) },
		"broker without tiering":       func(n *tieredNode) { n.plain = true },
		"Kafka's":                      func(n *tieredNode) { n.becomeKafkas() },
		"Kafka's, no checkpoint":       func(n *tieredNode) { n.becomeKafkas(); n.remove(checkpoint) },
		"Kafka's, broker without tier": func(n *tieredNode) { n.becomeKafkas(); n.plain = true },
	} {
		for _, end := range []string{"stop", "power failure"} {
			t.Run(name+" after a "+end, func(t *testing.T) {
				n := newTieredNode(t).fill().moveToRemote(8)
				n.must(n.l.SetStartOffset(1))
				if end == "stop" {
					n.stop()
				} else {
					n.losePower(n.settle().disk.Crash(nil))
				}
				mishap(n)
				// Start twice without supplying the topic's settings. The second start depends on
				// the files that the log wrote without knowing those settings.
				for range 2 {
					n.start()
					n.retain()
					n.wantStarts(1, 8)
					n.stop()
				}
				n.start()
				defer n.stop()
				n.l.SetConfig(tieredConfig())
				// This call makes the log verify its leader epoch cache against its records.
				n.l.EndOffsetForEpoch(0)
				n.wantStarts(1, 8)
				n.wantEpochs("[{0 1} {1 2} {2 4} {3 6} {4 8} {5 10}]")
				n.wantOpenTransaction()
				if h, found := n.l.Hole(); found {
					t.Errorf("the remote part counts as removed segments: %v", h)
				}
				if got := n.has(health.TieringMismatch); got != n.plain {
					t.Errorf("a mismatch is reported: %v", got)
				}
			})
		}
	}
}

func TestKafkasDirectoryWithoutCheckpointAndEpochsStartsAtZero(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8)
	n.stop()
	n.becomeKafkas()
	n.remove("/a/"+logfile.LogStartCheckpointFile, tieredDir+"/"+logfile.EpochCheckpointFile)
	n.start()
	n.l.SetConfig(tieredConfig())
	n.wantStarts(0, 8)
}

func TestStartThatKafkaHasRaisedCountsAboveAnOldNote(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(4)
	putBack := n.keepNote()
	n.must(n.moveToRemote(8).l.SetStartOffset(6))
	n.stop()
	n.becomeKafkas()
	putBack()
	n.start()
	n.wantStarts(6, 8)
	n.wantEpochs("[{3 6} {4 8} {5 10}]")
}

func TestCheckpointHasTheStartOfEveryTieredLogForKafka(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8)
	n.must(n.l.SetStartOffset(8))
	n.stop()
	got, err := logio.ReadFile(n.disk, "/a/"+logfile.LogStartCheckpointFile)
	if string(got) != "0\n1\nt 0 8\n" {
		t.Fatalf("the checkpoint is %q, %v", got, err)
	}
}

func TestLogWithoutTieringGetsNoRemotePartFromACrash(t *testing.T) {
	small := func(cfg *log.Config) { cfg.RetentionBytes = 200 }
	for name, c := range map[string]struct {
		start int64       // the log start offset in the checkpoint file
		then  *log.Config // the log's configuration after the crash
	}{
		"an old start in the checkpoint": {1, tieredConfig(settingsLost)},
		"tiering is switched on":         {0, tieredConfig()},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t)
			n.l.SetConfig(tieredConfig(settingsLost, small))
			n.must(n.fill().l.SetStartOffset(c.start))
			n.settle().retain()
			n.wantStarts(8, 8)
			n.must(n.disk.SyncDir(tieredDir))
			n.losePower(n.disk.Crash(nil))
			n.start()
			n.l.SetConfig(c.then)
			n.wantStarts(8, 8)
			if vfs.Exists(n.disk, tieredDir+"/"+logfile.RemoteNoteFile) {
				t.Error("the log has a note")
			}
		})
	}
}

func TestLostSettingsKeepEverythingUntilTheyDecide(t *testing.T) {
	for _, kafkas := range []bool{false, true} {
		n := newTieredNode(t).fill().moveToRemote(4)
		n.stop()
		if kafkas {
			n.becomeKafkas()
		}
		n.start()
		n.l.SetConfig(tieredConfig(settingsLost, func(cfg *log.Config) { cfg.RetentionBytes = 1 }))
		n.retain()
		n.wantStarts(0, 4)
		if !n.has(health.TieringMismatch) {
			t.Error("no problem says why retention waits")
		}
		n.l.SetConfig(tieredConfig(switchedOff).Provisional())
		n.wantStarts(0, 4)
		n.l.SetConfig(tieredConfig(switchedOff))
		n.wantStarts(4, 4)
		if n.has(health.TieringMismatch) || vfs.Exists(n.disk, tieredDir+"/"+logfile.RemoteNoteFile) {
			t.Error("the problem or the note outlasts the remote part")
		}
	}
}

func TestSegmentsRemovedByHandDoNotRaiseTheStart(t *testing.T) {
	for name, learn := range map[string]func(*tieredNode){
		"follower": func(n *tieredNode) { n.l.SetCopied(2, 0) },
		"leader": func(n *tieredNode) {
			_, _, err := copyOf(n.l, 0)
			n.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill()
			learn(n)
			n.stop()
			n.remove(logfile.SegmentPath(tieredDir, 0, logfile.LogSuffix), logfile.SegmentPath(tieredDir, 2, logfile.LogSuffix))
			for range 2 {
				n.start()
				n.l.SetConfig(tieredConfig())
				n.wantStarts(0, 4)
				if h, _ := n.l.Hole(); h != (log.Hole{0, 4}) {
					t.Fatalf("the hole is %v", h)
				}
				n.stop()
			}
		})
	}
}

func TestTruncationToTheLocalStartKeepsTheRemotePart(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(6)
	n.l.SetCopied(10, 4)
	n.must(n.l.TruncateAndKeep(6, "test"))
	if n.l.Copied() != 6 {
		t.Errorf("copied up to %d, want 6", n.l.Copied())
	}
	aside, err := logfile.ListSetAside(n.disk, "/a")
	if len(aside) != 1 || aside[0].StartOffset != 6 || aside[0].EndOffset != 11 {
		t.Errorf("set aside: %+v, %v", aside, err)
	}
	n.losePower(n.disk.Crash(nil))
	n.start()
	n.wantStarts(0, 6)
	n.wantEpochs("[{0 0} {1 2} {2 4}]")
	n.wantOpenTransaction()
}

func TestStrayLogComesBackWithItsRemotePart(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8)
	n.must(n.d.MarkStray("t", 0))
	n.stop()
	n.start()
	n.must(n.d.Restore(ident.TopicPartition{Topic: "t", Partition: 0}, [16]byte{1}))
	n.l = n.d.Get("t", 0)
	n.wantStarts(0, 8)
	n.wantEpochs(filledEpochs)
}

func TestMoveBetweenDirectoriesKeepsTheRemotePart(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(10)
	future, err := n.d.CreateFuture("t", 0, n.d.Dirs()[1].ID)
	n.must(err)
	slice, err := n.l.Read(10, 11, 1000, true)
	n.must(err)
	last, err := slice.Bytes()
	n.must(err)
	slice.Close()

	n.must(future.TruncateFullyAndStartAt(10))
	_, err = future.AppendFollower(last)
	n.must(err)
	if _, err := n.d.Promote("t", 0); !errors.Is(err, log.ErrUnexpectedOffset) {
		t.Fatalf("a copy without the remote part: got %v, want ErrUnexpectedOffset", err)
	}

	state, err := n.l.RemoteState()
	n.must(err)
	n.must(future.ContinueAfter(state))
	_, err = future.AppendFollower(last)
	n.must(err)
	n.l, err = n.d.Promote("t", 0)
	n.must(err)
	n.wantStarts(0, 10)
	n.wantEpochs(filledEpochs)
	n.wantOpenTransaction()
}

func TestContinueAfterRefusesAWrongState(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(8)
	for name, spoil := range map[string]func(*log.RemoteState){
		"start above the end":  func(s *log.RemoteState) { s.Start = 9 },
		"epochs that descend":  func(s *log.RemoteState) { s.Epochs[1].Epoch = 9 },
		"no snapshot":          func(s *log.RemoteState) { s.Producers = nil },
		"damaged snapshot":     func(s *log.RemoteState) { s.Producers[20] ^= 1 },
		"snapshot from later":  func(s *log.RemoteState) { s.End = 1 },
		"start below offset 0": func(s *log.RemoteState) { s.Start = -1 },
	} {
		state, err := n.l.RemoteState()
		n.must(err)
		spoil(&state)
		if err := n.l.ContinueAfter(state); !errors.Is(err, log.ErrCorrupt) || n.l.EndOffset() != 11 {
			t.Errorf("%s: got %v and the end %d, want ErrCorrupt and 11", name, err, n.l.EndOffset())
		}
	}
}

func TestCrashAfterTheStartHasRisenLeavesNoGapBeforeTheEpochs(t *testing.T) {
	for name, c := range map[string]struct {
		raise        func(*tieredNode)
		start, local int64
	}{
		"switched off and on": {func(n *tieredNode) {
			n.l.SetConfig(tieredConfig(switchedOff))
			n.l.SetConfig(tieredConfig())
		}, 4, 4},
		"retention while it was off": {func(n *tieredNode) {
			n.l.SetConfig(tieredConfig(switchedOff, func(cfg *log.Config) { cfg.RetentionBytes = 200 }))
			n.retain()
		}, 8, 8},
		"by Apache Kafka": {func(n *tieredNode) {
			n.must(n.l.SetStartOffset(3))
			n.remove(tieredDir + "/" + logfile.RemoteNoteFile)
		}, 3, 4},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill().moveToRemote(4).settle()
			c.raise(n)
			n.must(n.disk.SyncDir(tieredDir))
			n.losePower(n.disk.Crash(nil))
			n.start()
			n.l.SetConfig(tieredConfig())
			n.wantStarts(c.start, c.local)
		})
	}
}

// A gregor release without tiered storage has opened a tiered log. It checkpointed the first local
// offset as the log start offset, but left the gregor-remote-part file unchanged. After an upgrade,
// the log must include its remote records again.
func TestStartOfAnOlderVersionGivesUpNoRemoteRecords(t *testing.T) {
	for name, checkpoint := range map[string]string{"without a line": "0\n0\n", "with a line": "0\n1\nt 0 8\n"} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill().moveToRemote(8)
			n.stop()
			n.must(vfs.WriteFile(n.disk, "/a/"+logfile.LogStartCheckpointFile, []byte(checkpoint), vfs.Synced))
			n.must(vfs.WriteFile(n.disk, tieredDir+"/"+logfile.EpochCheckpointFile, []byte("0\n2\n4 8\n5 10\n"), vfs.Synced))
			n.start()
			n.wantStarts(0, 8)
			n.wantEpochs(filledEpochs)
		})
	}
}

// A gregor release without tiered storage has run as a follower. It adopted the leader's local log
// start offset as its log start offset, and may have deleted the segments below it. After an
// upgrade, the log must include its remote records again.
func TestStartThatAnOlderVersionHasTakenFromItsLeaderGivesUpNoRemoteRecords(t *testing.T) {
	for name, c := range map[string]struct{ before, after int64 }{
		"the segments are still there": {4, 4},
		"the segments are deleted":     {4, 8},
		"all records were local":       {0, 8},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill()
			if c.before > 0 {
				n.moveToRemote(c.before)
			}
			n.l.SetCopied(8, 3)
			n.stop()
			n.remove("/a/" + logfile.SegmentListFile)
			for base := c.before; base < c.after; base += 2 {
				n.remove(logfile.SegmentPath(tieredDir, base, logfile.LogSuffix))
			}
			n.must(vfs.WriteFile(n.disk, "/a/"+logfile.LogStartCheckpointFile, []byte("0\n1\nt 0 8\n"), vfs.Synced))
			n.must(vfs.WriteFile(n.disk, tieredDir+"/"+logfile.EpochCheckpointFile, []byte("0\n2\n4 8\n5 10\n"), vfs.Synced))
			for range 2 {
				n.start()
				n.l.SetConfig(tieredConfig())
				n.wantStarts(0, c.after)
				n.wantEpochs(filledEpochs)
				n.stop()
			}
		})
	}
}

func TestRecordsThatWereDeletedOnAFullDiskStayDeleted(t *testing.T) {
	for name, end := range map[string]func(*tieredNode){
		"stop": func(n *tieredNode) { n.stop() },
		"retention check and power failure": func(n *tieredNode) {
			n.retain()
			n.losePower(n.settle().disk.Crash(nil))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill().moveToRemote(4).settle()
			n.disk.SetLimit(1)
			_, err := n.l.DeleteRecordsBefore(10)
			n.must(err)
			n.retain()
			n.disk.SetLimit(1 << 40)
			end(n)
			n.start()
			n.wantStarts(10, 10)
		})
	}
}

// keepNote saves the log's gregor-remote-part file, and returns a function that restores it. This
// simulates a program that changes the log without updating that file.
func (n *tieredNode) keepNote() (putBack func()) {
	path := tieredDir + "/" + logfile.RemoteNoteFile
	note, err := logio.ReadFile(n.disk, path)
	n.must(err)
	return func() { n.must(vfs.WriteFile(n.disk, path, note, vfs.Synced)) }
}

func TestRemotePartThatKafkaHasDeletedStaysDeleted(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(4)
	putBack := n.keepNote()
	n.must(n.l.SetStartOffset(9))
	n.retain()
	n.stop()
	n.becomeKafkas()
	putBack()
	for range 2 {
		n.start()
		if got := n.l.StartOffset(); got != 9 {
			t.Fatalf("the log starts at %d, want 9", got)
		}
		n.settle().disk.Kill()
	}
}

// The gregor-remote-part file is outdated, and lacks the newest leader epochs. The log must recover
// them from its records. Otherwise the preceding epoch would seem longer than it is, and a
// follower's divergence could go unnoticed.
func TestEpochThatTheNoteLacksIsReadFromTheRecords(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(4)
	putBack := n.keepNote()
	for _, epoch := range []int32{6, 7} {
		_, err := n.l.AppendLeader(logtest.BatchAt(logtest.EpochMs, "x"), epoch, log.Client)
		n.must(err)
	}
	n.must(n.l.SetStartOffset(12))
	n.stop()
	putBack()
	n.start()
	n.wantEpochs("[{0 0} {1 2} {2 4} {3 6} {4 8} {5 10} {6 11} {7 12}]")
}
