package raft

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"gregor/internal/controller/journal"
	"gregor/test/kit"
)

// startMember starts a node that follows the log until it is made a voter.
func (p *voterProcess) startMember(t *testing.T, bootstrap ...string) {
	t.Helper()
	p.startWithoutCampaign(t, bootstrap...)
	p.e.Campaign()
}

// startWithoutCampaign starts a member that begins no election before its election timeout.
func (p *voterProcess) startWithoutCampaign(t *testing.T, bootstrap ...string) {
	t.Helper()
	m, err := OpenMember(ObserverOptions{Options: p.o, Bootstrap: bootstrap, FetchWait: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	p.e, p.keeper = m, new(keeper)
	p.s.mu.Lock()
	p.s.e = m
	p.s.mu.Unlock()
	if err := m.Start(p.keeper); err != nil {
		t.Fatal(err)
	}
}

func (p *voterProcess) voter() journal.Voter {
	a := p.s.l.Addr().(*net.TCPAddr)
	return journal.Voter{
		ID: p.o.NodeID, DirectoryID: p.o.DirectoryID, Endpoints: []journal.Endpoint{
			{Name: "CONTROLLER", Host: a.IP.String(), Port: uint16(a.Port)},
		},
	}
}

// change asks the current leader to change the voters. It retries if the leader changes, or if
// another change is pending.
func change(t *testing.T, nodes []*voterProcess, c journal.VoterChange) {
	t.Helper()
	ctx := kit.Context(t)
	for {
		p := leaderOf(t, nodes)
		err := p.e.ChangeVoters(ctx, c)
		if err == nil {
			return
		}
		if !errors.Is(err, journal.ErrNotLeader) && !errors.Is(err, journal.ErrChangePending) {
			t.Fatal(err)
		}
		until(t, "news", nodes, func(o *voterProcess) bool { return o.epoch > 0 && o != p || p.epoch == 0 })
	}
}

func (p *voterProcess) has(t *testing.T, at int64) {
	t.Helper()
	until(t, fmt.Sprintf("offset %d at node %d", at, p.o.NodeID), []*voterProcess{p}, func(p *voterProcess) bool { return p.end > at })
}

// A running quorum grows from one voter to three. The first voter is then removed, continues as an
// observer, and is added back.
func TestQuorumGrowsAndShrinks(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	for _, p := range nodes {
		p.o.Voters = nil
	}
	first := nodes[0]
	first.o.Voters = []journal.Voter{first.voter()}
	addr := first.s.l.Addr().String()
	first.startMember(t)
	write(t, nodes[:1], "a")
	first.save(t)
	write(t, nodes[:1], "b")
	for _, p := range nodes[1:] {
		p.startMember(t, addr)
	}
	at, _ := write(t, nodes[:1], "c")
	nodes[1].has(t, at)

	v := nodes[1].voter()
	change(t, nodes[:1], journal.VoterChange{Add: &v})
	if err := first.e.ChangeVoters(t.Context(), journal.VoterChange{Add: &v}); !errors.Is(err, journal.ErrDuplicateVoter) {
		t.Fatalf("added twice: %v", err)
	}
	w := nodes[2].voter()
	change(t, nodes, journal.VoterChange{Add: &w})
	at, _ = write(t, nodes, "three voters")
	for _, p := range nodes {
		p.has(t, at)
		kit.Eventually(t, func() error {
			if ids := p.e.Status().Voters; !slices.Equal(ids, []int32{0, 1, 2}) {
				return fmt.Errorf("node %d knows voters %v", p.o.NodeID, ids)
			}
			return nil
		})
	}

	change(t, nodes, journal.VoterChange{Remove: &journal.VoterKey{ID: 0, DirectoryID: first.o.DirectoryID}})
	at, leader := write(t, nodes, "two voters")
	if leader == first {
		t.Fatal("who was removed leads")
	}
	first.has(t, at) // the removed voter still replicates, as an observer
	kit.Eventually(t, func() error {
		if e, o := first.e.(*Member).current(); e != nil || o == nil {
			return errors.New("who was removed is not an observer")
		}
		return nil
	})

	back := first.voter()
	change(t, nodes, journal.VoterChange{Add: &back})
	at, _ = write(t, nodes, "three again")
	for _, p := range nodes {
		p.has(t, at)
	}
	for _, p := range nodes[1:] {
		if !slices.Equal(p.state, first.state) {
			t.Errorf("node %d has %v, node 0 %v", p.o.NodeID, p.state, first.state)
		}
	}

	// Restart all nodes. They must read the voter set from their logs.
	for _, p := range nodes {
		addr := p.s.l.Addr().String()
		p.kill()
		p.s = listen(t, addr)
	}
	for _, p := range nodes {
		p.startMember(t, addr)
	}
	at, _ = write(t, nodes, "again")
	for _, p := range nodes {
		p.has(t, at)
		kit.Eventually(t, func() error {
			if q := p.e.Describe(); len(q.Voters) != 3 || q.KRaftVersion != 1 {
				return fmt.Errorf("%+v", q)
			}
			return nil
		})
	}
}
