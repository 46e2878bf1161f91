package doctor

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/health"
)

func TestImbalanceStalledMovesAndLeftoverThrottlesAreReported(t *testing.T) {
	var f *facts
	loads := func(has, share plan.Load) {
		f.balance.plan = &plan.Plan{Before: []plan.Load{has}, After: []plan.Load{share}}
	}
	moves := func(bytes, copied int64) {
		f.balance.running = [2][]run.Move{{{Topic: "t", Bytes: 100, Copied: 10}}, {{Topic: "t", Bytes: bytes, Copied: copied}}}
	}
	throttle := func(list string) { f.Topics[0].settings["leader.replication.throttled.replicas"] = list }
	for _, c := range []struct {
		name       string
		change     func()
		want, text string
	}{
		{"a broker without work", func() { loads(plan.Load{}, plan.Load{Replicas: 60}) }, "balance warning", "0 replicas instead of 60"},
		{"a tiny cluster", func() { loads(plan.Load{}, plan.Load{Replicas: 1}) }, "", ""},
		{"a little uneven", func() { loads(plan.Load{Replicas: 70}, plan.Load{Replicas: 60}) }, "", ""},
		{"bytes", func() { loads(plan.Load{Bytes: 9 << 30}, plan.Load{Bytes: 5 << 30}) }, "balance warning", "9.0 GiB instead of 5.0 GiB"},
		{"leaders", func() { loads(plan.Load{Leaders: 0}, plan.Load{Leaders: 20}) }, "balance warning", "leader of 0 partitions"},
		{"a move that gains", func() { moves(110, 50) }, "", ""},
		{"a move that producers outrun", func() { moves(200, 50) }, "balance warning", "t-0 (150 B left)"},
		{"too short a time", func() { moves(100, 10); f.interval = time.Millisecond }, "", ""},
		{"a throttle that was left", func() { throttle("0:1") }, "balance note", "--verify"},
		{"a throttle in use", func() { throttle("0:1"); moves(100, 50) }, "", ""},
		{"a throttle for all times", func() { throttle("*") }, "", ""},
		{"the planner knows better than a broker's count", func() {
			f.Brokers[0].Problems = []health.Tally{{Kind: health.Imbalance, Count: 1}}
		}, "", ""},
	} {
		f = healthy()
		f.balance = &balance{plan: &plan.Plan{}}
		c.change()
		if r := judge(f); notOK(r) != c.want || !strings.Contains(r.text(), c.text) {
			t.Errorf("%s: want %q with %q, got\n%s", c.name, c.want, c.text, r.text())
		}
	}
}
