package raft

import (
	"testing"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

// appendRemoval appends a record to a stopped voter's log that removes this voter from the quorum.
// It mimics what an Apache Kafka leader would send.
func (p *voterProcess) appendRemoval(t *testing.T) {
	t.Helper()
	o := p.o
	o.setDefaults()
	l, err := openVoterLog(&o)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	rest := metalog.VoterSet{Version: 1, Voters: l.Voters().Others(o.NodeID)}
	if err := l.Append([]record.Batch{metalog.VotersBatch(l.EndOffset(), l.LastEpoch(), 1, rest, false)}); err != nil {
		t.Fatal(err)
	}
}

func (p *voterProcess) votes() bool {
	e, _ := p.e.(*Member).current()
	return e != nil
}

// A voter's log has an uncommitted record that removes it from the quorum. It must remain a voter,
// no matter how long the quorum has no leader.
func TestUncommittedRemovalDropsNoVoter(t *testing.T) {
	t.Parallel()
	nodes := knownByLog(t, 3, 3)
	for _, p := range nodes {
		p.startMember(t)
	}
	at, _ := write(t, nodes, "a")
	removed := nodes[2]
	removed.has(t, at)
	for _, p := range nodes {
		p.kill()
	}
	removed.appendRemoval(t)

	m, err := OpenMember(ObserverOptions{Options: removed.o})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if e, _ := m.current(); e == nil {
		t.Fatal("the voter starts as an observer")
	}
	kit.Must(t, m.Close())
	e, err := OpenStepped(removed.o)
	kit.Must(t, err)
	defer e.Close()
	if err := e.Start(new(keeper)); err != nil {
		t.Fatal(err)
	}
	// Voter 0 claims that this node was removed, based on the voter set at offset 0. That set is
	// outdated, so the claim must be ignored.
	e.reportRemoval(0, 0)
	for range 10 * electionTicks {
		e.Tick()
		e.Step()
	}
	if e.wasRemoved {
		t.Error("the voter counts itself as removed")
	}
}

// A voter's log contains the record that removes it from the quorum. When the other voters confirm
// that this record is committed, it becomes an observer.
func TestCommittedRemovalEndsTheVote(t *testing.T) {
	t.Parallel()
	nodes := knownByLog(t, 3, 3)
	for _, p := range nodes {
		p.startMember(t)
	}
	at, _ := write(t, nodes, "a")
	removed := nodes[2]
	removed.has(t, at)
	removed.kill()
	removed.appendRemoval(t)
	write(t, nodes[:2], "b") // ensures that the two remaining voters have a leader
	change(t, nodes[:2], journal.VoterChange{Remove: &journal.VoterKey{ID: 2, DirectoryID: removed.o.DirectoryID}})

	removed.s = listen(t, "127.0.0.1:0")
	removed.o.ElectionTimeout = 100 * time.Millisecond
	removed.startMember(t)
	kit.Until(t, "the removed voter is an observer", func() bool { return !removed.votes() })
}
