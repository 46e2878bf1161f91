package raft

import "testing"

// witnessedScene returns three stopped voters, a, b and c. Only a and b have the committed record
// "second". The witnesses list has one broker that reports having seen this record. The restore
// function resets b to a backup without the record.
func witnessedScene(t *testing.T) (s *scene, restore func(), witnesses *[]Witness) {
	s, a, b, c := newScene(t)
	s.start(a, b, c)
	s.write("first")
	s.stop(a, b, c)
	restore = s.backup(b)
	s.start(a, b)
	s.write("second")
	s.stop(a, b)
	witnesses = &[]Witness{{NodeID: 9, Seen: a.o.Seen}}
	for _, v := range s.voters {
		v.o.Self.Witnesses = func() []Witness { return *witnesses }
	}
	return s, restore, witnesses
}

// One voter was restored from a backup, a second one lags, and the third is down. A broker reports
// that it has seen committed metadata which the first two lack. They must wait for the third voter
// instead of electing a leader, even if the report arrives three seconds after they start, as
// that of a distant broker does.
func TestRestoredVoterHeedsAWitness(t *testing.T) {
	s, restore, witnesses := witnessedScene(t)
	restore()
	broker := *witnesses
	*witnesses = nil
	s.start(s.voters[1:]...)
	s.run(3 * electionTicks)
	*witnesses = broker
	s.run(4 * deferTicks)
	if l := s.leader(); l != nil {
		t.Fatalf("node %d leads with %v", l.o.NodeID, l.state)
	}
	s.voters[1].expectSaid("has seen committed metadata that this voter lacks", "node=9", "gregor recover")
	s.start(s.voters[0])
	for _, v := range s.voters {
		s.awaitState(v, "first", "second")
	}
}

func TestWitnessDoesNotStopAMajorityThatHasForgottenNothing(t *testing.T) {
	s, _, _ := witnessedScene(t)
	s.start(s.voters[1:]...)
	s.awaitState(s.voters[2], "first", "second")
}

func TestWrongWitnessDoesNotStopAllVoters(t *testing.T) {
	s, _, witnesses := witnessedScene(t)
	(*witnesses)[0].Seen.Offset += 1000
	s.start(s.voters...)
	s.awaitState(s.voters[2], "first", "second")
}

func TestLeaderMayLackRecordsUntilAllVotersFollow(t *testing.T) {
	s, a, b, c := newScene(t)
	expect := func(want bool) {
		t.Helper()
		if got := (&Member{engine: s.propose("value").e.Engine}).MayLackRecords(); got != want {
			t.Fatalf("MayLackRecords is %v, want %v", got, want)
		}
	}
	s.start(a, b)
	expect(true)
	s.start(c)
	s.awaitState(c, "value")
	expect(false)
	s.stop(s.leader())
	expect(true)
}

func TestWitnessOfAnEarlierClusterDoesNotStopAMajority(t *testing.T) {
	s, _, witnesses := witnessedScene(t)
	(*witnesses)[0].Seen.Offset += 1000
	(*witnesses)[0].Seen.TimestampMs -= 3_600_000
	s.start(s.voters[1:]...)
	s.awaitState(s.voters[2], "first", "second")
}

func TestEmptyVoterDoesNotProveThatTheLeaderHasAll(t *testing.T) {
	s, restore, witnesses := witnessedScene(t)
	restore()
	*witnesses = nil
	s.format(s.voters[0])
	s.start(s.voters...)
	s.awaitState(s.voters[0], "first")
	if !(&Member{engine: s.propose("value").e.Engine}).MayLackRecords() {
		t.Error("the leader is sure of its log, although it lacks the second value")
	}
}
