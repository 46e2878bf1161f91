package raft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"
)

// knownByLog creates the controllers of a dynamic quorum, whose voter set is stored in the metadata
// log. The all argument is the number of controllers, and the voters argument is how many of them
// are initial voters. Each voter's first endpoint is a decoy: it belongs to another listener, and
// its port is closed.
func knownByLog(t *testing.T, all, voters int) []*voterProcess {
	t.Helper()
	nodes := cluster(t, all)
	unused := journal.Endpoint{Name: "OTHER", Host: "127.0.0.1", Port: uint16(kit.FreePort(t))}
	var first []journal.Voter
	for _, p := range nodes {
		who := peer.Identity{ClusterID: "c", NodeID: p.o.NodeID, DirectoryID: p.o.DirectoryID, Process: ident.NewUUID(), Controller: true}
		p.o.Voters, p.o.Listener, p.o.Self = nil, "CONTROLLER", Self{Identity: func() peer.Identity { return who }}
		v := p.voter()
		v.Endpoints = slices.Insert(v.Endpoints, 0, unused)
		first = append(first, v)
	}
	for _, p := range nodes[:voters] {
		if err := metalog.Format(vfs.OS{}, p.o.Dir, first[:voters], nil, 1); err != nil {
			t.Fatal(err)
		}
	}
	return nodes
}

func (p *voterProcess) awaitVoters(t *testing.T, want ...int32) {
	t.Helper()
	kit.Eventually(t, func() error {
		if s := p.e.Status(); !slices.Equal(s.Voters, want) || s.KRaftVersion != 1 {
			return fmt.Errorf("node %d has the voters %v with kraft.version %d, want %v with 1", p.o.NodeID, s.Voters, s.KRaftVersion, want)
		}
		return nil
	})
}

// The initial voters are stored only in the bootstrap snapshot. They must connect to each other
// through the controller listener, and an observer must learn the voter set from the log.
func TestVotersOfTheFirstSnapshotGetIntoTheLog(t *testing.T) {
	t.Parallel()
	nodes := knownByLog(t, 3, 2)
	for _, p := range nodes {
		p.startMember(t, nodes[0].s.l.Addr().String(), nodes[1].s.l.Addr().String())
	}
	at, _ := write(t, nodes[:2], "a")
	nodes[2].has(t, at)
	nodes[2].awaitVoters(t, 0, 1)
}

// The leader refuses to change a running voter's endpoints in two cases: a clone of that voter
// answers at the new address, or a different controller does.
func TestUpdateOfARunningVoterIsRefused(t *testing.T) {
	t.Parallel()
	nodes := knownByLog(t, 3, 2)
	for _, p := range nodes[:2] {
		p.startMember(t)
	}
	_, leader := write(t, nodes[:2], "a")
	follower, clone := without(nodes[:2], leader)[0], nodes[2]
	who := follower.o.Self.Identity()
	who.Process = ident.NewUUID()
	clone.o.NodeID, clone.o.DirectoryID = who.NodeID, who.DirectoryID
	clone.o.Self.Identity = func() peer.Identity { return who }
	clone.startMember(t, leader.s.l.Addr().String())

	for want, at := range map[string]*voterProcess{"has a copy of its directory": clone, "is not controller": leader} {
		moved := follower.voter()
		moved.Endpoints = at.voter().Endpoints
		kit.Eventually(t, func() error {
			err := leader.e.ChangeVoters(t.Context(), journal.VoterChange{Update: &moved})
			if err == nil {
				t.Fatalf("the voter was moved to %v", moved.Endpoints)
			}
			if !errors.Is(err, journal.ErrInvalidVoter) || !strings.Contains(err.Error(), want) {
				return fmt.Errorf("got %w, want %q", err, want)
			}
			return nil
		})
	}
}

