package leave

import (
	"fmt"
	"strings"
	"testing"
)

// quorumOf builds a quorum with one voter for each letter of states. The ids start at 1, and voter
// 1 is the leader. The letters mean:
//   - d: down
//   - f: fenced as a broker
//   - n: has never fetched
//   - any other letter: running
func quorumOf(states string) *members {
	m := &members{nodes: map[int32]member{}, leader: 1, nowMs: 1_000_000}
	for i, state := range states {
		n := member{votes: true, directory: [16]byte{1}, lastFetchMs: m.nowMs - 500}
		switch state {
		case 'd':
			n.lastFetchMs = m.nowMs - 60_000
		case 'f':
			n.registered = true
		case 'n':
			n = member{votes: true, lastFetchMs: -1}
		}
		m.nodes[int32(i+1)] = n
	}
	return m
}

func TestQuorumKeepsARunningMajority(t *testing.T) {
	for _, c := range []struct {
		states string
		nodes  []int32
		want   string // the ids in the order of removal, or part of the expected error
	}{
		{"rrr", []int32{4}, "[]"},
		{"rrr", []int32{1}, "[1]"},
		{"rrd", []int32{3}, "[3]"},
		{"rrn", []int32{3}, "[3]"},
		{"rrrrd", []int32{1, 2, 5}, "[5 2 1]"},
		{"rrrrd", []int32{2}, "[2]"},
		{"r", []int32{1}, "no controller"},
		{"rrr", []int32{1, 2, 3}, "no controller"},
		{"rrd", []int32{2}, "no majority: of the 2 voters that would stay, it lacks node 3"},
		{"rrf", []int32{2}, "no majority"},
		{"rrrdd", []int32{2}, "it lacks nodes 4, 5"},
		{"rrrrn", []int32{2}, "has not heard from voter 5"},
	} {
		m := quorumOf(c.states)
		leaving, _ := m.splitVoters(c.nodes)
		got := fmt.Sprint(leaving)
		if err := m.checkQuorum(c.nodes); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%v of the voters %s: %s, want %s", c.nodes, c.states, got, c.want)
		}
	}
}

func TestStaticQuorumOfApacheKafkaIsRefused(t *testing.T) {
	m := quorumOf("rrr")
	for id, n := range m.nodes {
		n.directory = [16]byte{}
		m.nodes[id] = n
	}
	if err := m.checkQuorum([]int32{3}); !isRefused(err) || !strings.Contains(err.Error(), "kraft.version=1") {
		t.Errorf("a voter: %v, want a refusal with the way to a dynamic quorum", err)
	}
	if err := m.checkQuorum([]int32{4}); err != nil {
		t.Errorf("a broker that does not vote: %v, want no error", err)
	}
}
