package cli_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func allCommands() []tool.Command { return append(cli.ServerCommands(nil), cli.Commands()...) }

// withoutAction returns a copy of c that does nothing but set *runsForReal, unless it is a dry run.
func withoutAction(c tool.Command, runsForReal *bool) tool.Command {
	if c.Build == nil {
		c.Run = func(context.Context, []string, tool.IO) int {
			*runsForReal = true
			return 0
		}
		return c
	}
	build := c.Build
	c.Build = func(f *tool.Flags) tool.Action {
		build(f)
		return func(_ context.Context, io tool.IO) error {
			*runsForReal = !io.DryRun
			return nil
		}
	}
	return c
}

// No command may run for real if --dry-run is on its command line: it must either do a dry run or
// fail. The test also tries misspellings, and puts --dry-run where another option expects its
// value.
func TestNoToolOverlooksDryRun(t *testing.T) {
	for _, c := range allCommands() {
		var required []string
		lines := [][]string{{"--", "--dry-run"}, {"word", "--dry-run"}}
		for _, spelling := range []string{"--dry-run", "-dry-run", "--dry-run=true", "--dry-run=false", "--dry", "--dryRun", "--dry_run"} {
			lines = append(lines, []string{spelling})
		}
		if flags := c.Flags(); flags != nil {
			for _, option := range flags.All() {
				if option.Arg != "" {
					lines = append(lines, []string{"--" + option.Name(), "--dry-run"})
				}
				if option.IsRequired() {
					required = append(required, "--"+option.Name()+"=1")
				}
			}
		}
		if c.Name == "consumer-groups" {
			lines = append(lines, []string{"--", "dry-run"})
		}
		for _, line := range lines {
			runsForReal := false
			tooltest.Run(t, withoutAction(c, &runsForReal), "", slices.Concat(required, line)...)
			if runsForReal {
				t.Errorf("%s %s runs for real", c.Name, strings.Join(line, " "))
			}
		}
	}
}

// dryRuns lists, for each tool that has --dry-run, the command lines that would change the cluster.
// Each line maps to a part of the output that is expected with --dry-run: a preview, or the reason
// why the tool rejects the option.
var dryRuns = map[string]map[string]string{
	"consumer-groups": {
		"--delete --group consumers":                                     "only --reset-offsets has a dry run",
		"--delete --all-groups":                                          "only --reset-offsets has a dry run",
		"--delete-offsets --group consumers --topic in":                  "only --reset-offsets has a dry run",
		"--reset-offsets --group consumers --topic in --to-latest":       "NEW-OFFSET",
		"--reset-offsets --group new --topic in --topic new --to-latest": "does not host this topic",
	},
	"share-groups": {
		"--delete --group sharers":                               "only --reset-offsets has a dry run",
		"--delete-offsets --group sharers --topic in":            "only --reset-offsets has a dry run",
		"--reset-offsets --group sharers --topic in --to-latest": "NEW-OFFSET",
	},
	"streams-groups": {
		"--delete --group app --delete-all-internal-topics":                                              "Only Option [reset-offsets]",
		"--delete-offsets --group app --input-topic in":                                                  "Only Option [reset-offsets]",
		"--reset-offsets --group app --input-topic in --to-latest --delete-internal-topic app-changelog": "NEW-OFFSET",
	},
	"streams-application-reset": {
		"--application-id app --input-topics in": "Deleting inferred internal topics [app-changelog]",
	},
	"features": {
		"upgrade --feature streams.version=1": "can be upgraded",
		"downgrade --feature share.version=1": "can be downgraded",
		"disable --feature streams.version":   "can be disabled",
	},
	"metadata-quorum": {
		"add-controller --command-config CONTROLLER":       "DRY RUN of adding",
		"remove-controller -i 1 -d uAMS2SRlQjCkWXKLpYgsXA": "DRY RUN of removing",
	},
}

