package raft

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/test/kit"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// scene is a simulated Raft quorum, in which a test can stop, restore and reformat voters. It runs
// on the test's goroutine.
type scene struct {
	t      *testing.T
	nowMs  int64
	voters []*sceneVoter
	drop   func(r *MessageRequest, m *pb.Message) bool // selects the messages to lose; may be nil
}

type sceneVoter struct {
	s    *scene
	o    Options
	disk *vfstest.Mem
	full bool     // the disk has no room for a copy of the log
	e    *Stepped // nil: stopped
	said *kit.Buffer
	*keeper
}

func newScene(t *testing.T) (s *scene, a, b, c *sceneVoter) {
	s = &scene{t: t, nowMs: 1_700_000_000_000}
	set := []journal.Voter{{ID: 0}, {ID: 1}, {ID: 2}}
	for _, v := range set {
		s.voters = append(s.voters, &sceneVoter{s: s, disk: vfstest.NewMem(nil), o: Options{
			Dir: "/data", NodeID: v.ID, ClusterID: "c", Voters: set, Now: func() time.Time { return time.UnixMilli(s.nowMs) },
		}})
	}
	t.Cleanup(func() { s.stop(s.voters...) })
	return s, s.voters[0], s.voters[1], s.voters[2]
}

func (v *sceneVoter) open() (*Stepped, error) {
	v.said = new(kit.Buffer)
	v.o.Logger = loggerOf(v.said)
	v.o.Problems = new(health.Board)
	v.o.FS = &vfs.Fault{FS: v.disk, Hook: func(op vfs.Op, name string) error {
		if v.full && op == vfs.OpWrite && strings.Contains(name, "-delete") {
			return syscall.ENOSPC
		}
		return nil
	}}
	return OpenStepped(v.o)
}

func (s *scene) start(voters ...*sceneVoter) {
	s.t.Helper()
	for _, v := range voters {
		e, err := v.open()
		if err != nil {
			s.t.Fatal(err)
		}
		v.e, v.keeper = e, new(keeper)
		if err := e.Start(v.keeper); err != nil {
			s.t.Fatal(err)
		}
		e.Campaign()
		for _, other := range s.voters {
			if other != v && other.e != nil {
				other.e.peerUp(v.o.NodeID)
			}
		}
	}
}

// stop stops the given voters. Each one remembers, for its next start, the newest batch that it
// knows to be committed.
func (s *scene) stop(voters ...*sceneVoter) {
	for _, v := range voters {
		if v.e != nil {
			v.o.Seen = v.e.guard.seen
			v.e.Close()
			v.e = nil
		}
	}
}

// backup copies the disks of stopped voters, and returns a function that restores the copies.
func (s *scene) backup(voters ...*sceneVoter) (restore func()) {
	var copies []sceneVoter
	for _, v := range voters {
		copies = append(copies, sceneVoter{o: v.o, disk: v.disk.Crash(rand.New(rand.NewPCG(1, 1)))})
	}
	return func() {
		s.stop(voters...)
		for i, v := range voters {
			v.disk, v.o.Seen = copies[i].disk, copies[i].o.Seen
		}
	}
}

func (s *scene) format(voters ...*sceneVoter) {
	s.stop(voters...)
	for _, v := range voters {
		v.disk, v.o.Seen = vfstest.NewMem(nil), journal.Mark{}
	}
}

// settle delivers messages and snapshots until there are none.
func (s *scene) settle() {
	s.t.Helper()
	for busy, rounds := true, 0; busy; rounds++ {
		if rounds > 1000 {
			s.t.Fatal("the voters exchange messages without end")
		}
		busy = false
		for _, v := range s.voters {
			if v.e == nil {
				continue
			}
			if leader, id, pos, ok := v.e.WantedPart(); ok && s.voters[leader].e != nil {
				data, size, err := s.voters[leader].e.ReadSnapshot(id, pos, partBytes)
				v.e.TakePart(id, pos, data, size, err)
			}
			for v.e.Step() {
				busy = true
			}
			if v.failed != nil {
				s.t.Fatalf("node %d has failed: %v", v.o.NodeID, v.failed)
			}
			for _, r := range v.e.Outgoing() {
				s.deliver(r)
			}
		}
	}
}

