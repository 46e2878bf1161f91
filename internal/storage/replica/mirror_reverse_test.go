package replica

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/replica/fetcher"
	"gregor/test/kit"
)

func TestAReverseSetsRecordsAsideOnlyOnce(t *testing.T) {
	m := newReversedTopic(t)
	if end := m.enter(100).Log().EndOffset(); end != 3 {
		t.Fatalf("after the reverse the log ends at %d, want 3", end)
	}
	// A replica that is filled from a compacted log begins the new epoch only after the cut.
	l := m.partition("t", 0).Log()
	own := record.Batch(batch("c"))
	own.SetBaseOffset(2)
	own.SetLeaderEpoch(0)
	if err := l.TruncateTo(2); err != nil {
		t.Fatal(err)
	}
	if _, err := l.AppendFollower(own); err != nil {
		t.Fatal(err)
	}
	m.copy(batch("d"), 5)
	if epoch := l.EpochForOffset(3); epoch != 0 {
		t.Fatalf("the cut is in epoch %d, so the log is not like such a replica", epoch)
	}
	if end := m.enter(101).Log().EndOffset(); end != 6 {
		t.Errorf("after another election the log ends at %d, want 6", end)
	}
}

func TestAFollowerSetsItsSecondHistoryAside(t *testing.T) {
	m := newReversedTopic(t)
	follows := place("t", 0, node+1, node, node+1)
	follows.LeaderEpoch = 100
	follows.PartitionEpoch = 100
	m.publish(setting("t", config.MirrorKey, m.state.String()), follows)
	if end := m.partition("t", 0).Log().EndOffset(); end != 3 {
		t.Errorf("the follower's log ends at %d, want 3", end)
	}
}

// standing is what the metadata says about this broker's replica of t, and about the topic.
type standing struct {
	state  metadata.MirrorState
	leader int32
	// isOut is set if the replica has left the ISR, and isBehind if records were committed since.
	isOut, isBehind bool
}

const otherNode = node + 1

// stand begins a leader epoch, long after the reverse.
func (m *mirroredTopic) stand(s standing, epoch int32) {
	m.state.State, m.state.Aligned = s.state, true
	if s.state != metadata.MirrorFollowing {
		m.state.Stop = 101
	}
	if s.state == metadata.MirrorOpen {
		m.state.Open = 102
	}
	p := place("t", 0, s.leader, node, otherNode)
	p.LeaderEpoch, p.PartitionEpoch = epoch, epoch
	if s.isOut {
		p.ISR = []int32{otherNode}
		p.Departures = []metadata.Departure{{BrokerID: node, Behind: s.isBehind, EndOffset: 3, LeaderEpoch: 100}}
	}
	m.publish(setting("t", config.MirrorKey, m.state.String()), p)
}

// empty leaves the log without a record and without an epoch, at offset 10.
func (m *mirroredTopic) empty() { kit.Must(m.t, m.partition("t", 0).Log().TruncateFullyAndStartAt(10)) }

func (m *mirroredTopic) expectEnd(want int64) {
	m.t.Helper()
	if end := m.partition("t", 0).Log().EndOffset(); end != want {
		m.t.Errorf("the log ends at %d, want %d", end, want)
	}
}

// standings has the end of an empty log that has passed offset 10 and lacks the note of the
// reverse.
var standings = map[string]struct {
	standing
	endWithoutNote int64
}{
	"it leads":                           {standing{metadata.MirrorFollowing, node, false, false}, 3},
	"it is in sync":                      {standing{metadata.MirrorFollowing, otherNode, false, false}, 3},
	"it is complete, before an election": {standing{metadata.MirrorFollowing, metadata.NoLeader, true, false}, 3},
	"stopped, and it leads":              {standing{metadata.MirrorStopped, node, false, false}, 3},
	"open, and in sync":                  {standing{metadata.MirrorOpen, otherNode, false, false}, 3},
	"open, and out of sync":              {standing{metadata.MirrorOpen, otherNode, true, false}, 3},
	// It may have missed several reverses, and only the last cut is known.
	"it is behind its leader":          {standing{metadata.MirrorFollowing, otherNode, true, true}, 0},
	"it is behind, before an election": {standing{metadata.MirrorFollowing, metadata.NoLeader, true, true}, 0},
	"open, and behind in an election":  {standing{metadata.MirrorOpen, metadata.NoLeader, true, true}, 0},
	// The note may simply be lost, and clients would then get offsets a second time.
	"open, and it leads":                {standing{metadata.MirrorOpen, node, false, false}, 10},
	"open, and complete in an election": {standing{metadata.MirrorOpen, metadata.NoLeader, true, false}, 10},
}

// The replica would otherwise skip the source's records up to offset 10, and could be elected as
// the most complete.
func TestAnEmptyReplicaThatHasMissedTheReverseGoesBackToTheCut(t *testing.T) {
	for name, c := range standings {
		t.Run(name, func(t *testing.T) {
			m := newReversedTopic(t)
			m.empty()
			m.stand(c.standing, 103)
			m.expectEnd(c.endWithoutNote)
		})
	}
}

