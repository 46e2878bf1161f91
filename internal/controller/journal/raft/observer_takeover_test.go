package raft

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/base/wake"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// soleVoter starts a single-voter quorum, and appends the values. If copyOf is not "", the voter
// starts from a copy of the metadata log in that directory.
func soleVoter(t *testing.T, copyOf string, values ...string) *voterProcess {
	t.Helper()
	nodes := cluster(t, 1)
	p := nodes[0]
	p.o.Voters = nil
	if copyOf != "" {
		if err := os.CopyFS(filepath.Join(p.o.Dir, metalog.TopicDir), os.DirFS(copyOf)); err != nil {
			t.Fatal(err)
		}
	}
	p.start(t)
	leaderOf(t, nodes)
	for _, v := range values {
		write(t, nodes, v)
	}
	return p
}

// stoppedLog kills a voter, and returns the directory of its metadata log.
func stoppedLog(p *voterProcess) string {
	p.kill()
	return filepath.Join(p.o.Dir, metalog.TopicDir)
}

// uncommittedEnd returns the directories of two metadata logs. Both contain the committed values.
// The first is a leader's log, and also contains one more value that no other voter has received.
func uncommittedEnd(t *testing.T, committed []string, last string) (log, common string) {
	t.Helper()
	p := soleVoter(t, "", committed...)
	common = filepath.Join(t.TempDir(), metalog.TopicDir)
	if err := os.CopyFS(common, os.DirFS(filepath.Join(p.o.Dir, metalog.TopicDir))); err != nil {
		t.Fatal(err)
	}
	write(t, []*voterProcess{p}, last)
	return stoppedLog(p), common
}

// observeFrom starts an observer on the log that a voter has left.
func observeFrom(t *testing.T, log string, leader *voterProcess) *watcher {
	t.Helper()
	w := &watcher{o: ObserverOptions{
		Options: Options{Dir: filepath.Dir(log), NodeID: 100, ClusterID: "c"}, Bootstrap: []string{leader.s.l.Addr().String()},
	}}
	w.start(t)
	return w
}

// durableFiles returns the contents of a metadata log's segments, snapshots and quorum state, by
// file name. It skips files that can be rebuilt, such as indexes.
func durableFiles(t *testing.T, log string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(log)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext != ".log" && ext != ".checkpoint" && e.Name() != metalog.QuorumStateFile {
			continue
		}
		content, err := os.ReadFile(filepath.Join(log, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name()] = string(content)
	}
	return files
}

func expectDurableFiles(t *testing.T, log string, want map[string]string) {
	t.Helper()
	if got := durableFiles(t, log); !maps.Equal(got, want) {
		t.Errorf("%s has the files %q, want %q", log, got, want)
	}
}

func copiesOf(t *testing.T, log string, want int) []string {
	t.Helper()
	found, err := filepath.Glob(log + ".*-stray")
	if err != nil || len(found) != want {
		t.Fatalf("the copies that were set aside are %v (%v), want %d", found, err, want)
	}
	return found
}

// A former voter restarts as an observer, but the leader that it reaches cannot confirm that its
// log is valid. The observer must leave its files unchanged, deliver no records, and report no
// leader.
func TestFormerVoterWaitsForConfirmation(t *testing.T) {
	for name, prepare := range map[string]func(t *testing.T) (log string, leader *voterProcess){
		"a leader of another cluster": func(t *testing.T) (string, *voterProcess) {
			other := cluster(t, 1)[0]
			other.o.Voters, other.o.ClusterID = nil, "other"
			other.start(t)
			return stoppedLog(soleVoter(t, "", "a", "b")), other
		},
		"a leader without records": func(t *testing.T) (string, *voterProcess) {
			return stoppedLog(soleVoter(t, "", "a", "b")), soleVoter(t, "")
		},
		"a leader of an older epoch": func(t *testing.T) (string, *voterProcess) {
			restarted := soleVoter(t, stoppedLog(soleVoter(t, "", "a")), "b")
			return stoppedLog(restarted), soleVoter(t, "", "x", "y", "z")
		},
	} {
		t.Run(name, func(t *testing.T) {
			log, leader := prepare(t)
			before := durableFiles(t, log)
			answers := make(chan struct{}, 1)
			leader.s.mu.Lock()
			leader.s.spoil = func(*kmsg.FetchRequest, *kmsg.FetchResponse) { wake.Up(answers) }
			leader.s.mu.Unlock()
			w := observeFrom(t, log, leader)
			for range 3 {
				kit.Receive(t, "a fetch of the observer", answers)
			}
			if s := w.e.Status(); s.Leader != -1 || s.Committed != 0 {
				t.Errorf("the status is %+v, want no leader and nothing committed", s)
			}
			_ = w.e.Close()
			if len(w.state) != 0 || w.failed != nil {
				t.Errorf("the handler got %v and the error %v, want neither", w.state, w.failed)
			}
			expectDurableFiles(t, log, before)
		})
	}
}