func (s *scene) deliver(sent *MessageRequest) {
	var r MessageRequest
	var m pb.Message
	if err := errors.Join(r.ReadFrom(sent.AppendTo(nil)), proto.Unmarshal(sent.Messages[0], &m)); err != nil {
		s.t.Fatal(err)
	}
	if to := s.voters[r.To]; to.e != nil && (s.drop == nil || !s.drop(&r, &m)) {
		if resp := to.e.Handle(&r); resp.VotersOffset >= 0 {
			s.voters[r.From].e.reportRemoval(r.To, resp.VotersOffset)
		}
	}
}

func (s *scene) run(ticks int) {
	s.t.Helper()
	for range ticks {
		s.nowMs += 100
		for _, v := range s.voters {
			if v.e != nil {
				v.e.Tick()
				s.settle()
			}
		}
	}
}

func (s *scene) until(what string, holds func() bool) {
	s.t.Helper()
	for ticks := 0; !holds(); ticks++ {
		if ticks > 100*electionTicks {
			for _, v := range s.voters {
				s.t.Logf("node %d has %v, and said:\n%s", v.o.NodeID, v.state, v.said)
			}
			s.t.Fatalf("waited in vain until %s", what)
		}
		s.run(1)
	}
}

func (s *scene) leader() *sceneVoter {
	for _, v := range s.voters {
		if v.e != nil && v.epoch > 0 {
			return v
		}
	}
	return nil
}

// propose lets the leader append a value, and returns the leader.
func (s *scene) propose(value string) *sceneVoter {
	s.t.Helper()
	s.until("there is a leader", func() bool { return s.leader() != nil })
	l := s.leader()
	if err := l.e.Append(l.epoch, l.next, s.nowMs, [][]byte{[]byte(value)}); err != nil {
		s.t.Fatal(err)
	}
	l.next++
	s.run(2)
	return l
}

func (s *scene) write(values ...string) {
	s.t.Helper()
	for _, value := range values {
		if l := s.propose(value); !slices.Contains(l.state, value) {
			s.t.Fatalf("%q is not committed", value)
		}
	}
}

func (s *scene) save(voters ...*sceneVoter) {
	s.t.Helper()
	for _, v := range voters {
		if err := v.e.Save(s.t.Context(), snapshotOfState(v.last, v.state)); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *scene) awaitState(v *sceneVoter, want ...string) {
	s.t.Helper()
	s.until(fmt.Sprintf("node %d has %v", v.o.NodeID, want), func() bool { return slices.Equal(v.state, want) })
}

func (v *sceneVoter) segment() string {
	content, _ := vfs.ReadFile(v.disk, "/data/"+metalog.TopicDir+"/"+firstSegmentName, math.MaxInt64)
	return string(content)
}

func (v *sceneVoter) expectCopies(want int) {
	v.s.t.Helper()
	entries, _ := v.disk.ReadDir("/data")
	if len(entries) != 1+want {
		v.s.t.Errorf("node %d has the directories %v, want the log and %d copies", v.o.NodeID, entries, want)
	}
}

func (v *sceneVoter) expectSaid(parts ...string) {
	v.s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(v.said.String(), part) {
			v.s.t.Errorf("node %d does not say %q, but:\n%s", v.o.NodeID, part, v.said)
		}
	}
}