// An election relies on the end of the log, and would count a shorter one as lost.
func TestAnEmptyReplicaThatHasSeenTheReverseKeepsItsOffsets(t *testing.T) {
	for name, c := range standings {
		t.Run(name, func(t *testing.T) {
			m := newReversedTopic(t)
			m.enter(100)
			m.empty()
			m.stand(c.standing, 103)
			m.expectEnd(10)
		})
	}
}

// A replica that has kept its offsets on suspicion must go back once the others have moved on.
func TestAnEmptyReplicaThatWasSparedGoesBackWhenItFallsBehind(t *testing.T) {
	m := newReversedTopic(t)
	m.empty()
	m.stand(standing{metadata.MirrorOpen, metadata.NoLeader, true, false}, 103)
	m.stand(standing{metadata.MirrorOpen, otherNode, true, true}, 104)
	m.expectEnd(0)
}

// It stays in sync, and may be elected again before its first fetch.
func TestAnEmptyReplicaThatHasLedAnOpenTopicKeepsItsOffsets(t *testing.T) {
	m := newReversedTopic(t)
	m.empty()
	m.stand(standing{metadata.MirrorOpen, node, false, false}, 103)
	m.stand(standing{metadata.MirrorOpen, otherNode, false, false}, 104)
	m.expectEnd(10)
}

// The former leader has not heard of the reverse, and lets the follower skip to its own log start.
func TestAReverseCountsAsObeyedOnlyFromItsOwnEpochOn(t *testing.T) {
	m := newReversedTopic(t)
	m.stand(standing{metadata.MirrorFollowing, otherNode, false, false}, 99)
	m.empty()
	m.stand(standing{metadata.MirrorFollowing, otherNode, false, false}, 100)
	m.expectEnd(3)
}

// An earlier reverse had the cut 3, so the offsets from 3 to 10 have mirrored records.
func TestAnEmptyReplicaThatHasMissedTwoReversesHidesNoRecords(t *testing.T) {
	m := newReversedTopic(t)
	m.empty()
	m.state.Cuts = []int64{12}
	m.stand(standing{metadata.MirrorFollowing, otherNode, true, true}, 103)
	m.expectEnd(0)
}

// reversedOnDirs is like newReversedTopic, for a broker with several log directories.
func reversedOnDirs(d *manyDirs) *mirroredTopic {
	m := &mirroredTopic{mirrorHost: d, t: d.t}
	m.state = metadata.Mirrored{Mirror: "m", State: metadata.MirrorFollowing, First: 100, Cuts: []int64{3}}
	d.topic("t", 1)
	d.fill(d.partition("t", 0), 0, 4)
	return m
}

// moveToB moves a replica to the log directory /b.
func (d *manyDirs) moveToB(p *Partition) {
	kit.MustGet(d.dirs.CreateFuture(p.topic, p.index, d.dirID("/b")))
	d.runMove(func() { d.manager.resumeMove(p) })
	if d.pathOf(p) != "/b" {
		d.t.Fatalf("the replica is in %s, want /b", d.pathOf(p))
	}
}

func TestTheNoteOfAReverseSurvivesAMoveAndARestart(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := reversedOnDirs(d)
		p := m.enter(100)
		m.empty()
		d.moveToB(p)
		d.close()
		d.open()
		m.stand(standing{metadata.MirrorFollowing, metadata.NoLeader, true, false}, 103)
		m.expectEnd(10)
	})
}

func TestALostNoteIsWrittenAgainWhileTheLogHasAMirroredRecord(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := reversedOnDirs(d)
		p := m.enter(100)
		m.copy(batch("d"), 3)
		note := filepath.Join(p.Log().Dir(), logfile.MirrorNoteFile)
		d.close()
		kit.Must(d.t, vfs.WriteFile(d.mem, note, []byte("damaged"), vfs.Synced))
		d.open()
		m.stand(standing{metadata.MirrorFollowing, otherNode, false, false}, 103)
		m.expectEnd(4)
		m.empty()
		m.stand(standing{metadata.MirrorFollowing, metadata.NoLeader, true, false}, 104)
		m.expectEnd(10)
	})
}

