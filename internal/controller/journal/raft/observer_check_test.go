package raft

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const differsText = "differs from that of the controllers"

// observerOf starts an observer with an empty log, which fetches from the given controllers.
func observerOf(t *testing.T, seen journal.Mark, controllers ...*voterProcess) *watcher {
	t.Helper()
	w := &watcher{o: ObserverOptions{Options: Options{Dir: t.TempDir(), NodeID: 100, ClusterID: "c", Seen: seen}}}
	w.restart(t, controllers...)
	return w
}

// restart starts the observer again, with other controllers.
func (w *watcher) restart(t *testing.T, controllers ...*voterProcess) {
	t.Helper()
	if w.e != nil {
		_ = w.e.Close()
	}
	w.o.Bootstrap = nil
	for _, p := range controllers {
		w.o.Bootstrap = append(w.o.Bootstrap, p.s.l.Addr().String())
	}
	w.start(t)
}

// expectWaiting checks that the observer is still running, reports no leader, and has applied
// exactly the values in want.
func (w *watcher) expectWaiting(t *testing.T, want ...string) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.e.Status(); s.Leader != -1 || s.LeaderCommitted != -1 || w.failed != nil || !slices.Equal(w.state, want) {
		t.Errorf("the observer has %v, the status %+v and the error %v; want %v, no leader and no error", w.state, s, w.failed, want)
	}
	if said := w.said.String(); strings.Contains(said, "delete") || !strings.Contains(said, "gregor recover --config FILE") {
		t.Errorf("it must name gregor recover, and not advise to delete, but says:\n%s", said)
	}
}

// takeAddress moves a controller to the address of one that has stopped.
func (p *voterProcess) takeAddress(t *testing.T, stopped *voterProcess) {
	t.Helper()
	s := listen(t, stopped.s.l.Addr().String())
	s.mu.Lock()
	s.e = p.e
	s.mu.Unlock()
}

func (p *voterProcess) seen() journal.Mark {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last.Mark()
}

// The controller is restored from an outdated backup. The observer keeps its own log and waits. It
// resumes when a controller with the current log is back.
func TestObserverWaitsForItsHistory(t *testing.T) {
	for name, c := range map[string]struct {
		restarts, records int
		snapshot          bool
		says              string
	}{
		"an older epoch":                   {0, 1, false, "a controller is behind the metadata log of this node"},
		"a shorter log":                    {1, 0, false, differsText},
		"the same offsets and epochs":      {1, 2, false, differsText},
		"a longer log of the same epoch":   {1, 9, false, differsText},
		"a later epoch":                    {4, 9, false, differsText},
		"a snapshot beyond the log's end ": {1, 9, true, differsText},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			backup := stoppedLog(soleVoter(t, "", "a"))
			right := soleVoter(t, stoppedLog(soleVoter(t, backup)), "b", "c")
			w := observerOf(t, journal.Mark{}, right)
			w.until(t, []string{"a", "b", "c"})

			for range c.restarts {
				backup = stoppedLog(soleVoter(t, backup))
			}
			wrong := soleVoter(t, backup, slices.Repeat([]string{"x"}, c.records)...)
			if c.snapshot {
				wrong.save(t)
			}
			log := filepath.Join(w.o.Dir, metalog.TopicDir)
			before := durableFiles(t, log)
			w.restart(t, wrong)
			kit.AwaitText(t, w.said.String, c.says)
			w.expectWaiting(t, "a", "b", "c")
			expectDurableFiles(t, log, before)

			wrong.kill()
			right.takeAddress(t, wrong)
			at, _ := write(t, []*voterProcess{right}, "d")
			w.until(t, []string{"a", "b", "c", "d"})
			kit.Until(t, "the leader's high watermark is known", func() bool { return w.e.Status().LeaderCommitted == at+1 })
			copiesOf(t, log, 0)
		})
	}
}

// An observer has found that the leader's log diverges from its own. Later the leader offers only a
// snapshot, which hides the divergence. The observer must still refuse to follow it.
func TestSnapshotDoesNotHideAnotherHistory(t *testing.T) {
	t.Parallel()
	w := observerOf(t, journal.Mark{}, soleVoter(t, "", "a", "b"))
	w.until(t, []string{"a", "b"})
	wrong := soleVoter(t, "", "x", "y", "z")
	w.restart(t, wrong)
	kit.AwaitText(t, w.said.String, differsText)

	wrong.save(t)
	status := wrong.e.Status()
	var answers atomic.Int32
	wrong.s.mu.Lock()
	wrong.s.spoil = func(_ *kmsg.FetchRequest, r *kmsg.FetchResponse) {
		if p := &r.Topics[0].Partitions[0]; p.ErrorCode == 0 {
			p.RecordBatches, p.SnapshotID.EndOffset, p.SnapshotID.Epoch = []byte{}, status.Committed, status.Epoch
			answers.Add(1)
		}
	}
	wrong.s.mu.Unlock()
	kit.Until(t, "the observer has seen the snapshot's id", func() bool { return answers.Load() >= 2 })
	kit.AwaitText(t, w.said.String, "are back, restart this node")
	w.expectWaiting(t, "a", "b")
}