// Two of three voters are reformatted or restored from an old backup. The third voter must keep its
// log, refuse to follow their leader, and tell the operator what to do. It must not disturb the
// other two, and must rejoin them once they have their newest directories back.
func TestVoterKeepsItsHistory(t *testing.T) {
	type mistake struct {
		restored, snapshot, unseen bool
		restarts, records          int
	}
	for name, m := range map[string]mistake{
		"formatted":                                {restarts: 4, records: 1},
		"formatted, and nothing is remembered":     {restarts: 4, records: 1, unseen: true},
		"formatted, with the same offsets":         {records: 1},
		"restored":                                 {restored: true, restarts: 3},
		"restored, with the same epoch and more":   {restored: true, records: 6},
		"restored, with a snapshot beyond the log": {restored: true, records: 6, snapshot: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, a, b, c := newScene(t)
			s.start(a, b, c)
			s.write("first")
			s.stop(a, b, c)
			restoreOld := s.backup(b, c)
			s.start(a, b, c)
			s.write("second", "third")
			s.stop(a, b, c)
			restoreNewest, before := s.backup(b, c), a.segment()
			if m.unseen {
				a.o.Seen = journal.Mark{}
			}

			if m.restored {
				restoreOld()
			} else {
				s.format(b, c)
			}
			for range m.restarts {
				s.start(b, c)
				s.until("there is a leader", func() bool { return s.leader() != nil })
				s.stop(b, c)
			}
			s.start(b, c)
			s.until("there is a leader", func() bool { return s.leader() != nil })
			for i := range m.records {
				s.write(fmt.Sprint("other ", i))
			}
			if m.snapshot {
				s.save(b, c)
			}
			s.start(a)
			s.run(5 * electionTicks)
			epoch := b.e.Status().Epoch
			s.run(10 * electionTicks)
			s.write("undisturbed")
			if got := b.e.Status().Epoch; got != epoch {
				t.Errorf("the others went from epoch %d to %d, want no election", epoch, got)
			}
			if st := a.e.Status(); st.Leader != -1 || st.LeaderCommitted != -1 || len(a.state) > 0 {
				t.Errorf("the survivor has the status %+v and the records %v, want no leader and none", st, a.state)
			}
			if !strings.HasPrefix(a.segment(), before) {
				t.Fatal("the survivor's log was changed")
			}
			a.expectSaid("the leader has an older or another metadata log", "gregor recover --config FILE")
			a.expectCopies(0)
			kit.ExpectProblems(t, a.o.Problems.ReportTo, "metadata_log_differs", "no_metadata_leader")

			restoreNewest()
			s.start(b, c)
			s.write("fourth")
			s.awaitState(a, "first", "second", "third", "fourth")
			s.run(refusalTicks + 1)
			kit.ExpectProblems(t, a.o.Problems.ReportTo)
		})
	}
}

// One voter has an unrelated metadata log with a higher epoch. The other two voters must still
// elect a leader and keep their own logs.
func TestWrongVoterHarmsOnlyItself(t *testing.T) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("ours")
	s.stop(a, b, c)
	s.format(a)
	all := a.o.Voters
	a.o.Voters = nil
	for range 5 {
		s.start(a)
		s.write("alone")
		s.stop(a)
	}
	a.o.Voters = all
	s.start(a, b, c)
	s.run(10 * electionTicks)
	s.write("more")
	s.awaitState(b, "ours", "more")
	s.awaitState(c, "ours", "more")
	a.expectSaid("the leader has an older or another metadata log")
}

// One of three voters is reformatted as the only voter of a new quorum. The other two must not
// conclude from its messages that they were removed from the voter set.
func TestVoterIsNotRemovedByAnotherHistory(t *testing.T) {
	s, a, b, c := newScene(t)
	removed := false
	b.o.Removed = func() { removed = true }
	s.start(a, b, c)
	s.write("one", "two", "three")
	s.format(a)
	a.o.DirectoryID = [16]byte{9}
	if err := metalog.Format(a.disk, "/data", []journal.Voter{{ID: 0, DirectoryID: a.o.DirectoryID}}, nil, 1); err != nil {
		t.Fatal(err)
	}
	s.start(a)
	s.until("it leads itself", func() bool { return a.epoch > 0 })
	s.stop(b)
	s.start(b)
	s.run(5 * electionTicks)
	if removed {
		t.Error("a voter has taken itself for removed")
	}
	s.run(5 * electionTicks)
	if epoch := a.e.Status().Epoch; epoch != 1 {
		t.Errorf("the wrong node is at epoch %d, want 1: the two sides must not depose each other", epoch)
	}
	a.expectSaid("another node leads a quorum that counts this node as a voter")
}

// A valid new leader overwrites the end of a voter's log. The voter backs up its log first, but
// only if it does not know which of its records were committed. If the disk has no room for the
// backup, the voter waits.
func TestVoterSetsUncertainRecordsAside(t *testing.T) {
	for _, c := range []struct {
		seen, snapshot bool
		copies         int
	}{{true, false, 0}, {true, true, 0}, {false, false, 1}, {false, true, 1}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			s, _, _, _ := newScene(t)
			s.start(s.voters...)
			s.write("first")
			s.drop = func(*MessageRequest, *pb.Message) bool { return true }
			old := s.propose("lost")
			s.stop(old)
			s.drop = nil
			s.write("second", "third")
			if c.snapshot {
				s.save(s.leader())
			}
			if !c.seen {
				old.o.Seen = journal.Mark{}
			}
			before := old.segment()
			old.full = true
			s.start(old)
			if c.copies > 0 {
				s.run(5 * electionTicks)
				old.expectSaid("cannot set a copy of the metadata log aside")
				old.expectCopies(0)
				if old.segment() != before {
					t.Fatal("the log was changed without a copy")
				}
				old.full = false
			}
			s.awaitState(old, "first", "second", "third")
			old.expectCopies(c.copies)
		})
	}
}

