package health

import (
	"strings"
	"testing"
)

func TestNodesAreCutToTheirLimit(t *testing.T) {
	many := Tally{Kind: "k", Count: 5000}
	for range MaxExamples {
		many.Examples = append(many.Examples, Example{Detail: strings.Repeat("x", maxDetailBytes)})
	}
	nodes := []Node{{ID: 1, Role: Broker, Problems: []Tally{many}}, {ID: 2, Role: Broker, Problems: []Tally{many}}}
	for _, c := range []struct{ limit, nodes, examples int }{{100_000, 2, MaxExamples}, {5000, 2, 2}, {500, 2, 0}, {150, 1, 0}} {
		text := EncodeNodes(nodes, c.limit)
		got, err := DecodeNodes(text)
		if err != nil || len(text) > c.limit || len(got) != c.nodes {
			t.Fatalf("within %d bytes: got %d bytes with %d nodes (%v), want %d nodes", c.limit, len(text), len(got), err, c.nodes)
		}
		if first := got[0].Problems[0]; first.Count != many.Count || len(first.Examples) != c.examples {
			t.Errorf("within %d bytes: got the count %d and %d examples, want %d and %d",
				c.limit, first.Count, len(first.Examples), many.Count, c.examples)
		}
	}
}

func TestListsThatWouldGrowAreRefused(t *testing.T) {
	empty := strings.Repeat("{},", 1000) + "{}"
	for _, text := range []string{
		`[` + empty + `]`,
		`[{"role":"broker","problems":[` + empty + `]}]`,
		`[{"role":"broker","problems":[{"kind":"k","count":1,"examples":[` + empty + `]}]}]`,
	} {
		if _, err := DecodeNodes([]byte(text)); err == nil {
			t.Errorf("%.70s… is accepted", text)
		}
	}
}
