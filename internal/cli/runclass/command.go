package runclass

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

const (
	commandName = "run-class"
	scriptName  = "kafka-run-class"
)

const runClassUsage = `USAGE: kafka-run-class [-daemon] [-name servicename] [-loggc] classname [opts]

Runs a tool or a server by the name that its Java class has in Apache Kafka, or had in an earlier release. It runs no Java code.

  -daemon     Run in the background. The output goes to a file in $LOG_DIR, which is ./logs unless it is set.
  -name NAME  With -daemon, a tool's file is NAME.out. A server's file has its usual name, such as kafkaServer-1.out.
  -loggc      No effect. Neither have Java's options for memory (-X...) and for logging (-Dlog4j...).

Examples
  kafka-run-class.sh kafka.tools.GetOffsetShell --broker-list localhost:9092 --topic orders --time -1
  kafka-run-class.sh -daemon -name kafkaServer kafka.Kafka config/server.properties
`

// Command returns kafka-run-class. The caller must pass the command line through [Rewrite] first,
// which leaves only two cases to this command: printing the help or an error, and starting a tool
// in the background.
func Command() tool.Command {
	return tool.Command{
		Name: commandName, Script: scriptName, Summary: "Run a tool or a server by the name of its Java class.",
		Words: func() []string { return append(classNames(), tool.OptionsIn(runClassUsage)()...) },
		Run: func(_ context.Context, args []string, io tool.IO) int {
			c, err := parse(args)
			if err != nil {
				return report(err, io)
			}
			return report(c.startInBackground(), io)
		},
	}
}

// Rewrite converts a kafka-run-class command line to the equivalent gregor command line. It returns
// argv unchanged if the command is not kafka-run-class, has invalid arguments, or starts a tool in
// the background (-daemon).
func Rewrite(argv []string) []string {
	args := argv
	if len(args) > 1 && isNamed(args[0], tool.Command{Name: "gregor"}) {
		args = args[1:]
	}
	if len(args) == 0 || !isNamed(args[0], tool.Command{Name: commandName, Script: scriptName}) {
		return argv
	}
	c, err := parse(args[1:])
	if err != nil || c.isBackgroundTool() {
		return argv
	}
	return c.argv()
}

func isNamed(word string, c tool.Command) bool {
	_, ok := tool.Lookup([]tool.Command{c}, word)
	return ok
}

// call is a parsed command line.
type call struct {
	// command is the name of the gregor subcommand, such as "topics".
	command string
	args    []string
	daemon  bool
	name    string
}

func parse(args []string) (call, error) {
	var c call
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		option := args[0]
		args = args[1:]
		switch {
		case option == "--help", option == "-h":
			return c, tool.ErrHelp
		case option == "--version":
			return c, tool.ErrVersion
		case option == "-daemon":
			c.daemon = true
		case option == "-name" && len(args) == 0:
			return c, tool.Usagef("Option name requires an argument")
		case option == "-name":
			c.name = args[0]
			args = args[1:]
		case option == "-loggc", strings.HasPrefix(option, "-X"), strings.HasPrefix(option, "-Dlog4j"):
		case strings.HasPrefix(option, "-D"): // Do not ignore a system property, which may enable TLS or a login.
			key, _, _ := strings.Cut(option, "=")
			return c, tool.Usagef("%s is not read from the command line. Put it into the environment variable KAFKA_OPTS.", key)
		default:
			key, _, _ := strings.Cut(strings.TrimLeft(option, "-"), "=")
			return c, tool.Usagef("%s is not a recognized option. The options of a tool come after its class.", key)
		}
	}
	if len(args) == 0 {
		return c, tool.Usagef("The name of the class is missing.")
	}
	command, err := commandOf(args[0])
	c.command = command
	c.args = withoutObsoleteOptions(command, args[1:])
	return c, err
}

// isBackgroundTool reports whether the call runs a tool with -daemon. It is false for servers,
// which implement -daemon themselves.
func (c call) isBackgroundTool() bool { return c.daemon && !c.isServer() }

func (c call) isServer() bool { return strings.HasSuffix(c.command, "server-start") }

func (c call) argv() []string {
	head := []string{"gregor", c.command}
	if c.isServer() && c.daemon {
		head = append(head, "-daemon")
	}
	if c.isServer() && c.name != "" {
		head = append(head, "-name", c.name)
	}
	return slices.Concat(head, c.args)
}

// report prints an error, and returns the exit code.
func report(err error, io tool.IO) int {
	switch {
	case errors.Is(err, tool.ErrHelp):
		fmt.Fprintf(io.Out, "%s\nClasses\n  %s\n", tool.Advice(runClassUsage), strings.Join(classNames(), "\n  "))
		return 0
	case errors.As(err, new(*tool.UsageError)):
		fmt.Fprintf(io.Err, "%v\n%s", err, tool.Advice(runClassUsage))
		return 1
	}
	return tool.Report(err, nil, io)
}
