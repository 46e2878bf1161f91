package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/health"
	"gregor/test/kit/problems"
)

func (w *world) reportProblems(report health.Report) {
	for _, p := range w.m.Problems() {
		report(p)
	}
}

func TestCutAssignmentIsAProblemUntilItFitsOrItsMemberIsGone(t *testing.T) {
	for _, raised := range []bool{false, true} {
		w := newTargetWorld(Consumer)
		w.config.OffsetsTopicMaxBatchSize = 2000
		w.resize(500, "t")
		members := []*targetMember{{id: "a", topics: []string{"t"}}}
		w.settle(members, 2)
		problems.Want(t, w.reportProblems, "group_blocked g: nobody reads some partitions")
		if raised {
			w.config.OffsetsTopicMaxBatchSize = 20_000
			w.settle(members, 2)
		} else {
			w.pass(120_000)
		}
		problems.Want(t, w.reportProblems)
	}
}

func TestTopicsOfAnExpressionAreAProblemUntilTheyFit(t *testing.T) {
	w := newWorld()
	w.config.OffsetsTopicMaxBatchSize = 4000
	c := &regexMember{w: w, group: "g", id: "a", regex: ".*"}
	c.beat()
	w.addSlowTopics(300)
	c.beat()
	problems.Want(t, w.reportProblems, "group_blocked g: regular expression")
	w.config.OffsetsTopicMaxBatchSize = 1 << 20
	w.addTopics("another")
	c.beat()
	problems.Want(t, w.reportProblems)
}

func TestClassicGroupThatDoesNotFitIsAProblemWhileItHasMembers(t *testing.T) {
	w := newWorld()
	w.config.OffsetsTopicMaxBatchSize = 2000
	join := benchJoin("")
	join.Group = "g"
	w.ask(Caller{ClientID: "c", Version: 3}, join)
	w.pass(6000)
	assignment := kmsg.SyncGroupRequestGroupAssignment{MemberID: "c-1", MemberAssignment: make([]byte, 3000)}
	w.tell(&kmsg.SyncGroupRequest{
		Group: "g", MemberID: "c-1", Generation: 1, GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{assignment},
	})
	problems.Want(t, w.reportProblems, "group_blocked g: without an assignment")
	w.pass(600_000)
	problems.Want(t, w.reportProblems)
}
