package group

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAMirrorCommitsUntilAClientHas(t *testing.T) {
	w := newWorld()
	w.tell(unmanagedCommit("g", "t/0=9"))
	w.pass(1000)
	mirror := Caller{Version: 9, MirroredSinceMs: w.now}
	wantMirror := func(when string, want error) {
		t.Helper()
		resp := w.answered[w.ask(mirror, unmanagedCommit("g", "t/0=5"))].(*kmsg.OffsetCommitResponse)
		if got := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); got != want {
			t.Fatalf("%s the mirror gets %v, want %v", when, got, want)
		}
	}
	wantMirror("after a commit from before the topic followed", nil)
	wantMirror("after its own commit", nil)
	w.elect()
	wantMirror("after its own commit and a new coordinator", nil)

	w.tell(unmanagedCommit("g", "t/1=7"))
	wantMirror("after a client's commit for another partition", kerr.NonEmptyGroup)
	w.elect()
	wantMirror("after a client's commit and a new coordinator", kerr.NonEmptyGroup)
}

func TestAMemberOfTheSourceIsToldToJoinAgain(t *testing.T) {
	w := newWorld()
	w.ask(Caller{Version: 9, MirroredSinceMs: 1}, unmanagedCommit("mirrored", "t/0=5"))
	w.tell(unmanagedCommit("ordinary", "t/0=5"))
	for group, want := range map[string]*kerr.Error{"mirrored": kerr.UnknownMemberID, "ordinary": kerr.GroupIDNotFound} {
		beat := &kmsg.ConsumerGroupHeartbeatRequest{Group: group, MemberID: "m", MemberEpoch: 3, RebalanceTimeoutMillis: -1}
		if got := w.tell(beat); !strings.Contains(got, want.Message) {
			t.Errorf("a member of group %s gets %s, want %s", group, got, want.Message)
		}
	}
}