// TestDryRunChangesNothing runs each command line in dryRuns with --dry-run, and checks that the
// cluster is unchanged. It repeats each line with every other boolean option of the tool.
func TestDryRunChangesNothing(t *testing.T) {
	t.Parallel()
	addr := startBrokerWithGroups(t)
	client := kit.Client(t, addr)
	before := clusterState(t, client)
	controller := writeControllerSettings(t)
	for _, c := range allCommands() {
		flags := c.Flags()
		hasOption := flags != nil && flags.Lookup("dry-run") != nil
		if hasOption != (dryRuns[c.Name] != nil) {
			t.Errorf("%s: it has --dry-run is %v, but dryRuns has %d lines for it", c.Name, hasOption, len(dryRuns[c.Name]))
		}
		for line, want := range dryRuns[c.Name] {
			run := func(more string) string {
				args := strings.Fields(line + " --dry-run --bootstrap-server " + addr + " " + more)
				if i := slices.Index(args, "CONTROLLER"); i >= 0 {
					args[i] = controller
				}
				_, out, errs := tooltest.Run(t, c, "", args...)
				if strings.Contains(out+errs, "would change the cluster") {
					t.Errorf("%s %s has tried to change something:\n%s%s", c.Name, args, out, errs)
				}
				return out + errs
			}
			if got := run(""); !strings.Contains(got, want) {
				t.Errorf("%s %s prints\n%s\nwant %q in it", c.Name, line, got, want)
			}
			for _, option := range flags.All() {
				if option.Arg == "" {
					run("--" + option.Name())
				}
			}
			if after := clusterState(t, client); after != before {
				t.Fatalf("%s %s has changed the cluster from\n%s\nto\n%s", c.Name, line, before, after)
			}
		}
	}
}

func writeControllerSettings(t *testing.T) (file string) {
	dir := tooltest.WriteFiles(t, map[string]string{
		"meta.properties": "version=1\nnode.id=4\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ\ndirectory.id=uAMS2SRlQjCkWXKLpYgsXA\n",
	})
	settings := "node.id=4\nprocess.roles=controller\ncontroller.listener.names=C\nlisteners=C://localhost:1\nlog.dirs=" +
		filepath.ToSlash(dir)
	return filepath.Join(tooltest.WriteFiles(t, map[string]string{"properties": settings}), "properties")
}

// startBrokerWithGroups starts a broker with the topic "in", and with a consumer group, a share
// group and a streams group. Each group has an offset in that topic and no members.
func startBrokerWithGroups(t *testing.T) (addr string) {
	b, err := gregor.Start(t.Context(), gregor.Config{Dir: t.TempDir(), Properties: map[string]string{
		"offsets.topic.num.partitions":                 "1",
		"share.coordinator.state.topic.num.partitions": "1",
		"auto.create.topics.enable":                    "true",
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	addr = b.Addr()
	kit.CreateTopic(t, addr, "in", 1)
	kit.CreateTopic(t, addr, "app-changelog", 1)
	client := kit.Client(t, addr)
	kit.Produce(t, client, &kgo.Record{Topic: "in"})

	heartbeat := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	heartbeat.Group = "app"
	heartbeat.MemberID = "m"
	leave := *heartbeat
	leave.MemberEpoch = -1
	heartbeat.RebalanceTimeoutMillis = 60_000
	heartbeat.ProcessID = new("p")
	heartbeat.ActiveTasks = []kmsg.TaskIDs{}
	heartbeat.StandbyTasks = []kmsg.TaskIDs{}
	heartbeat.WarmupTasks = []kmsg.TaskIDs{}
	heartbeat.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID: "0", SourceTopics: []string{"in"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "app-changelog"}},
	}}}
	for _, req := range []*kmsg.StreamsGroupHeartbeatRequest{heartbeat, &leave} {
		kit.Eventually(t, func() error {
			if err := kadm.NewClient(client).FindGroupCoordinators(t.Context(), "app").Error(); err != nil {
				return err
			}
			resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0]) // the client cannot route this request
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		})
	}
	for name, line := range map[string]string{
		"consumer-groups": "--group consumers --topic in",
		"share-groups":    "--group sharers --topic in",
		"streams-groups":  "--group app --input-topic in",
	} {
		c, _ := tool.Lookup(cli.Commands(), name)
		code, out, errs := tooltest.Run(t, c, "",
			strings.Fields(line+" --reset-offsets --to-earliest --execute --bootstrap-server "+addr)...)
		if code != 0 || !strings.Contains(out, "NEW-OFFSET") {
			t.Fatalf("%s %s: exit code %d\n%s%s", name, line, code, out, errs)
		}
	}
	return addr
}

// clusterState returns the finalized features and all end offsets as text. That also covers changes
// to groups, because they append to an internal topic.
func clusterState(t *testing.T, client *kgo.Client) string {
	t.Helper()
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopicsWithInternal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ends, err := admin.ListEndOffsets(t.Context(), topics.Names()...)
	if err != nil {
		t.Fatal(err)
	}
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(ends.Offsets().Sorted(), versions.FinalizedFeatures)
}
