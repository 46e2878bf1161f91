package plan

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// withShortRetention gives the first topic a shorter retention on the given brokers than on the
// others.
func (c *Cluster) withShortRetention(short ...int32) *Cluster {
	d := &Differences{Group: map[int32]int{}, Harms: [][]*Harm{{nil, {Has: "a short retention", Remedy: "Raise it."}}, {nil, nil}}}
	for _, b := range c.Brokers {
		if !b.Down {
			d.Group[b.ID] = int(oneIf(slices.Contains(short, b.ID)))
		}
	}
	c.Topics[0].Differences = d
	return c
}

func TestBrokerThatDiffersGetsOnlyTheTopicsThatItKeepsAlike(t *testing.T) {
	for _, n := range []int{2, 40} { // the planner searches 2 partitions exhaustively, but not 40
		c := withoutRacks(3).withTopic("inherits", mib, times(n, "1 2")...).withTopic("own", mib, times(n, "1 2")...).withShortRetention(3)
		for _, g := range []Goal{{Even: true}, {Fill: []int32{3}}} {
			p := mustMake(t, c, g)
			for _, m := range p.Moves {
				if m.Topic == "inherits" && len(newPlaces(m)) > 0 {
					t.Errorf("%+v goes to the broker with the short retention", m)
				}
			}
			if p.After[2].Replicas == 0 || !strings.Contains(p.Notes[0], "broker 3 has a short retention. Raise it.") ||
				(p.Withheld == "") != g.Even {
				t.Errorf("%+v: got %+v, %q and %q, want the other topic on broker 3, and the setting", g, p.After, p.Notes, p.Withheld)
			}
		}
	}
}

func TestOtherBrokersAreEvenedOutBesideOneThatDiffers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	c := withoutRacks(20).withPlacedTopic(random, 7000, 3, sizesBetween(random, mib, gib), nil).withBroker("").withBroker("").
		withShortRetention(22)
	p := mustMake(t, c, Goal{Even: true})
	counts := column(p.After, replicasIn)
	if spread(counts[:21]) > 1 || counts[21] != 0 || p.Copies > 1200 || strings.Contains(strings.Join(p.Notes, ""), "too large") {
		t.Errorf("got the replicas %v with %d copies and the notes %q, want 1000 on each broker but the last", counts, p.Copies, p.Notes)
	}
}

func TestDemandThatNeedsABrokerThatDiffersIsRefusedWithTheSetting(t *testing.T) {
	const cause = "broker 3 has a short retention. Raise it."
	c := withoutRacks(3).withTopic("t", mib, "1 2").withShortRetention(3)
	mustRefuse(t, c, Goal{Empty: []int32{2}}, "t-0", cause)
	mustRefuse(t, c, Goal{ReplicationFactor: 3}, cause)
	c = newCluster("a", "b", "b", "a").withTopic("t", mib, "1 2").withShortRetention(3)
	mustRefuse(t, c, Goal{Empty: []int32{2}}, cause)
	mustRefuse(t, c, Goal{Empty: []int32{2}, Successors: map[int32]int32{2: 3}, FewerRacks: true}, cause)
}

func TestPartialGoalReplacesWhatItCanOfADeadBroker(t *testing.T) {
	c := withoutRacks(3).withTopic("inherits", mib, "2? 1").withTopic("own", mib, "1 2?")
	c.Brokers[1].Down = true
	p := mustMake(t, c.withShortRetention(3), Goal{Empty: []int32{2}, Partial: true})
	if len(p.Moves) != 1 || p.Moves[0].Topic != "own" || !strings.Contains(p.Withheld, "inherits-0") {
		t.Errorf("got %+v and %q, want the move of own-0, and why inherits-0 stays", p.Moves, p.Withheld)
	}
}

func TestFollowerWithALongerRetentionDoesNotHoldUpARepair(t *testing.T) {
	c := withoutRacks(4).withTopic("t", mib, "1 3 4?")
	c.Brokers[3].Down = true
	if p := mustMake(t, c.withShortRetention(1, 2), Goal{Empty: []int32{4}}); p.After[1].Replicas != 1 || p.After[2].Replicas != 1 {
		t.Errorf("got %+v, want broker 2 beside broker 3", p.Moves)
	}
	mustRefuse(t, c, Goal{Empty: []int32{3}}, "a short retention")
}

func TestLowerFactorDropsTheReplicasThatAreKeptWorse(t *testing.T) {
	c := withoutRacks(2).withTopic("t", mib, times(4, "1 2", "2 1")...).withShortRetention(2)
	if p := mustMake(t, c, Goal{ReplicationFactor: 1}); p.After[1].Replicas > 0 {
		t.Errorf("%+v leaves the only copy on the broker with the short retention", p.Moves)
	}
}

func TestWorseReplicaDoesNotTakeOverForAPreferredLeaderThatIsOutOfSync(t *testing.T) {
	c := withoutRacks(4).withTopic("t", mib, "1? 2 3").withShortRetention(2)
	c.Topics[0].Partitions[0].Leader = 3
	if p := mustMake(t, c, Goal{Empty: []int32{3}}); p.Moves[0].To[0].Broker != 4 {
		t.Errorf("got %+v, want broker 4 first, because the controller would else elect broker 2", p.Moves)
	}
}

func TestNoPlanGivesRecordsToABrokerThatKeepsThemWorse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawTroubledCluster(t)
		if len(c.Topics) == 0 {
			return
		}
		d := c.withShortRetention(rapid.SliceOfN(rapid.Int32Range(1, 7), 1, 3).Draw(t, "short")...).Topics[0].Differences
		if rapid.Bool().Draw(t, "in both directions") {
			d.Harms[1][0] = d.Harms[0][1]
		}
		for i := range c.Topics {
			c.Topics[i].Differences = d
		}
		for _, p := range c.Topics[0].Partitions {
			slices.Reverse(p.Replicas) // so the leader is not the preferred one
		}
		g := drawGoal(t, c)
		g.Partial = len(g.Empty) > 0
		plan, err := Make(c, g)
		if err != nil {
			return
		}
		after := c.after(plan.Moves)
		if !reflect.DeepEqual(plan.After, Loads(after)) {
			t.Fatalf("the plan promises %+v, and its moves give %+v", plan.After, Loads(after))
		}
		for _, move := range plan.Moves {
			before := c.partition(move)
			checkMove(t, c, g, move, after.partition(move))
			standards := slices.Clone(move.From)
			// A destination broker's settings are compared with those of the brokers that have the
			// partition now. If a replica is out of sync, followers that keep their replicas are
			// left out of that comparison.
			if slices.ContainsFunc(before.Replicas, func(r Replica) bool { return !r.InSync }) {
				standards = slices.DeleteFunc(standards, func(from Place) bool {
					return from.Broker != before.Leader && indexOfBroker(after.partition(move).Replicas, from.Broker) >= 0
				})
			}
			for _, to := range move.To {
				isWorse := slices.ContainsFunc(standards, func(from Place) bool { return d.Between(from.Broker, to.Broker) != nil })
				if isWorse && indexOfBroker(before.Replicas, to.Broker) < 0 {
					t.Fatalf("%+v gives a replica to a worse broker: %v", move, d.Group)
				}
			}
			onlyDirs := slices.EqualFunc(move.From, move.To, func(a, b Place) bool { return a.Broker == b.Broker })
			if !onlyDirs && d.Between(before.Leader, after.partition(move).Leader) != nil {
				t.Fatalf("%+v of %+v lets a worse broker lead: %v", move, before, d.Group)
			}
		}
	})
}
