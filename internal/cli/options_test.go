package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"gregor/internal/cli/cluster"
	"gregor/internal/cli/configs"
	"gregor/internal/cli/console"
	"gregor/internal/cli/groups"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/internal/cli/topics"
)

func TestEveryCommandHelps(t *testing.T) {
	for _, c := range Commands() {
		if c.Build == nil {
			continue
		}
		code, stdout, stderr := tooltest.Run(t, c, "", "--help")
		if code != 0 || stderr != "" || !strings.Contains(stdout, "Usage: ") || !strings.Contains(stdout, "--help") {
			t.Errorf("%s --help: %d\n%s\n%s", c.Name, code, stdout, stderr)
		}
		if !strings.Contains(stdout, "\nExamples\n") {
			t.Errorf("%s --help has no examples", c.Name)
		}
		if !c.NoArgs {
			code, stdout, stderr = tooltest.Run(t, c, "")
			if code != 1 || stdout != "" || !strings.Contains(stderr, "Usage: ") {
				t.Errorf("%s without arguments: %d\n%s\n%s", c.Name, code, stdout, stderr)
			}
		}
		code, stdout, stderr = tooltest.Run(t, c, "", "--no-such-option")
		if code != 1 || stdout != "" || !strings.HasPrefix(stderr, "no-such-option is not a recognized option\n") {
			t.Errorf("%s with an unknown option: %d\n%s\n%s", c.Name, code, stdout, stderr)
		}
	}
}

// Tutorials from before Kafka 3.0 pass --zookeeper to the tools. The error must suggest
// --bootstrap-server instead.
func TestZooKeeperOptionSuggestsBootstrapServer(t *testing.T) {
	code, _, stderr := tooltest.Run(t, topics.GetOffsetsCommand(), "", "--zookeeper", "localhost:2181")
	if code != 1 || !strings.HasPrefix(stderr, "zookeeper is not a recognized option (the tools ask the brokers: use --bootstrap-server") {
		t.Error(code, stderr)
	}
}

func TestVersionOptionPrintsKafkasRelease(t *testing.T) {
	if code, stdout, _ := tooltest.Run(t, topics.Command(), "", "--version"); code != 0 || stdout != "4.4.0\n" {
		t.Error(code, stdout)
	}
}

func TestCommandsAreFoundByNameOrScript(t *testing.T) {
	for _, word := range []string{"topics", "kafka-topics", "kafka-topics.sh", "/opt/bin/kafka-topics.sh"} {
		if c, ok := tool.Lookup(Commands(), word); !ok || c.Name != "topics" {
			t.Errorf("%s: %v %v", word, c.Name, ok)
		}
	}
	for _, word := range []string{"", "gregor", "kafka-nothing.sh"} {
		if c, ok := tool.Lookup(Commands(), word); ok {
			t.Errorf("%q finds %s", word, c.Name)
		}
	}
}

