package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// helpGroups lists all commands in the order of gregor --help, which begins with what a newcomer
// needs.
var helpGroups = []struct{ title, commands string }{
	{"Get started", "up consume produce topics consumer-groups profile doctor tutorial"},
	{"Records and schemas", "dump load schemas get-offsets delete-records trash"},
	{"Groups and transactions", "groups share-groups streams-groups streams-application-reset transactions"},
	{"Settings and security", "configs export apply client-metrics secure acls delegation-tokens"},
	{"Run servers", "server-start server-stop storage schema-registry-start schema-registry-stop"},
	{"Operate a cluster", "balance decommission reassign-partitions leader-election log-dirs cluster metadata-quorum features " +
		"broker-api-versions migrate mirror backup"},
	{"Inspect and repair data", "check dump-log metadata-shell recover tiered"},
	{"Kafka's and Confluent's console clients", "console-producer console-consumer console-share-consumer " +
		"avro-console-producer avro-console-consumer protobuf-console-producer protobuf-console-consumer " +
		"json-schema-console-producer json-schema-console-consumer"},
	{"Measure and test", "producer-perf-test consumer-perf-test share-consumer-perf-test e2e-latency " +
		"verifiable-producer verifiable-consumer"},
	{"ZooKeeper", "zookeeper-server-start zookeeper-server-stop zookeeper-shell zookeeper-security-migration"},
	{"Containers and scripts", "container pod cub dub ub run-class"},
	{"This program", "version completion links help"},
}

const helpEnd = `
Flags:
  -h, --help      help for gregor
  -v, --version   version for gregor

Use "gregor [command] --help" for more information about a command.
`

// printUsage lists the commands in groups. Cobra's own groups would be sorted by name.
func printUsage(w io.Writer, commands []*cobra.Command) {
	fmt.Fprint(w, "Usage:\n  gregor [command]\n")
	for _, group := range helpGroups {
		fmt.Fprintf(w, "\n%s:\n", group.title)
		for name := range strings.FieldsSeq(group.commands) {
			if i := slices.IndexFunc(commands, func(c *cobra.Command) bool { return c.Name() == name }); i >= 0 {
				fmt.Fprintf(w, "  %-*s %s.\n", commands[i].NamePadding(), name, strings.TrimSuffix(commands[i].Short, "."))
			}
		}
	}
	fmt.Fprint(w, helpEnd)
}
