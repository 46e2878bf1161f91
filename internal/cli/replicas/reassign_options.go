package replicas

import (
	"slices"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

func ReassignCommand() tool.Command {
	return tool.Command{
		Name:    "reassign-partitions",
		Script:  "kafka-reassign-partitions",
		Summary: "Move partitions between brokers, and replicas between log directories.",
		Build:   buildReassign,
	}
}

type reassignFlags struct {
	*tool.Flags
	connection                                 *client.Connection
	generate, execute, verify, cancel, list    *tool.Flag
	file, topicsFile, brokers                  *tool.Flag
	disableRackAware, additional, preserve     *tool.Flag
	disallowRF, throttle, dirThrottle, timeout *tool.Flag
}

func buildReassign(flags *tool.Flags) tool.Action {
	flags.About = "Moves the replicas of partitions to other brokers or log directories, by a plan in a JSON file."
	flags.Examples = []string{
		`echo '{"version":1,"topics":[{"topic":"orders"}]}' > topics.json`,
		"kafka-reassign-partitions.sh --bootstrap-server localhost:9092 --generate --topics-to-move-json-file topics.json --broker-list 1,2,3",
		"kafka-reassign-partitions.sh --bootstrap-server localhost:9092 --generate --topics-to-move-json-file topics.json --broker-list 1,2,3 --output json | jq .proposed > plan.json",
		"kafka-reassign-partitions.sh --bootstrap-server localhost:9092 --execute --reassignment-json-file plan.json --throttle 50000000",
		"kafka-reassign-partitions.sh --bootstrap-server localhost:9092 --verify --reassignment-json-file plan.json",
		"kafka-reassign-partitions.sh --bootstrap-server localhost:9092 --cancel --reassignment-json-file plan.json",
		"kafka-reassign-partitions.sh --bootstrap-controller localhost:9093 --list",
	}
	f := &reassignFlags{Flags: flags, connection: client.NewConnection(flags).WithControllers()}
	f.connection.Controllers.Help += " With --cancel and --list."
	f.generate = f.Switch("generate", "Propose where the partitions of --topics-to-move-json-file could go. Nothing is moved.")
	f.execute = f.Switch("execute", "Start the reassignment in --reassignment-json-file.")
	f.verify = f.Switch("verify",
		"Show the progress of the reassignment in --reassignment-json-file. Removes the throttles when everything is done.")
	f.cancel = f.Switch("cancel", "Cancel the reassignments in --reassignment-json-file that are still running.")
	f.list = f.Switch("list", "List all running reassignments.")
	f.file = f.String("reassignment-json-file", "file",
		"The plan: {\"version\":1,\"partitions\":[{\"topic\":\"foo\",\"partition\":1,\"replicas\":[1,2,3],\"log_dirs\":[\"/a\",\"any\",\"any\"]}]}. The first replica is the preferred leader. log_dirs may be left out; \"any\" leaves the directory to the broker.")
	f.topicsFile = f.String("topics-to-move-json-file",
		"file", "With --generate: the topics: {\"version\":1,\"topics\":[{\"topic\":\"foo\"},{\"topic\":\"bar\"}]}.")
	f.brokers = f.String("broker-list", "id,...", "With --generate: the brokers that get the partitions.")
	f.disableRackAware = f.Switch("disable-rack-aware", "With --generate: ignore the brokers' racks.")
	f.throttle = f.Long("throttle", "bytes/s",
		"With --execute: the limit for each broker's data moved between brokers. To change it, repeat the command with --additional. To remove it, run --verify afterwards.").
		Default("-1")
	f.dirThrottle = f.Long("replica-alter-log-dirs-throttle",
		"bytes/s", "With --execute: how fast each broker may move data between its log directories.").Default("-1")
	f.timeout = f.Long("timeout", "ms",
		"How long to try to start moves between log directories. A replica that is new on a broker must be copied there first.").
		Default("10000")
	f.additional = f.Switch("additional", "With --execute: start even if other reassignments are running.")
	f.preserve = f.Switch("preserve-throttles", "With --verify, --cancel: leave the throttles as they are.")
	f.disallowRF = f.Switch("disallow-replication-factor-change",
		"With --execute: refuse a plan that changes how many replicas a partition has.")
	f.Output()
	return f.run
}

func (f *reassignFlags) actions() []*tool.Flag {
	return []*tool.Flag{f.generate, f.execute, f.verify, f.cancel, f.list}
}

// check rejects the same combinations of options as Kafka's tool.
func (f *reassignFlags) check() error {
	c := f.connection
	if !tool.ExactlyOne(f.actions()...) {
		return tool.Usagef("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list")
	}
	switch {
	case c.Bootstrap.Seen() && c.Controllers.Seen():
		return tool.Usagef("Please don't specify both --bootstrap-server and --bootstrap-controller")
	case !c.Bootstrap.Seen() && !c.Controllers.Seen():
		return tool.Usagef("Please specify either --bootstrap-server or --bootstrap-controller")
	}
	rules := map[*tool.Flag]struct{ required, allowed []*tool.Flag }{
		f.generate: {[]*tool.Flag{f.topicsFile, f.brokers}, []*tool.Flag{f.disableRackAware}},
		f.execute:  {[]*tool.Flag{f.file}, []*tool.Flag{f.additional, f.throttle, f.dirThrottle, f.timeout, f.disallowRF}},
		f.verify:   {[]*tool.Flag{f.file}, []*tool.Flag{f.preserve}},
		f.cancel:   {[]*tool.Flag{f.file}, []*tool.Flag{c.Controllers, f.preserve, f.timeout}},
		f.list:     {nil, []*tool.Flag{c.Controllers}},
	}
	for _, action := range f.actions() {
		if !action.Seen() {
			continue
		}
		rule := rules[action]
		if err := tool.Require(rule.required...); err != nil {
			return err
		}
		allowed := slices.Concat([]*tool.Flag{action, c.Bootstrap, c.Config, c.Profile, f.Lookup("output")}, rule.required, rule.allowed)
		for _, g := range f.All() {
			if g.Seen() && !slices.Contains(allowed, g) {
				return tool.Usagef("Option %q can't be used with action %q", g.String(), action.String())
			}
		}
	}
	return nil
}