// Two voters have a new metadata log from "gregor recover". When the third voter receives their
// snapshot, it must back up its old log before replacing it.
func TestVoterSetsItsLogAsideForARecoveredOne(t *testing.T) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("old")
	s.stop(a)
	s.format(b, c)
	for _, v := range []*sceneVoter{b, c} {
		writeRecovered(t, v.disk, "/data", metalog.VoterSet{}, "recovered")
	}
	s.start(a, b, c)
	s.awaitState(a, "recovered")
	a.expectCopies(1)
}

// writeRecovered writes a metadata log like the one that `gregor recover` creates: a single
// snapshot with a high offset and epoch.
func writeRecovered(t *testing.T, disk vfs.FS, dir string, voters metalog.VoterSet, values ...string) {
	t.Helper()
	dir += "/" + metalog.TopicDir
	c := metalog.Checkpoint{End: 1 << 20, Epoch: 2 * metalog.RecoveryEpochGap, Index: 1 << 20}
	err := errors.Join(disk.MkdirAll(dir), metalog.WriteCheckpoint(disk, dir, c, voters, snapshotOfState(journal.Batch{}, values), 1),
		metalog.QuorumState{LeaderID: -1, VotedID: -1, LeaderEpoch: c.Epoch}.Write(disk, dir))
	if err != nil {
		t.Fatal(err)
	}
}

// If two of three voters have lost their logs, all three must log that no leader can be elected,
// and advise running `gregor recover`.
func TestVotersWarnWhenMostHaveLostTheirLogs(t *testing.T) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("first")
	s.stop(a)
	s.format(b, c)
	b.o.Joining, c.o.Joining = true, true
	s.start(a, b, c)
	s.run(5 * electionTicks)
	for _, v := range s.voters {
		v.expectSaid("no leader can be elected", `joining="[1 2]" with_log=[0]`, "gregor recover --config FILE")
	}
	kit.ExpectProblems(t, a.o.Problems.ReportTo, "no_metadata_leader")
	kit.ExpectProblems(t, b.o.Problems.ReportTo, "no_metadata_leader", "quorum_degraded this controller")
	s.stop(b)
	kit.ExpectProblems(t, b.o.Problems.ReportTo)
}

// Two freshly formatted voters learn that the third voter has a metadata log. They must not elect
// one of themselves, even if the third voter then stops.
func TestEmptyVotersWaitForTheLog(t *testing.T) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("first")
	s.stop(a)
	s.format(b, c)
	s.drop = func(r *MessageRequest, _ *pb.Message) bool { return r.From != 0 }
	s.start(a, b, c)
	s.run(1)
	s.stop(a)
	s.drop = nil
	s.run(11 * electionTicks)
	if l := s.leader(); l != nil {
		t.Fatalf("the empty node %d leads", l.o.NodeID)
	}
	b.expectSaid("waiting for a leader of the metadata log", "with_log=[0]")
	s.start(a)
	s.awaitState(b, "first")
}

// A quorum grows from one voter to three. The new voters may elect only the original voter until
// they have all its records, even if they restart meanwhile.
func TestNewVotersElectOnlyTheOldOne(t *testing.T) {
	s, a, b, c := newScene(t)
	all := a.o.Voters
	a.o.Voters = nil
	s.start(a)
	s.write("first")
	s.save(a)
	s.write("second")
	s.stop(a)
	a.o.Voters = all
	for _, v := range []*sceneVoter{b, c} {
		v.o.NeverVoted, v.o.Joining = true, true
	}
	expectNoLeader := func() {
		t.Helper()
		s.run(10 * electionTicks)
		if l := s.leader(); l != nil {
			t.Fatalf("node %d leads with %v", l.o.NodeID, l.state)
		}
	}
	s.start(b, c)
	expectNoLeader()

	s.drop = func(r *MessageRequest, m *pb.Message) bool { return m.GetType() == pb.MsgApp && b.loads > 0 }
	s.start(a)
	s.awaitState(b, "first")
	s.stop(a, b, c)
	s.drop, b.o.NeverVoted, b.o.Joining = nil, false, false
	s.start(b, c)
	expectNoLeader()

	s.start(a)
	s.write("third")
	s.stop(a)
	s.write("fourth")
	s.awaitState(c, "first", "second", "third", "fourth")
}

