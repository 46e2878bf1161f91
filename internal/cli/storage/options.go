package storage

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
)

// Command returns the command kafka-storage. As in Kafka's tool, the options come after a
// subcommand.
func Command() tool.Command {
	return tool.Command{
		Name: "storage", Script: "kafka-storage", Summary: "Format log directories, or show what they contain.",
		Run: tool.CheckingOutput(run),
		Members: func() []tool.Command {
			return []tool.Command{
				{Name: "storage info", Summary: "Show the state of a node's log directories.", Words: tool.OptionsIn(storageInfoUsage)},
				{Name: "storage format", Summary: "Format a node's log directories.", Words: tool.OptionsIn(storageFormatUsage)},
				{Name: "storage random-uuid", Summary: "Print a random UUID, for use as a cluster id or a directory id."},
			}
		},
	}
}

const storageUsage = `usage: kafka-storage [-h] {info,format,random-uuid} ...

The Kafka storage tool.

positional arguments:
  {info,format,random-uuid}
    info                 Get information about the Kafka log directories on this node.
    format               Format the Kafka log directories on this node. This is optional: a node
                         formats empty directories when it starts. Use it to choose the cluster
                         id, or to keep the voters in the metadata log.
    random-uuid          Print a random UUID.

optional arguments:
  -h, --help             show this help message and exit

Examples
  kafka-storage.sh random-uuid
  kafka-storage.sh format --cluster-id $(kafka-storage.sh random-uuid) --config config/server.properties
  kafka-storage.sh info --config config/server.properties --output json

@FILE among the arguments stands for the lines of a file, each of them an argument. So passwords need
not be on the command line, where other users of the machine can read them.
`

const storageFormatUsage = `usage: kafka-storage format [-h] --config CONFIG --cluster-id CLUSTER_ID
                     [--add-scram ADD_SCRAM] [--ignore-formatted]
                     [--release-version RELEASE_VERSION] [--feature FEATURE]
                     [--standalone | --no-initial-controllers | --initial-controllers INITIAL_CONTROLLERS]

optional arguments:
  -h, --help             show this help message and exit
  --config CONFIG, -c CONFIG
                         The Kafka configuration file to use.
  --cluster-id CLUSTER_ID, -t CLUSTER_ID
                         The cluster ID to use.
  --add-scram ADD_SCRAM, -S ADD_SCRAM
                         A user that can log in with SCRAM from the start. May be given several
                         times. Format all controllers with the same users. For example:
                         'SCRAM-SHA-256=[name=alice,password=alice-secret]'
                         'SCRAM-SHA-512=[name=alice,iterations=8192,salt="N3E=",saltedpassword="YCE="]'
  --ignore-formatted, -g
                         When this option is passed, the format command will skip over already
                         formatted directories rather than failing.
  --release-version RELEASE_VERSION, -r RELEASE_VERSION
                         The release version to use for the initial feature settings. The minimum
                         is 3.3-IV3; the default is ` + metadata.LatestRelease + `.
  --feature FEATURE, -f FEATURE
                         The level of one feature, such as transaction.version=1. May be given
                         several times.
  --standalone, -s       Used to initialize a controller as a single-node dynamic quorum.
  --no-initial-controllers, -N
                         Used to initialize a server without a dynamic quorum topology.
  --initial-controllers INITIAL_CONTROLLERS, -I INITIAL_CONTROLLERS
                         Used to initialize a server with a specific dynamic quorum topology. The
                         argument is a comma-separated list of id@hostname:port:directory. The same
                         values must be used to format all nodes.

Examples
  kafka-storage.sh format -t $ID -c config/server.properties
  kafka-storage.sh format -c config/server.properties @format.args
  kafka-storage.sh format -t $ID -c controller1.properties --standalone
  kafka-storage.sh format -t $ID -c controller1.properties --initial-controllers \
      1@host1:9093:JEXY6aqzQY-32P5TStzaFg,2@host2:9093:MvDxzVmcRsaTz33bUuRU6A,3@host3:9093:07R5amHmR32VDA6jHkGbTA
`

