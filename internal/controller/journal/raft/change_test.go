package raft

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/controller/journal"
	"gregor/test/kit"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

var addedVoter = journal.Voter{ID: 2, DirectoryID: journal.DirectoryID{2}, Endpoints: []journal.Endpoint{{Name: "C", Host: "c2", Port: 1}}}

func reachNobody(context.Context, string) (net.Conn, error) { return nil, errors.New("no network") }

// aloneOptions returns the options of a quorum's only voter, which reaches no other node.
func aloneOptions() Options {
	return Options{
		FS: vfstest.NewMem(nil), Dir: "/data", NodeID: 1, DirectoryID: [16]byte{1},
		Voters: []journal.Voter{{ID: 1, Endpoints: []journal.Endpoint{{Name: "C", Host: "c1", Port: 1}}}},
		Dial:   reachNobody,
	}
}

func leadingAlone(t *testing.T) (*Engine, *keeper) {
	t.Helper()
	e, err := Open(aloneOptions())
	kit.Must(t, err)
	return e, leadAlone(t, e)
}

// leadAlone starts the only voter and waits until it is the leader. It then simulates a fetch by
// addedVoter, so that the leader sees that node as a caught-up observer.
func leadAlone(t *testing.T, e *Engine) *keeper {
	t.Helper()
	t.Cleanup(func() { e.Close() })
	k := new(keeper)
	if err := e.Start(k); err != nil {
		t.Fatal(err)
	}
	e.Campaign()
	kit.Until(t, "the voter leads", func() (leads bool) {
		if e.isStepped() {
			e.stepLoop()
		}
		k.change(func() { leads = k.epoch > 0 })
		return leads
	})
	e.ObserverFetched(addedVoter.ID, addedVoter.DirectoryID, e.Status().Committed, e.o.Now().UnixMilli())
	return k
}

// An Apache Kafka controller that adds itself as a voter stops fetching until it gets the response.
// The change cannot be committed without its fetches, so the leader must respond before the commit.
// That must work even if the log has grown since the new voter's last fetch.
func TestVoterThatAddsItselfIsAnsweredBeforeTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, k := leadingAlone(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := errors.Join(e.Append(k.epoch, k.next, 1, [][]byte{{1}}), e.WaitCommitted(ctx, k.next)); err != nil {
			t.Fatal(err)
		}
		err := e.ChangeVoters(ctx, journal.VoterChange{Add: &addedVoter, AckWhenWritten: true})
		if err != nil || len(e.Voters()) != 2 {
			t.Fatalf("got %v and the voters %v, want two voters", err, e.Voters())
		}
	})
}

// A new voter does not know that it is a voter until it has replicated the change. Until then it
// accepts only Raft messages that carry its directory id, so the leader's first message must
// include that id.
func TestFirstMessageToANewVoterNamesItsDirectory(t *testing.T) {
	e, err := OpenStepped(aloneOptions())
	kit.Must(t, err)
	leadAlone(t, e.Engine)
	if err := e.ChangeVoters(t.Context(), journal.VoterChange{Add: &addedVoter}); err != nil {
		t.Fatal(err)
	}
	e.Step()
	sent := e.Outgoing()
	if len(sent) == 0 || sent[0].ToDirectory != addedVoter.DirectoryID {
		t.Fatalf("the first of %d messages does not name the directory of the new voter", len(sent))
	}
}

// A voter restarts with a new disk and requests pre-votes. It then learns that it is only an
// observer. A delayed pre-vote response must not turn it back into a voter.
func TestOnlyARequestMakesAnObserverAVoter(t *testing.T) {
	m, err := OpenMember(ObserverOptions{
		Options: Options{
			FS: vfstest.NewMem(nil), Dir: "/data", NodeID: addedVoter.ID, DirectoryID: addedVoter.DirectoryID, Dial: reachNobody,
		},
		Bootstrap: []string{"c1:1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if err := m.Start(new(keeper)); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []pb.MessageType{pb.MsgPreVoteResp, pb.MsgHeartbeat} {
		data, err := proto.Marshal(&pb.Message{Type: &kind})
		if err != nil {
			t.Fatal(err)
		}
		m.Handle(&MessageRequest{
			From: 1, To: addedVoter.ID, ToDirectory: addedVoter.DirectoryID, Messages: [][]byte{data}, Offsets: make([]Offsets, 1),
		})
		_, observer := m.current()
		if got, want := observer != nil, kind == pb.MsgPreVoteResp; got != want {
			t.Fatalf("after %s the node is an observer: got %v, want %v", kind, got, want)
		}
	}
}

func TestFailedSyncBeforeAVoterChangeStopsTheEngine(t *testing.T) {
	var failure error
	o := aloneOptions()
	o.FS = &vfs.Fault{FS: o.FS, Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpSync {
			return failure
		}
		return nil
	}}
	e, err := OpenStepped(o)
	kit.Must(t, err)
	k := leadAlone(t, e.Engine)

	failure = errors.New("the disk has failed")
	// The event loop handles this append and the voter change in the same iteration.
	kit.Must(t, e.Append(k.epoch, k.next, 1, [][]byte{{1}}))
	if err := e.ChangeVoters(t.Context(), journal.VoterChange{Upgrade: true}); err == nil {
		t.Error("the change succeeds on a failed disk")
	}
	if !errors.Is(k.failed, failure) {
		t.Errorf("the handler got the failure %v, want %v", k.failed, failure)
	}
}

func TestSnapshotConfirmsAVoterChangeOnlyWithinItsEpoch(t *testing.T) {
	e, err := OpenStepped(aloneOptions())
	kit.Must(t, err)
	current := leadAlone(t, e.Engine).epoch
	kit.Must(t, e.do(t.Context(), func(loop *eventLoop) error {
		for epoch, want := range map[int32]bool{current: true, current - 1: false} {
			if done, lost := loop.outcome(loop.log.FirstIndex()-1, epoch); done != want || lost == want {
				t.Errorf("epoch %d of %d: got done=%v and lost=%v, want done=%v", epoch, current, done, lost, want)
			}
		}
		return nil
	}))
}