// All mirrored records are in the remote store, so the move copies only the state of the source's
// producers. A producer of this cluster with the same id must not be taken for that one.
func TestALogWithoutLocalRecordsForgetsTheSourcesProducersAfterAMove(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := &mirroredTopic{mirrorHost: d, t: d.t}
		m.state = metadata.Mirrored{Mirror: "m", State: metadata.MirrorFollowing, Own: -1, First: 100}
		d.topic("t", 1)
		p := m.enter(100)
		ofSource := logfile.SnapshotEntry{ProducerID: 5, TxnFirstOffset: -1, TimestampMs: time.Now().UnixMilli()}
		kit.Must(d.t, p.Log().ContinueAfter(log.RemoteState{
			End: 1, Epochs: []logfile.EpochStart{{Epoch: 100}}, Producers: logfile.EncodeSnapshot([]logfile.SnapshotEntry{ofSource}),
		}))
		m.stop()
		m.open()
		d.moveToB(p)
		own := record.NewBuilder(record.BuilderOptions{Producer: &record.Producer{ID: 5}})
		own.Append(time.Now().UnixMilli(), nil, nil)
		kit.MustGet(p.Append(own.Build(), AcksAll, NoEpoch, log.Client))
		m.expectEnd(2)
	})
}

// The leader cannot always tell the second history from its own records, and not at all in an empty
// log.
func TestAFollowerOnAFullDiskFetchesOnlyAfterItHasSetItsRecordsAside(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := reversedOnDirs(d)
		again := d.lacks(syscall.ENOSPC, takesRoom)
		m.stand(standing{metadata.MirrorFollowing, metadata.NoLeader, false, false}, 100)
		f := m.partition("t", 0).role.Load().follower
		_, err := f.Position()
		wantErr(d.t, "the position on a full disk", err, fetcher.ErrMustWait)
		wantErr(d.t, "settling on a full disk", f.settle(), log.ErrNoSpace)
		if end := kit.MustGet(f.p.LocalEnd()); end.Offset != 3 {
			d.t.Errorf("an election is told that the log ends at %d, want 3", end.Offset)
		}
		again()
		kit.Must(d.t, f.settle())
		if at, err := f.Position(); err != nil || at.Offset != 3 {
			d.t.Errorf("the follower fetches from offset %d with the error %v, want offset 3", at.Offset, err)
		}
	})
}

func takesRoom(op vfs.Op, _ string) bool { return op == vfs.OpWrite || op == vfs.OpCreate }

// It would give its followers the offsets of the second history back.
func TestAReplicaOnAFullDiskLeadsOnlyAfterItHasSetItsRecordsAside(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := reversedOnDirs(d)
		again := d.lacks(syscall.ENOSPC, takesRoom)
		p := m.enter(100)
		time.Sleep(5 * time.Second) // simulated time, during which all retries fail
		_, err := p.MirrorState()
		wantErr(d.t, "the state on a full disk", err, ErrStorage)
		if why := d.manager.whyOffline(p); !strings.Contains(why, "free some space") {
			d.t.Errorf("the operator is told %q, want the advice to free space", why)
		}
		again()
		time.Sleep(3 * time.Second)
		if s, err := p.MirrorState(); err != nil || s.End != 3 {
			d.t.Errorf("once there is room, the leader ends at %d with the error %v, want 3", s.End, err)
		}
	})
}

func TestAReplicaThatCannotSetItsRecordsAsideLetsAnotherOneLead(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.publish(&metadata.RegisterBrokerRecord{BrokerID: otherNode, BrokerEpoch: 1})
		m := reversedOnDirs(d)
		again := d.lacks(syscall.ENOSPC, takesRoom)
		m.stand(standing{metadata.MirrorFollowing, node, false, false}, 100)
		time.Sleep(5 * time.Second) // simulated time, during which all retries fail
		if told := d.toldOf("t", 0); !metadata.IsLostDir(told) {
			d.t.Fatalf("the controller has heard that the replica is in %v, so nobody else leads", told)
		}
		if why := d.manager.whyOffline(m.partition("t", 0)); !strings.Contains(why, "free some space") {
			d.t.Errorf("the operator is told %q, want the advice to free space", why)
		}
		m.stand(standing{metadata.MirrorFollowing, otherNode, true, true}, 101)
		time.Sleep(3 * time.Second)
		m.expectEnd(4)
		again()
		kit.Must(d.t, m.partition("t", 0).role.Load().follower.settle())
		m.expectEnd(3)
		d.wantTold("t", 0)
	})
}

// The second history may have replaced records below the cut. A truncation forgets how far the log
// is compacted before it removes a record.
func TestACompactedLogIsSetAsideAsAWholeAlsoAfterAFailure(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		m := reversedOnDirs(d)
		checkpoint := filepath.Join(d.pathOf(m.partition("t", 0)), "cleaner-offset-checkpoint")
		d.close()
		kit.Must(d.t, vfs.WriteFile(d.mem, checkpoint, []byte("0\n1\nt 0 4\n"), vfs.Synced))
		d.open()
		again := d.lacks(syscall.ENOSPC, func(op vfs.Op, name string) bool {
			return takesRoom(op, name) && strings.Contains(name, "offset-checkpoint")
		})
		m.stand(standing{metadata.MirrorFollowing, metadata.NoLeader, false, false}, 100)
		m.expectEnd(4)
		again()
		d.close()
		d.open()
		m.stand(standing{metadata.MirrorFollowing, metadata.NoLeader, false, false}, 101)
		m.expectEnd(0)
	})
}
