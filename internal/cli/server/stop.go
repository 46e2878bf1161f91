package server

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
)

const serverStopUsage = `USAGE: kafka-server-stop [--node-id=N | --process-role=broker|controller] [--config=FILE] [--data=DIR] [--all] [--wait] [--signal=NAME]

Sends SIGTERM (or $SIGNAL: TERM, INT, KILL, ...) to the brokers and controllers on this machine that run this program, and
names each of them. Those of another installation are left alone.

  --node-id=N        Only the node with this id.
  --process-role=R   Only nodes with this role: broker or controller.
  --config=FILE      Only the node that was started with this properties file, of any installation.
  --data=DIR         Only nodes that keep their data in this directory, of any installation.
  --all              Nodes of other installations too.
  --wait             Return only when they have ended.
  --signal=NAME      The signal, in place of $SIGNAL. On Windows, all but KILL ask for a clean stop.

Examples
  kafka-server-stop.sh
  kafka-server-stop.sh --node-id=2
  kafka-server-stop.sh --config=config/server1.properties
  SIGNAL=KILL kafka-server-stop.sh --node-id=2
`

// StopCommand returns the command kafka-server-stop.
func StopCommand() tool.Command {
	return tool.Command{
		Name: "server-stop", Script: "kafka-server-stop", Summary: "Stop the brokers on this machine.",
		Run: runServerStop, Words: tool.OptionsIn(serverStopUsage),
	}
}

func runServerStop(ctx context.Context, args []string, io tool.IO) int {
	var nodeID, role string
	s := stopCommand{
		command: "server-stop", nobody: "No kafka server to stop", usage: serverStopUsage,
		options: map[string]*string{"--node-id": &nodeID, "--process-role": &role},
		find: func(all []process.Running) []runningServer {
			return slices.DeleteFunc(brokersAmong(all), func(s runningServer) bool { return !isNode(s, nodeID, role) })
		},
	}
	return s.run(ctx, args, io)
}

// isNode reports whether a server matches --node-id or, if that is empty, --process-role. As in
// Apache Kafka's script, process.roles must equal the role exactly. A node without process.roles
// matches either role.
func isNode(s runningServer, nodeID, role string) bool {
	switch {
	case nodeID == "" && role == "":
		return true
	case s.data == nil: // its configuration cannot be read
		return false
	case nodeID != "":
		return s.id == nodeID
	}
	return (role == "broker" || role == "controller") && (s.role == "" || s.role == role)
}

// stopCommand implements kafka-server-stop and zookeeper-server-stop.
type stopCommand struct {
	command string
	nobody  string // the message to print if no server matches
	usage   string
	options map[string]*string // the command's own options
	find    func([]process.Running) []runningServer
	scope   scope
	signal  string
	wait    bool
}

func (s *stopCommand) run(ctx context.Context, args []string, io tool.IO) int {
	fail := func(err error) int {
		fmt.Fprintf(io.Err, "%s: %v\n", s.command, err)
		return 1
	}
	if err := s.parse(args); err != nil {
		return notStarted(err, s.usage, io)
	}
	signal, err := signalNamed(cmp.Or(s.signal, os.Getenv("SIGNAL")))
	if err != nil {
		return fail(err)
	}
	if s.scope.program, err = tool.ThisProgram(); err != nil {
		return fail(err)
	}
	all, err := process.List()
	if err != nil {
		return fail(err)
	}
	all = slices.DeleteFunc(all, func(p process.Running) bool { return p.Pid == os.Getpid() })
	for _, p := range all {
		if p.Denied {
			fmt.Fprintf(io.Err,
				"Process %d is a server of another user; run this command as that user or as an administrator to stop it.\n", p.Pid)
		}
	}
	var elsewhere []string
	found := slices.DeleteFunc(s.find(all), func(r runningServer) bool {
		if s.scope.has(r) {
			return false
		}
		elsewhere = append(elsewhere, r.String())
		return true
	})
	if len(found) == 0 {
		fmt.Fprintln(io.Out, s.nobody)
		if len(elsewhere) > 0 && s.scope.config == "" && s.scope.data == "" {
			fmt.Fprintf(io.Err, "Other installations run %s; --all stops these too.\n", strings.Join(elsewhere, ", "))
		}
		return 1
	}
	return s.stop(ctx, found, signal, io)
}

// stop signals all servers before it waits for any, and returns the exit code.
func (s *stopCommand) stop(ctx context.Context, servers []runningServer, signal os.Signal, io tool.IO) (code int) {
	var awaited []runningServer
	for _, r := range servers {
		fmt.Fprintf(io.Err, "Sending %s to %s\n", signalName(signal), r)
		if err := process.Signal(r.Pid, signal); err != nil {
			fmt.Fprintf(io.Err, "%s: process %d: %v\n", s.command, r.Pid, err)
			code = 1
		} else if s.wait {
			awaited = append(awaited, r)
		}
	}
	for _, r := range awaited {
		if process.AwaitEnd(ctx, r.Pid) != nil {
			fmt.Fprintf(io.Err, "%s: interrupted before %s has ended\n", s.command, r)
			return tool.Interrupted
		}
	}
	return code
}

// parse reads options, each as --name=value or --name value.
func (s *stopCommand) parse(args []string) (err error) {
	switches := map[string]*bool{"--wait": &s.wait, "--all": &s.scope.all}
	for len(args) > 0 {
		name, value, hasValue := strings.Cut(args[0], "=")
		args = args[1:]
		if name == "--help" || name == "-h" {
			return tool.ErrHelp
		}
		if on := switches[name]; on != nil {
			*on, err = strconv.ParseBool(cmp.Or(value, "true"))
			if err != nil {
				return fmt.Errorf("%s=%s: give this option without a value", name, value)
			}
			continue
		}
		if !hasValue && len(args) > 0 {
			value, args = args[0], args[1:]
		}
		into := s.options[name]
		switch name {
		case "--config":
			into = &s.scope.config
		case "--signal":
			into = &s.signal
		case "--data":
			into = &s.scope.data
		}
		if into == nil {
			return fmt.Errorf("%s is not a recognized option", strings.TrimLeft(name, "-"))
		}
		if value == "" {
			return fmt.Errorf("option %s requires an argument", strings.TrimLeft(name, "-"))
		}
		if name == "--config" || name == "--data" {
			if _, err := os.Stat(value); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			if value, err = filepath.Abs(value); err != nil {
				return err
			}
		}
		*into = value
	}
	return nil
}

var signals = []struct {
	signal os.Signal
	name   string
	number string
}{
	{syscall.SIGTERM, "TERM", "15"},
	{os.Interrupt, "INT", "2"},
	{os.Kill, "KILL", "9"},
	{syscall.SIGHUP, "HUP", "1"},
	{syscall.SIGQUIT, "QUIT", "3"},
}

// signalNamed finds a signal by its name, with or without SIG, or by its number; "" is SIGTERM.
func signalNamed(name string) (os.Signal, error) {
	short := strings.TrimPrefix(strings.ToUpper(name), "SIG")
	for _, s := range signals {
		if short == s.name || short == s.number || short == "" {
			return s.signal, nil
		}
	}
	return nil, fmt.Errorf("SIGNAL=%s: must be TERM, INT, HUP, QUIT or KILL", name)
}

func signalName(signal os.Signal) string {
	for _, s := range signals {
		if s.signal == signal {
			return "SIG" + s.name
		}
	}
	return signal.String()
}
