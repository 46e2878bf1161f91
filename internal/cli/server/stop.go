package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
)

const serverStopUsage = `USAGE: kafka-server-stop [--node-id=N | --process-role=broker|controller] [--config=FILE] [--data=DIR] [--all]

Sends SIGTERM (or $SIGNAL: TERM, INT, KILL, ...) to the brokers and controllers on this machine that run this program, and
names each of them. Those of another installation are left alone.

  --node-id=N        Only the node with this id.
  --process-role=R   Only nodes with this role: broker or controller.
  --config=FILE      Only the node that was started with this properties file, of any installation.
  --data=DIR         Only nodes that keep their data in this directory, of any installation.
  --all              Nodes of other installations too.

Examples
  kafka-server-stop.sh
  kafka-server-stop.sh --node-id=2
  kafka-server-stop.sh --config=config/server1.properties
  SIGNAL=KILL kafka-server-stop.sh --node-id=2
`

// StopCommand is kafka-server-stop.
func StopCommand() tool.Command {
	return tool.Command{
		Name: "server-stop", Script: "kafka-server-stop", Summary: "Stop the brokers on this machine.",
		Run: runServerStop, Words: tool.OptionsIn(serverStopUsage),
	}
}

func runServerStop(_ context.Context, args []string, io tool.IO) int {
	var nodeID, role string
	s := stopping{
		command: "server-stop", nobody: "No kafka server to stop", usage: serverStopUsage,
		options: map[string]*string{"--node-id": &nodeID, "--process-role": &role},
		find: func(all []process.Running) []runningServer {
			return slices.DeleteFunc(brokersAmong(all), func(s runningServer) bool { return !isNode(s, nodeID, role) })
		},
	}
	return s.run(args, io)
}

// isNode tells whether a broker has a node id or, without one, a role; its configuration says so. As for Apache Kafka's
// script, process.roles must be the role and no other; a node whose configuration names none is both, and is either.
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

// stopping is a command that sends a signal to servers of this machine.
type stopping struct {
	command string
	nobody  string // what it says if there is no server to stop
	usage   string
	options map[string]*string // the command's own options
	find    func([]process.Running) []runningServer
	scope   scope
}

func (s *stopping) run(args []string, io tool.IO) int {
	fail := func(err error) int {
		fmt.Fprintf(io.Err, "%s: %v\n", s.command, err)
		return 1
	}
	if err := s.parse(args); errors.Is(err, tool.ErrHelp) {
		fmt.Fprint(io.Out, tool.Advice(s.usage))
		return 0
	} else if err != nil {
		fmt.Fprintf(io.Err, "%v\n%s", err, tool.Advice(s.usage))
		return 1
	}
	signal, err := signalNamed(os.Getenv("SIGNAL"))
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
	code := 0
	for _, r := range found {
		fmt.Fprintf(io.Err, "Sending %s to %s\n", signalName(signal), r)
		if err := sendSignal(r.Pid, signal); err != nil {
			code = fail(fmt.Errorf("process %d: %w", r.Pid, err))
		}
	}
	return code
}

// parse reads options, each as --name=value or --name value.
func (s *stopping) parse(args []string) (err error) {
	for len(args) > 0 {
		name, value, hasValue := strings.Cut(args[0], "=")
		args = args[1:]
		switch name {
		case "--help", "-h":
			return tool.ErrHelp
		case "--all":
			s.scope.all = true
			continue
		}
		if !hasValue && len(args) > 0 {
			value, args = args[0], args[1:]
		}
		into := s.options[name]
		switch name {
		case "--config":
			into = &s.scope.config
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

func sendSignal(pid int, signal os.Signal) error {
	p, err := os.FindProcess(pid)
	if err == nil {
		err = p.Signal(signal)
	}
	if errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	return err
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