// A former voter finds a leader that has the same cluster id, but an unrelated metadata log. It
// must wait and leave its own log unchanged, even if the offsets and epochs of both logs match.
func TestFormerVoterRefusesOtherHistory(t *testing.T) {
	for name, leader := range map[string]func(t *testing.T) *voterProcess{
		"shorter":              func(t *testing.T) *voterProcess { return soleVoter(t, "", "x") },
		"longer":               func(t *testing.T) *voterProcess { return soleVoter(t, "", "x", "y", "z") },
		"the same first batch": func(t *testing.T) *voterProcess { return soleVoter(t, "", "a", "y", "z") },
		"a later epoch":        func(t *testing.T) *voterProcess { return soleVoter(t, stoppedLog(soleVoter(t, "")), "x") },
	} {
		t.Run(name, func(t *testing.T) {
			log := stoppedLog(soleVoter(t, "", "a", "b"))
			before := durableFiles(t, log)
			w := observeFrom(t, log, leader(t))
			kit.AwaitText(t, w.said.String, differsText, "previous process.roles")
			w.expectWaiting(t)
			_ = w.e.Close()
			expectDurableFiles(t, log, before)
		})
	}
}

// A former voter restarts as an observer, and the leader has all of its records. The observer keeps
// using its log, and does not move it to a "-stray" directory. Later it can start from that log
// while the leader is down.
func TestFormerVoterFollowsTheSameHistory(t *testing.T) {
	log := stoppedLog(soleVoter(t, "", "a", "b"))
	leader := soleVoter(t, log, "c")
	w := observeFrom(t, log, leader)
	w.until(t, []string{"a", "b", "c"})
	if got := w.e.Status().Leader; got != leader.o.NodeID {
		t.Errorf("the observer names the leader %d, want %d", got, leader.o.NodeID)
	}
	copiesOf(t, log, 0)
	leader.kill()
	_ = w.e.Close()
	w.start(t)
	w.until(t, []string{"a", "b", "c"})
}

// A former voter restarts as an observer. A later leader has replaced its last, uncommitted
// records. The observer saves a copy of its log in a "-stray" directory, and then follows the
// leader. A voter must be able to start from the saved copy.
func TestFormerVoterSetsReplacedRecordsAside(t *testing.T) {
	for name, snapshot := range map[string]bool{"by records": false, "by a snapshot": true} {
		t.Run(name, func(t *testing.T) {
			log, common := uncommittedEnd(t, []string{"a"}, "replaced")
			before := durableFiles(t, log)
			leader := soleVoter(t, common, "b", "c")
			if snapshot {
				leader.save(t)
			}
			w := observeFrom(t, log, leader)
			w.until(t, []string{"a", "b", "c"})
			aside := copiesOf(t, log, 1)[0]
			expectDurableFiles(t, aside, before)
			if got, want := soleVoter(t, aside).state, []string{"a", "replaced"}; !slices.Equal(got, want) {
				t.Errorf("a voter on the copy has %v, want %v", got, want)
			}
		})
	}
}

// None of a former voter's records were ever committed, so its log has nothing in common with the
// leader's. It must still follow that leader.
func TestFormerVoterWithoutCommittedRecordsFollowsTheLeader(t *testing.T) {
	log, common := uncommittedEnd(t, nil, "replaced")
	w := observeFrom(t, log, soleVoter(t, common, "a"))
	w.until(t, []string{"a"})
	copiesOf(t, log, 1)
}
