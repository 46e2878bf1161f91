package topology

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"gregor/internal/coordinator/records"
)

func TestResolveSizesTopicsOrReportsTheProblem(t *testing.T) {
	type sub = records.Subtopology
	existing := map[string]int32{"two": 2, "four": 4}
	writer := sub{ID: "w", Sources: []string{"four"}, RepartitionSinks: []string{"r"}}
	r := func(partitions int32) []records.InternalTopic {
		return []records.InternalTopic{{Name: "r", Partitions: partitions}}
	}
	joined := []records.Copartition{{Sources: []int16{0}, RepartitionSources: []int16{0}}}
	for want, subs := range map[string][]sub{
		"map[a:4 w:4]":          {{ID: "a", RepartitionSources: r(0)}, writer},
		"map[a:7 w:4]":          {{ID: "a", RepartitionSources: r(7)}, writer},
		"map[a:2 w:4]":          {{ID: "a", Sources: []string{"two"}, RepartitionSources: r(0), Copartitions: joined}, writer},
		"doesn't match":         {{ID: "a", Sources: []string{"two"}, RepartitionSources: r(7), Copartitions: joined}, writer},
		"index without a topic": {{ID: "a", Copartitions: joined}},
		"loops":                 {{ID: "a", RepartitionSources: r(0), RepartitionSinks: []string{"r"}}},
		"more than 100000":      {{ID: "a", RepartitionSources: r(math.MaxInt32)}, writer},
		"w twice":               {writer, writer},
		"No source topics":      {{ID: "a"}},
	} {
		p, err := Resolve(subs, func(name string) int32 { return existing[name] })
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Tasks, p.Problem)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