// TestInvalidOptionsAreRefusedBeforeConnecting checks the combinations of options that a tool
// refuses before it talks to a broker.
func TestInvalidOptionsAreRefusedBeforeConnecting(t *testing.T) {
	const b = "--bootstrap-server localhost:1 "
	for _, test := range []struct {
		command tool.Command
		args    string
		want    string // the first line on standard error
	}{
		{topics.Command(), "--list", "--bootstrap-server must be specified"},
		{topics.Command(), b, "Command must include exactly one action: --list, --describe, --create, --alter or --delete"},
		{topics.Command(), b + "--list --create",
			"Command must include exactly one action: --list, --describe, --create, --alter or --delete"},
		{topics.Command(), b + "--create", `Missing required argument "[topic]"`},
		{topics.Command(), b + "--alter --topic a", `Missing required argument "[partitions]"`},
		{topics.Command(), b + "--delete --topic a --partitions 3", `Option "[partitions]" can't be used with option "[delete]"`},
		{topics.Command(), b + "--create --topic a --replica-assignment 1 --partitions 3",
			`Option "[replica-assignment]" can't be used with option "[partitions]"`},
		{topics.Command(), b + "--describe --if-exists", "--topic or --topic-id is required to describe a topic"},
		{console.ProducerCommand(), b, `Missing required argument "[topic]"`},
		{console.ProducerCommand(), "--bootstrap-server nowhere --topic a",
			`Invalid address "nowhere" in --bootstrap-server: give host:port, for example localhost:9092`},
		{console.ProducerCommand(), b + "--topic a --compression-codec foo",
			"Invalid value foo for configuration compression.type: must be one of: none, gzip, snappy, lz4, zstd"},
		{console.ProducerCommand(), b + "--topic a --request-required-acks 7",
			"Invalid value 7 for configuration acks: must be one of: all, -1, 0, 1"},
		{console.ConsumerCommand(), b, "Exactly one of the following arguments is required: [topic], [include]"},
		{console.ConsumerCommand(), b + "--topic a --offset 1", "The partition is required when offset is specified."},
		{console.ConsumerCommand(), b + "--topic a --partition 1 --group g", "Options group and partition cannot be specified together."},
		{console.ConsumerCommand(), b + "--topic a --partition 1 --offset abc",
			"The provided offset value 'abc' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long."},
		{console.ConsumerCommand(), b + "--topic a --from-beginning --consumer-property auto.offset.reset=latest",
			"Can't simultaneously specify --from-beginning and 'auto.offset.reset=latest', please remove one option"},
		{console.ConsumerCommand(), b + "--topic a --group g --consumer-property group.id=h",
			"The group ids provided in different places (directly using '--group', via '--command-property', or via '--command-config') do not match. Detected group ids: 'g', 'h'"},
		{console.ConsumerCommand(), b + "--topic a --isolation-level foo",
			"Invalid value foo for configuration isolation.level: must be one of: read_committed, read_uncommitted"},
		{groups.Command(), "--list", `Missing required argument "[bootstrap-server]"`},
		{groups.Command(), b + "--describe", "Option [describe] takes one of these options: [all-groups], [group]"},
		{groups.Command(), b + "--list --group x", `Option "[group]" can't be used with option "[list]"`},
		{groups.Command(), b + "--list --state foo",
			"Invalid state list 'foo'. Valid states are: Stable, Reconciling, Dead, CompletingRebalance, PreparingRebalance, Empty, Assigning"},
		{groups.Command(), b + "--list --members", "Option(s) [members] are unavailable given other options on the command line"},
		{groups.Command(), b + "--reset-offsets --group g --to-earliest --dry-run",
			"One of the reset scopes should be defined: --all-topics, --topic."},
		{groups.Command(), b + "--delete-offsets --group g", "Option [delete-offsets] takes the following options: [topic], [group]"},
		{configs.Command(), "--describe --topic a", "Either --bootstrap-server or --bootstrap-controller must be specified."},
		{configs.Command(), b + "--entity-type topics", "Command must include exactly one action: --describe, --alter"},
		{configs.Command(), b + "--describe", "At least one entity type must be specified"},
		{configs.Command(), b + "--describe --broker abc", "The entity name for brokers must be a valid integer broker id, but it is: abc"},
		{configs.Command(), b + "--alter --topic a",
			"At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter"},
		{configs.Command(), b + "--alter --entity-type brokers --add-config a=b",
			"An entity-name or default entity must be specified with --alter of users, clients, brokers or ips"},
		{topics.GetOffsetsCommand(), b + "--time abc",
			"Error occurred: Malformed time argument abc. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long format timestamp"},
		{topics.GetOffsetsCommand(), b + "--topic a --topic-partitions b",
			"Error occurred: --topic-partitions cannot be used with --topic or --partitions"},
		{cluster.Command(), "list " + b,
			"kafka-cluster: error: argument command: invalid choice: 'list' (choose from 'cluster-id', 'unregister', 'unregister-controller', 'list-endpoints', 'api-versions')"},
		{groups.ListCommand(), "--list", "Missing required option(s) [bootstrap-server]"},
		{topics.DeleteRecordsCommand(), b, `Missing required argument "[offset-json-file]"`},
	} {
		code, _, stderr := tooltest.Run(t, test.command, "", strings.Fields(test.args)...)
		first, _, _ := strings.Cut(stderr, "\n")
		if code != 1 || first != test.want {
			t.Errorf("%s %s: exit code %d\n got %s\nwant %s", test.command.Name, test.args, code, first, test.want)
		}
	}
}

func TestUnknownCommandIsRefused(t *testing.T) {
	for word, want := range map[string]string{
		"foo":    "unknown command \"foo\" for \"gregor\"\nRun 'gregor --help' for the commands.\n",
		"topcis": "unknown command \"topcis\" for \"gregor\"\n\nDid you mean this?\n\ttopics\nRun 'gregor --help' for the commands.\n",
	} {
		var errs bytes.Buffer
		if code := Execute(t.Context(), []string{"gregor", word}, tool.IO{Err: &errs}, Commands()); code != 1 || errs.String() != want {
			t.Errorf("%s: exit code %d, %q", word, code, errs.String())
		}
	}
}

func TestToolReportsUnreachableCluster(t *testing.T) {
	path := t.TempDir() + "/fast.properties"
	if err := os.WriteFile(path, []byte("default.api.timeout.ms=200\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, stdout, _ := tooltest.Run(t, topics.Command(), "",
		"--bootstrap-server", tooltest.ClosedPort(t), "--command-config", path, "--list")
	if code != 1 || !strings.HasPrefix(stdout, "Error while executing topic command : No broker could be reached at ") {
		t.Error(code, stdout)
	}
}
