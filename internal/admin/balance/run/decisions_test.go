package run

import (
	"math"
	"slices"
	"strings"
	"testing"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

func TestMarkOfAMoveIsReadBackWhateverItsTopicIsCalled(t *testing.T) {
	for _, topic := range []string{"t", "a.b.c", "x.0.from-1.to-2", ".x..", "-1"} {
		m := &move{
			TopicPartition: ident.TopicPartition{Topic: topic, Partition: 7},
			from:           []int32{0, 2}, to: []int32{1000, 2}, followerEntries: []int32{1000},
		}
		got := parseMarks(settings{m.markName(): ""}).moves
		if len(got) != 1 || got[0].TopicPartition != m.TopicPartition ||
			!slices.Equal(got[0].to, m.to) || !slices.Equal(got[0].followerEntries, m.followerEntries) {
			t.Errorf("%s is read as %+v", m.markName(), got)
		}
	}
}

func FuzzMarkThatIsTakenCanBeRemoved(f *testing.F) {
	for _, seed := range []string{
		"", "run.1.ab.ordinary", "run.01.ab.x", "stamp.a.1", "rate.-1.send.-1.5", "rate.1.x.1.1", "move.t.0.from.to.dirs.leader.follower",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		name := markPrefix + rest
		found := parseMarks(settings{name: ""})
		var names []string
		for _, c := range found.claims {
			names = append(names, c.name())
		}
		for _, s := range found.stamps {
			names = append(names, s.name())
		}
		for _, r := range found.rates {
			names = append(names, r.name())
		}
		for _, m := range found.moves {
			names = append(names, m.markName())
			if len(m.to) == 0 {
				t.Errorf("%q is a move to nowhere", name)
			}
		}
		if len(names) > 0 && !slices.Equal(names, []string{name}) {
			t.Errorf("%q is read as %q", name, names)
		}
	})
}

func TestMoveBeginsOnlyIfItStillFitsAndCannotShrinkTheISR(t *testing.T) {
	name := ident.TopicPartition{Topic: "t", Partition: 0}
	for _, c := range []struct {
		to     []int32
		change func(*facts, *partitionState)
		want   string
	}{
		{[]int32{1, 2, 4}, func(*facts, *partitionState) {}, ""},
		{[]int32{1, 2, 4}, func(_ *facts, s *partitionState) { s.isr = []int32{1, 3} }, ""},
		{[]int32{1, 2}, func(_ *facts, s *partitionState) { s.isr = []int32{1, 3} }, "not in sync"},
		{[]int32{1, 2, 4}, func(_ *facts, s *partitionState) { s.topicID[0]++ }, "deleted"},
		{[]int32{1, 2, 4}, func(_ *facts, s *partitionState) { s.replicas = []int32{1, 2, 3, 5} }, "somebody else"},
		{[]int32{1, 2, 4}, func(f *facts, _ *partitionState) { f.reassignments[name] = reassignment{to: []int32{1, 2}} }, "somebody else"},
		{[]int32{1, 2, 4}, func(_ *facts, s *partitionState) { s.leader = -1 }, "no leader"},
		{[]int32{1, 2, 5}, func(*facts, *partitionState) {}, "broker 5 is down"},
		{[]int32{1, 2, 4}, func(f *facts, _ *partitionState) { f.disks[4].dirs[0].Cordoned = true }, "cordoned"},
		{[]int32{1, 2, 4}, func(f *facts, _ *partitionState) { f.disks[4].dirs[0].Free = 99 }, "full"},
	} {
		state := partitionState{topicID: [16]byte{1}, leader: 1, replicas: []int32{1, 2, 3}, isr: []int32{1, 2, 3}}
		m := &move{TopicPartition: name, topicID: state.topicID, from: state.replicas, to: c.to}
		f := &facts{
			reassignments: map[ident.TopicPartition]reassignment{},
			disks: map[int32]*disks{
				1: {logs: map[ident.TopicPartition]storedLog{name: {bytes: 100}}},
				4: {dirs: []plan.Dir{{Free: 100}}},
			},
		}
		c.change(f, &state)
		f.partitions = map[ident.TopicPartition]partitionState{name: state}
		got := m.objection(f)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("to %v with %+v: the objection is %q, want %q", c.to, state, got, c.want)
		}
	}
}

func TestThrottleListFitsIntoASettingWithAnyParallel(t *testing.T) {
	var queue []*move
	for i := range int32(5000) {
		m := &move{
			TopicPartition: ident.TopicPartition{Topic: "t", Partition: 10_000 + i},
			from:           []int32{1001, 1002, 1003}, to: []int32{1001, 1004 + i%2, 1006 + i%2},
		}
		m.chooseEntries(nil, nil)
		queue = append(queue, m)
	}
	up := map[int32]bool{1004: true, 1005: true, 1006: true, 1007: true}
	next, _ := pick(queue, nil, Options{Parallel: len(queue)}.withDefaults().Parallel, up)
	list := *addEntries(next, map[string]settings{"t": {}})["t"][0].Value
	if len(list) > math.MaxInt16 {
		t.Errorf("the list of %d moves has %d bytes", len(next), len(list))
	}
}

func TestOneBrokerDoesNotGetAllSlotsOfARun(t *testing.T) {
	var queue []*move
	for i := range int32(30) {
		queue = append(queue, &move{
			TopicPartition: ident.TopicPartition{Topic: "t", Partition: i}, from: []int32{1}, to: []int32{2 + i/10},
		})
	}
	next, rest := pick(queue, nil, 10, map[int32]bool{2: true, 4: true})
	var got []int32
	for _, m := range next {
		got = append(got, m.Partition)
	}
	if !slices.Equal(got, []int32{0, 1, 2, 3, 4, 20, 21, 22, 23, 24}) || len(rest) != 20 || rest[0].Partition != 5 {
		t.Errorf("got the partitions %v and %d more, want five for each of the two brokers that are up", got, len(rest))
	}
}