// An observer's log is empty, but gregor-node.json identifies a batch that the node applied
// earlier. The observer must store nothing from a leader that lacks this batch. Given several
// controllers, it must follow the one that has it.
func TestEmptyObserverNeedsWhatWasSeen(t *testing.T) {
	right, wrong := soleVoter(t, "", "a", "b"), soleVoter(t, "", "x", "y", "z")
	w := observerOf(t, right.seen(), wrong)
	kit.AwaitText(t, w.said.String, differsText)
	w.expectWaiting(t)
	if end := w.e.Status().EndOffset; end != 0 {
		t.Errorf("the log ends at %d, want an empty one", end)
	}
	w.restart(t, wrong, right)
	w.until(t, []string{"a", "b"})
}

// According to gregor-node.json, the node has applied a batch that is missing from its metadata
// log. The observer must apply nothing until it finds a leader with that batch. If its log is a
// prefix of the leader's, it keeps the log. If the logs have diverged, it moves its own to a backup
// directory.
func TestObserverWithholdsALogThatLacksWhatWasSeen(t *testing.T) {
	for name, c := range map[string]struct {
		other  []string // the values of a diverged log; nil if the log is merely behind
		copies int
	}{
		"short":            {nil, 0},
		"another, shorter": {[]string{"x"}, 1},
		"another, longer":  {[]string{"x", "y", "z", "z"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			right := soleVoter(t, "", "a")
			source := right
			if c.other != nil {
				source = soleVoter(t, "", c.other...)
			}
			w := observerOf(t, journal.Mark{}, source)
			w.until(t, source.state)
			_ = w.e.Close()
			write(t, []*voterProcess{right}, "b")
			write(t, []*voterProcess{right}, "c")
			log := filepath.Join(w.o.Dir, metalog.TopicDir)
			before := durableFiles(t, log)
			w.o.Seen = right.seen()
			w.restart(t, right)
			w.until(t, []string{"a", "b", "c"})
			for _, aside := range copiesOf(t, log, c.copies) {
				expectDurableFiles(t, aside, before)
			}
		})
	}
}

// An observer is merely behind the leader, so it installs the leader's snapshot. It must neither
// back up its old log nor warn, even if it has missed an election.
func TestObserverThatLagsSaysNothing(t *testing.T) {
	first := soleVoter(t, "", "a")
	w := observerOf(t, journal.Mark{}, first)
	w.until(t, []string{"a"})
	_ = w.e.Close()
	w.o.Seen = first.seen()
	leader := soleVoter(t, stoppedLog(first), "b")
	leader.save(t)
	w.restart(t, leader)
	w.until(t, []string{"a", "b"})
	copiesOf(t, filepath.Join(w.o.Dir, metalog.TopicDir), 0)
	if said := w.said.String(); strings.Contains(said, "WARN") {
		t.Errorf("it warns:\n%s", said)
	}
}

// gregor recover has rebuilt the metadata log on one voter. All other nodes must back up their old
// logs and follow that voter automatically. The test covers a broker and two former voters. Those
// voters either have empty disks, or could still form a majority of the old quorum.
func TestNodesFollowARecoveredLog(t *testing.T) {
	for _, empty := range []bool{false, true} {
		t.Run(fmt.Sprint("empty=", empty), func(t *testing.T) {
			t.Parallel()
			nodes := cluster(t, 3)
			for _, p := range nodes {
				p.startMember(t)
			}
			at, _ := write(t, nodes, "old")
			w := observe(t, nodes)
			w.until(t, []string{"old"})
			for _, p := range nodes {
				p.has(t, at)
				p.o.Seen = p.seen()
			}
			for _, p := range nodes {
				p.kill()
			}
			for _, p := range nodes {
				p.s = listen(t, p.s.l.Addr().String())
			}
			copies := 1
			for _, p := range nodes[1:] {
				if empty {
					p.o.Dir, p.o.Joining, copies = t.TempDir(), true, 0
				}
				p.startMember(t)
			}
			if !empty {
				write(t, nodes[1:], "of the old majority")
			}

			first := nodes[0]
			first.o.Dir = t.TempDir()
			writeRecovered(t, vfs.OS{}, first.o.Dir, metalog.VoterSet{Version: 1, Voters: []journal.Voter{first.voter()}}, "recovered")
			first.startMember(t)
			write(t, nodes[:1], "new")
			want := []string{"recovered", "new"}
			for _, p := range nodes[1:] {
				until(t, "recovered log", []*voterProcess{p}, func(p *voterProcess) bool { return slices.Equal(p.state, want) })
				copiesOf(t, filepath.Join(p.o.Dir, metalog.TopicDir), copies)
			}
			w.until(t, want)
			copiesOf(t, filepath.Join(w.o.Dir, metalog.TopicDir), 1)
		})
	}
}