const storageInfoUsage = `usage: kafka-storage info [-h] --config CONFIG [--output text|json]

optional arguments:
  -h, --help             show this help message and exit
  --config CONFIG, -c CONFIG
                         The Kafka configuration file to use.
  --output text|json     How to print the result: text as Kafka prints it, or json.
`

// options are the options of a subcommand.
type options struct {
	// skipUsed skips directories that have data but no meta.properties. Only FormatEmpty sets it.
	skipUsed bool
	// users are created in addition to the users in addScram. Only FormatEmpty sets them.
	users []*metadata.UserScramCredentialRecord

	config, clusterID, release, output string
	initialControllers                 string
	ignoreFormatted, help              bool
	standalone, noInitialControllers   bool
	addScram                           []string
	features                           []string
}

// withFiles replaces each argument of the form @FILE with the non-blank lines of that file.
func withFiles(args []string) ([]string, error) {
	var all []string
	for _, arg := range args {
		file, ok := strings.CutPrefix(arg, "@")
		if !ok {
			all = append(all, arg)
			continue
		}
		var text string
		data, err := os.ReadFile(file)
		if err == nil {
			text, err = properties.Decode(data)
		}
		if err != nil {
			return nil, fmt.Errorf("Could not read arguments from file '%s': %w", file, err)
		}
		for line := range strings.Lines(text) {
			if strings.TrimSpace(line) != "" {
				all = append(all, strings.TrimRight(line, "\r\n"))
			}
		}
	}
	return all, nil
}

func parseStorage(command string, args []string) (options, error) {
	f := options{output: "text"}
	text, scram, feature := map[string]*string{}, "", ""
	if command != "random-uuid" {
		text = map[string]*string{"--config": &f.config, "-c": &f.config}
	}
	switches := map[string]*bool{"--help": &f.help, "-h": &f.help}
	switch command {
	case "info":
		text["--output"] = &f.output
	case "format":
		text["--cluster-id"], text["-t"] = &f.clusterID, &f.clusterID
		text["--release-version"], text["-r"] = &f.release, &f.release
		text["--initial-controllers"], text["-I"] = &f.initialControllers, &f.initialControllers
		text["--feature"], text["-f"] = &feature, &feature
		text["--add-scram"], text["-S"] = &scram, &scram
		switches["--ignore-formatted"], switches["-g"] = &f.ignoreFormatted, &f.ignoreFormatted
		switches["--standalone"], switches["-s"] = &f.standalone, &f.standalone
		switches["--no-initial-controllers"], switches["-N"] = &f.noInitialControllers, &f.noInitialControllers
	}
	for len(args) > 0 {
		name, value, hasValue := strings.Cut(args[0], "=")
		args = args[1:]
		switch {
		case switches[name] != nil && !hasValue:
			*switches[name] = true
		case text[name] == nil:
			return f, fmt.Errorf("unrecognized arguments: '%s'", name)
		case hasValue:
			*text[name] = value
		case len(args) == 0:
			return f, fmt.Errorf("argument %s: expected one argument", name)
		default:
			*text[name], args = args[0], args[1:]
		}
		switch text[name] {
		case &feature:
			f.features = append(f.features, feature)
		case &scram:
			f.addScram = append(f.addScram, scram)
		}
	}
	switch {
	case f.help || command == "random-uuid":
	case f.config == "":
		return f, errors.New("argument --config/-c is required")
	case command == "format" && f.clusterID == "":
		return f, errors.New("argument --cluster-id/-t is required")
	case f.standalone && f.noInitialControllers:
		return f, errors.New("argument --no-initial-controllers/-N: not allowed with argument --standalone/-s")
	case f.standalone && f.initialControllers != "":
		return f, errors.New("argument --initial-controllers/-I: not allowed with argument --standalone/-s")
	case f.noInitialControllers && f.initialControllers != "":
		return f, errors.New("argument --initial-controllers/-I: not allowed with argument --no-initial-controllers/-N")
	case f.output != "text" && f.output != "json":
		return f, fmt.Errorf("argument --output: invalid choice: '%s' (choose from 'text', 'json')", f.output)
	}
	return f, nil
}
