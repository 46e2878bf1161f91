package cli_test

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/groups"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Streams application whose group still has members can be reset only with --force. The members
// in this test send no heartbeats, as if the application had been killed.
func TestApplicationWithMembersIsResetOnlyByForce(t *testing.T) {
	t.Parallel()
	addr := startBrokerWithGroups(t)
	client := kit.Client(t, addr)
	for id, join := range map[string]func(*testing.T, *kgo.Broker, string){"classic": joinClassicGroup, "streams": joinStreamsGroup} {
		changelog := id + "-totals-changelog"
		kit.CreateTopic(t, addr, changelog, 1)
		join(t, client.SeedBrokers()[0], id)
		for _, step := range []struct {
			options string
			code    int
			prints  string
		}{
			{"", 1, "is still active"},
			{"--force --dry-run", 0, "[" + changelog + "]"},
			{"--force --internal-topics in", 1, "nothing was changed"},
			{"--dry-run", 1, "is still active"},
			{"--force --input-topics in", 0, "[" + changelog + "]"},
			{"", 0, "internal topics []"},
		} {
			args := slices.Concat([]string{"--bootstrap-server", addr, "--application-id", id}, strings.Fields(step.options))
			code, out, errs := tooltest.Run(t, groups.ApplicationResetCommand(), "", args...)
			if code != step.code || !strings.Contains(out+errs, step.prints) {
				t.Fatalf("%v: got exit code %d and\n%s%s\nwant %d and %q", args, code, out, errs, step.code, step.prints)
			}
		}
	}
}

func joinClassicGroup(t *testing.T, broker *kgo.Broker, group string) {
	req := &kmsg.JoinGroupRequest{
		Group: group, InstanceID: new("instance"), SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "stream"}},
	}
	resp, err := req.RequestWith(t.Context(), broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func joinStreamsGroup(t *testing.T, broker *kgo.Broker, group string) {
	none := []kmsg.TaskIDs{}
	subtopologies := []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"in"}}}
	req := &kmsg.StreamsGroupHeartbeatRequest{
		Group: group, MemberID: "m", InstanceID: new("instance"), RebalanceTimeoutMillis: 600_000, ProcessID: new("p"),
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: subtopologies},
	}
	resp, err := req.RequestWith(t.Context(), broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
}