// gregor recover has reduced the quorum to one voter. The former voters are added back when they
// start. A voter that the operator removes afterwards is not added again.
func TestFormerVotersAreTakenBack(t *testing.T) {
	t.Parallel()
	nodes := knownByLog(t, 3, 1)
	recovered := nodes[0]
	logDir := filepath.Join(recovered.o.Dir, metalog.TopicDir)
	if err := metalog.WriteFormerVoters(vfs.OS{}, logDir, []journal.Voter{nodes[1].voter(), nodes[2].voter()}); err != nil {
		t.Fatal(err)
	}
	awaitListed := func(want int) {
		t.Helper()
		kit.Eventually(t, func() error {
			if left, err := metalog.ReadFormerVoters(vfs.OS{}, logDir); err != nil || len(left) != want {
				return fmt.Errorf("the list has %v (%v), want %d voters", left, err, want)
			}
			return nil
		})
	}
	addr := recovered.s.l.Addr().String()
	recovered.startMember(t)
	nodes[1].startMember(t, addr)
	recovered.awaitVoters(t, 0, 1)
	awaitListed(1)

	change(t, nodes[:2], journal.VoterChange{Remove: &journal.VoterKey{ID: 1, DirectoryID: nodes[1].o.DirectoryID}})
	nodes[2].startMember(t, addr)
	awaitListed(0)
	recovered.awaitVoters(t, 0, 2)
}

// A controller is added as a voter with a wrong address, so the leader cannot reach it. It must
// learn from the fetched log that it is a voter. Otherwise it would never report its correct
// address.
func TestObserverLearnsFromTheLogThatItVotes(t *testing.T) {
	t.Parallel()
	nodes := knownByLog(t, 3, 2)
	for _, p := range nodes {
		p.o.Self = Self{} // disables the leader's check that a new voter is reachable
	}
	for _, p := range nodes[:2] {
		p.startMember(t)
	}
	added := nodes[2]
	added.startMember(t, nodes[0].s.l.Addr().String(), nodes[1].s.l.Addr().String())
	elsewhere := added.voter()
	elsewhere.Endpoints[0].Port = uint16(kit.FreePort(t))
	change(t, nodes[:2], journal.VoterChange{Add: &elsewhere})
	kit.Until(t, "the added controller votes", added.votes)
}

// In Kubernetes, a pod's DNS name resolves only some time after the pod starts. Meanwhile the voter
// must keep that name as its endpoint, and must not replace it with an address derived from the
// listeners setting.
func TestStoredAddressThatAnswersLateIsKept(t *testing.T) {
	t.Parallel()
	t.Run("as the leader", func(t *testing.T) { checkLateAddressIsKept(t, 0) })
	t.Run("as a follower", func(t *testing.T) { checkLateAddressIsKept(t, 1) })
}

// checkLateAddressIsKept makes the first DNS lookups of voter 0's registered address fail, and
// checks that the voter keeps that address. The leader argument selects which of the two voters
// wins the election.
func checkLateAddressIsKept(t *testing.T, leader int) {
	nodes := knownByLog(t, 2, 2)
	nodes[1-leader].o.ElectionTimeout = time.Hour
	late := nodes[0]
	stored := late.voter().Endpoints[0]
	second := journal.Endpoint{Name: "SECOND", Host: "127.0.0.1", Port: uint16(kit.FreePort(t))}
	late.o.Self.Endpoints = []journal.Endpoint{{Name: stored.Name, Host: "127.0.0.1", Port: uint16(kit.FreePort(t))}, second}
	var lookups atomic.Int32
	late.o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr == stored.Addr() && lookups.Add(1) <= 2 {
			return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	late.startWithoutCampaign(t)
	kit.Until(t, "the voter looks for its stored address again", func() bool { return lookups.Load() > 2 })
	nodes[1].startWithoutCampaign(t)
	nodes[leader].e.Campaign()
	leaderOf(t, nodes[leader:leader+1])
	kit.Eventually(t, func() error {
		got := nodes[1].e.(*Member).Voters()[0].Endpoints
		if want := []journal.Endpoint{stored, second}; !sameEndpoints(got, want) {
			return fmt.Errorf("the log has %v, want %v", got, want)
		}
		return nil
	})
}
