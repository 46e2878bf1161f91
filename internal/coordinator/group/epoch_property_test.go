package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
)

// follower is a simulated group member that obeys the protocol. It may be slow to release revoked
// partitions or tasks.
type follower struct {
	id         string
	topics     []string
	epoch      int32
	has, given assign.Tasks
}

func (f *follower) beat(t *rapid.T, w *world, kind Kind, lost bool) {
	a := answerOf(w.answered[w.ask(Caller{Version: 1}, heartbeatOf(kind, "g", f.id, f.epoch, slices.Clone(f.topics), f.has))])
	switch {
	case lost:
	case a.code == kerr.FencedMemberEpoch.Code, a.code == kerr.UnknownMemberID.Code, a.code == kerr.GroupIDNotFound.Code:
		f.epoch, f.has, f.given = 0, nil, nil
	case a.code != 0:
		t.Fatalf("%s: %+v", f.id, a)
	default:
		f.epoch, f.given = a.epoch, a.tasks
		if a.tasks == nil {
			f.given = f.has
		}
		_, revoking := f.has.Split(f.given.HasInAnyRole)
		f.has = slices.Concat(revoking, f.given).Sorted()
	}
}

// compacted returns the last record of each key, without tombstones.
func compacted(all []coordinator.Record) (kept []coordinator.Record) {
	seen := map[string]bool{}
	for _, r := range slices.Backward(all) {
		if !seen[string(r.Key)] && r.Value != nil {
			kept = append(kept, r)
		}
		seen[string(r.Key)] = true
	}
	slices.Reverse(kept)
	return kept
}

// The test applies random events to a consumer, share or streams group, and checks that:
//   - No partition or task has two owners, except in a share group.
//   - Replaying the log reproduces the group's state.
//   - The group eventually becomes stable.
func TestEpochGroupsSettleWithOneOwnerForEachTask(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, kind := newWorld(), Kind(rapid.IntRange(0, 2).Draw(t, "kind"))
		w.config.Cluster.Topics, w.config.Cluster.Defaults.Standbys = topicSizes{"t": 5, "log": 5}, 1
		all := convert([]string{"a1", "a2", "b1", "c1"}, func(id string) *follower { return &follower{id: id, topics: []string{"t"}} })
		one := func(t *rapid.T) *follower { return all[rapid.IntRange(0, 3).Draw(t, "member")] }
		finish := func(*rapid.T) { w.token++; w.decide(Event{Finished: &w.work}) }
		w.holdJobs = rapid.Bool().Draw(t, "jobs are late")
		w.config.Cluster.OffloadAll = rapid.Bool().Draw(t, "all assignments are jobs")
		t.Repeat(map[string]func(*rapid.T){
			"beat":     func(t *rapid.T) { one(t).beat(t, w, kind, false) },
			"two beat": func(t *rapid.T) { one(t).beat(t, w, kind, false); one(t).beat(t, w, kind, false) },
			"lose":     func(t *rapid.T) { one(t).beat(t, w, kind, true) },
			"revoke":   func(t *rapid.T) { f := one(t); f.has = f.given },
			"more": func(t *rapid.T) {
				one(t).topics = []string{"t", "u"}
				w.setTopic("u", rapid.IntRange(0, 4).Draw(t, "partitions"))
			},
			"pass":     func(t *rapid.T) { w.pass(15_000) },
			"failover": func(*rapid.T) { w.elect() },
			"job": func(t *rapid.T) {
				if len(w.jobs) > 0 {
					w.runJob(rapid.IntRange(0, len(w.jobs)-1).Draw(t, "job"))
				}
			},
			"finish": finish,
			"":       func(t *rapid.T) { checkEpochGroup(t, w, all) },
		})
		w.releaseJobs()
		for range 60 {
			for _, f := range all {
				f.beat(t, w, kind, false)
				f.has = f.given
			}
			finish(t)
			w.pass(5000)
		}
		var active assign.Tasks
		for _, f := range all {
			own, _ := f.has.Split(func(t assign.Task) bool { return t.Role == assign.Active })
			active = append(active, own...)
			if own == nil {
				t.Fatalf("%s has nothing: %s", f.id, w.summary(w.m.epochGroups["g"]))
			}
		}
		ofT, _ := active.Sorted().Split(func(t assign.Task) bool { return t.Set == "t" })
		if g := w.m.epochGroups["g"]; len(ofT) != 5 || w.m.state(g) != "Stable" {
			t.Fatalf("not settled: %s", w.summary(g))
		}
	})
}

func checkEpochGroup(t *rapid.T, w *world, all []*follower) {
	if got, want := hardState(replayed(w.m.config, compacted(w.log), nil)), hardState(w.m); got != want {
		t.Fatalf("the compacted log gives\n%q\nwant\n%q", got, want)
	}
	g, owners := w.m.epochGroups["g"], map[string]string{}
	for _, f := range all {
		if g == nil || g.kind == Share || g.members[f.id] == nil {
			// A removed member may still use its partitions. That is harmless, because its offset
			// commits are fenced.
			continue
		}
		for _, task := range f.has {
			claims := []string{fmt.Sprint(task.As(assign.Active), " in process ", f.id[:1]), fmt.Sprint(task)}
			if task.Role != assign.Active {
				claims = claims[:1]
			}
			for _, claim := range claims {
				if owners[claim] != "" {
					t.Fatalf("%s and %s both have %s\n%s", owners[claim], f.id, claim, w.take())
				}
				owners[claim] = f.id
			}
		}
	}
}
