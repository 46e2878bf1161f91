package cub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

// action is one subcommand.
type action struct {
	name string
	// words names the arguments. "..." at the end allows more of the last one.
	words   string
	options []option
	help    string
	run     func(context.Context, *call) error
}

const hostPortSeconds = "HOST PORT SECONDS"

var actions = []action{
	{"kafka-ready", "BROKERS SECONDS", kafkaOptions, "Wait until that many brokers run.", kafkaReady},
	{"zk-ready", "CONNECT SECONDS", nil, "Wait for ZooKeeper.", zooKeeperReady},
	{"sr-ready", hostPortSeconds, httpOptions, "Wait for a schema registry.", serviceReady("/config", "compatibilityLevel")},
	{"kr-ready", hostPortSeconds, httpOptions, "Wait for a REST proxy.", serviceReady("/topics", "")},
	{"connect-ready", hostPortSeconds, httpOptions, "Wait for Kafka Connect.", serviceReady("/", "version")},
	{"ksql-server-ready", hostPortSeconds, httpOptions, "Wait for ksqlDB.", serviceReady("/info", "Ksql")},
	{"control-center-ready", hostPortSeconds, httpOptions, "Wait for Control Center.", serviceReady("/", "Control Center")},
	{"http-ready", "URL SECONDS", nil, "Wait until a URL answers with success.", urlReady},
	{"wait", hostPortSeconds, nil, "Wait until a port is open.", portReady},
	{"path-wait", "PATH SECONDS", nil, "Wait until a path exists.", pathReady},
	{"path", "PATH MODE", nil, "Check a path: exists, readable, writable or executable.", checkPath},
	{"ensure", "VARIABLE", nil, "Check that a variable is set.", checkVariables},
	{"ensure-atleast-one", "VARIABLE...", nil, "Check that one of the variables is set.", checkVariables},
	{"listeners", "ADVERTISED", nil, "Print the listeners with 0.0.0.0 as each host.", printListeners},
}

const noTemplates = "gregor container reads the variables itself, and has no templates; remove the call"

// unsupported says what to do in place of Confluent's other actions.
var unsupported = map[string]string{
	"template": noTemplates, "render-template": noTemplates, "render-properties": noTemplates,
	"ensure-topic": "use gregor topics --create --if-not-exists",
}

const optionsUsage = `
Options of kafka-ready
  -b HOST:PORT,...   The brokers to connect to first.
  -z CONNECT         Find the brokers in ZooKeeper.
  -c, --config FILE  A properties file with the client's settings.
  -s PROTOCOL        The security protocol, unless that file has one.

Options of sr-ready, kr-ready, connect-ready, ksql-server-ready and control-center-ready
  --secure             Connect with HTTPS.
  --ignore-cert        Do not verify the server's certificate.
  --username NAME      The user for HTTP basic authentication.
  --password PASSWORD  The password of that user.

Exit code 1: the check has failed. Exit code 2: the arguments are wrong.

Examples
  gregor %[1]s kafka-ready -b kafka:9092 1 30
  gregor %[1]s sr-ready schema-registry 8081 30
`

// Command returns the helper under one of its names: cub, dub or ub.
func Command(name string) tool.Command {
	return tool.Command{
		Name: name, Summary: "Wait for a service, as " + name + " in Confluent's images does.",
		Run: func(ctx context.Context, args []string, io tool.IO) int {
			return run(ctx, &call{command: name, io: io}, args)
		},
		Words: func() (names []string) {
			for _, a := range actions {
				names = append(names, a.name)
			}
			return names
		},
	}
}

func usage(command string) string {
	text := "Usage: gregor " + command + " ACTION ARGUMENTS\n\n"
	for _, a := range actions {
		text += fmt.Sprintf("  %-40s%s\n", a.name+" "+a.words, a.help)
	}
	return text + fmt.Sprintf(optionsUsage, command)
}

func run(ctx context.Context, c *call, args []string) int {
	err := c.perform(ctx, args)
	switch {
	case err == nil:
		return 0
	case errors.Is(err, tool.ErrHelp):
		fmt.Fprint(c.io.Out, usage(c.command))
		return 0
	case ctx.Err() != nil:
		return tool.Interrupted
	}
	fmt.Fprintf(c.io.Err, "%s: %s\n", c.command, tool.Cell(err.Error()))
	if errors.Is(err, errUsage) {
		fmt.Fprint(c.io.Err, usage(c.command))
		return 2
	}
	return 1
}

func (c *call) perform(ctx context.Context, args []string) error {
	switch {
	case len(args) == 0:
		return fmt.Errorf("%w: the action is missing", errUsage)
	case isHelp(args[0]):
		return tool.ErrHelp
	case unsupported[args[0]] != "":
		return fmt.Errorf("%s is not supported: %s", args[0], unsupported[args[0]])
	}
	i := slices.IndexFunc(actions, func(a action) bool { return a.name == args[0] })
	if i < 0 {
		return fmt.Errorf("%w: there is no action %s", errUsage, tool.HideSecret(args[0]))
	}
	a := actions[i]
	if err := c.parse(a.options, args[1:]); err != nil {
		return err
	}
	if want := len(strings.Fields(a.words)); len(c.words) < want || len(c.words) > want && !strings.HasSuffix(a.words, "...") {
		return fmt.Errorf("%w: %s takes %s", errUsage, a.name, a.words)
	}
	return a.run(ctx, c)
}