// A voter learns that it was removed from the quorum, and becomes an observer. It must remain one,
// even if an outdated leader still treats it as a voter.
func TestRemovedVoterIgnoresItsOldQuorum(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	for _, p := range nodes {
		p.startMember(t)
	}
	_, leader := write(t, nodes, "a")
	p := without(nodes, leader)[0]
	m := p.e.(*Member)
	e, _ := m.current()
	e.reportRemoval(leader.o.NodeID, 1<<20)
	var o *Observer
	kit.Until(t, "it is an observer", func() bool {
		_, o = m.current()
		return o != nil
	})
	for _, value := range []string{"b", "c"} {
		at, _ := write(t, without(nodes, p), value)
		p.has(t, at)
	}
	m.Handle(&MessageRequest{ClusterID: "c", From: leader.o.NodeID, To: p.o.NodeID, ToDirectory: p.o.DirectoryID})
	if _, now := m.current(); now != o {
		t.Error("it has become a voter again")
	}
}

// A voter's metadata log is swapped for an unrelated one, which contradicts its gregor-node.json.
// The voter moves that log to a backup directory, fetches the leader's log, and votes again.
func TestVoterWithAWrongLogVotesAgain(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	for _, p := range nodes {
		p.startMember(t)
	}
	at, leader := write(t, nodes, "a")
	p := without(nodes, leader)[0]
	p.has(t, at)
	p.o.Seen = p.seen()
	log := stoppedLog(p)
	if err := os.RemoveAll(log); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(stoppedLog(soleVoter(t, "", "x", "y", "z")), log); err != nil {
		t.Fatal(err)
	}
	p.s = listen(t, p.s.l.Addr().String())
	said := new(kit.Buffer)
	p.o.Logger = loggerOf(said)
	p.startMember(t)
	kit.AwaitText(t, said.String, "has caught up with the leader and votes again")
	copiesOf(t, log, 1)
	other := without(without(nodes, leader), p)[0]
	other.kill()
	write(t, without(nodes, other), "b")
	until(t, "right log", []*voterProcess{p}, func(p *voterProcess) bool { return slices.Equal(p.state, []string{"a", "b"}) })
}

// An observer reports the leader's high watermark, not its own, while it catches up.
func TestObserverReportsLeaderCommitted(t *testing.T) {
	leader := soleVoter(t, "", "a", "b")
	leader.s.mu.Lock()
	leader.s.spoil = func(_ *kmsg.FetchRequest, r *kmsg.FetchResponse) { r.Topics[0].Partitions[0].RecordBatches = []byte{} }
	leader.s.mu.Unlock()
	w := observerOf(t, journal.Mark{}, leader)
	want := leader.e.Status().Committed
	kit.Until(t, "the high watermark is known", func() bool { return w.e.Status().LeaderCommitted == want })
	if got := w.e.Status().Committed; got != 0 {
		t.Errorf("the observer has committed %d, want 0", got)
	}
}

// After a timeout, an observer tries the other voters. They all redirect it to the same leader, so
// it must eventually retry that leader.
func TestObserverAsksASlowLeaderAgain(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	for _, p := range nodes {
		p.start(t)
	}
	write(t, nodes, "a")
	w := observe(t, nodes)
	w.until(t, []string{"a"})
	// Try each position in the observer's list of controllers.
	for i := range 3 {
		err := w.e.do(t.Context(), func() error {
			to := w.e.route.to
			w.e.noteSlow(to, peer.ErrTimeout)
			w.e.route.next = i
			w.e.reconnect(to)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		at, _ := write(t, nodes, "b")
		w.await(t, "the next value", func() bool { return w.end > at })
	}
}