// A voter's log is restored from a backup, but its node still knows that newer records were
// committed. The voter must not vote until it has caught up. Otherwise it could elect a leader that
// lacks those records.
func TestRestoredVoterDoesNotVote(t *testing.T) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("first")
	s.stop(a, b, c)
	restore := s.backup(b)
	s.start(a, b)
	s.write("second")
	s.stop(a, b)
	seen := b.o.Seen
	restore()
	b.o.Seen = seen
	s.start(b, c)
	s.run(20 * electionTicks)
	if l := s.leader(); l != nil || !b.e.Joining() {
		t.Fatalf("there is a leader (%v), or the restored voter does not join", l != nil)
	}
	s.start(a)
	s.awaitState(b, "first", "second")
	s.until("it votes again", func() bool { return !b.e.Joining() })
}

// Two voters are restored from complete backups, so they cannot tell that they have lost batches.
// Once they hear that the third voter has more committed batches, they must let it become the
// leader.
func TestRestoredVotersDeferToTheFullerOne(t *testing.T) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("first")
	s.stop(a, b, c)
	restore := s.backup(b, c)
	s.start(a, b, c)
	s.write("second")
	s.stop(a)
	restore()
	s.drop = func(r *MessageRequest, _ *pb.Message) bool { return r.From != 0 }
	s.start(a, b, c)
	s.run(1)
	// Drop all messages to voter a, so that b and c get the first chance to elect a leader.
	s.drop = func(r *MessageRequest, _ *pb.Message) bool { return r.To == 0 }
	s.run(2 * electionTicks)
	s.drop = nil
	s.awaitState(b, "first", "second")
}

// The only voter must refuse to start if its metadata log lacks a batch that the node knows to be
// committed. The log may be too short, or may have a different batch at that offset.
func TestOnlyVoterRefusesAnOlderLog(t *testing.T) {
	s, a, _, _ := newScene(t)
	a.o.Voters = nil
	s.start(a)
	s.write("first")
	s.save(a)
	s.stop(a)
	seen := a.o.Seen
	for name, mark := range map[string]journal.Mark{
		"shorter":     {Offset: seen.Offset + 1, Epoch: seen.Epoch, TimestampMs: seen.TimestampMs},
		"another one": {Offset: seen.Offset, Epoch: seen.Epoch, TimestampMs: seen.TimestampMs + 1},
	} {
		a.o.Seen = mark
		if _, err := a.open(); !errors.Is(err, ErrOlderLog) || !strings.Contains(err.Error(), "gregor recover --config FILE") {
			t.Errorf("%s: got %v, want %v with the command", name, err, ErrOlderLog)
		}
	}
	a.o.Seen = seen
	s.start(a)
	s.awaitState(a, "first")
}

// A lagging follower must report the leader's real high watermark. It must not cap the value at its
// own log end.
func TestFollowerReportsTheLeadersHighWatermark(t *testing.T) {
	s, _, _, c := newScene(t)
	s.start(s.voters...)
	if got := c.e.Status().LeaderCommitted; got != -1 {
		t.Errorf("it is %d without a leader, want -1", got)
	}
	s.write("first")
	s.stop(c)
	s.write("second", "third")
	want := s.leader().e.Status().Committed
	s.drop = func(r *MessageRequest, m *pb.Message) bool { return r.To == 2 && m.GetType() == pb.MsgApp }
	s.start(c)
	s.run(2)
	if got := c.e.Status().LeaderCommitted; got != want {
		t.Errorf("it is %d on a follower that lags, want %d", got, want)
	}
	s.drop = nil
	s.run(electionTicks)
	s.stop(c)
	s.start(c)
	s.run(electionTicks)
	for _, v := range s.voters {
		if got := v.e.Status(); got.LeaderCommitted != want || got.Leader != s.leader().o.NodeID {
			t.Errorf("node %d has the status %+v, want the leader and %d", v.o.NodeID, got, want)
		}
	}
}
