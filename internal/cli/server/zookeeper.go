package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"gregor/internal/cli/container"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/zookeeper"
)

const zookeeperStartUsage = `USAGE: zookeeper-server-start [-daemon] zookeeper.properties [--log-level LEVEL]

Starts a ZooKeeper server with the settings of a properties file: Kafka's zookeeper.properties, or a zoo.cfg. It ends on
SIGTERM or Ctrl-C. It serves alone; for an ensemble use Apache ZooKeeper.

  -daemon                    Start in the background, and return when the server is ready. Its log goes to
                             $LOG_DIR/zookeeper-PORT.out (LOG_DIR is ./logs unless it is set).
  --log-level LEVEL          TRACE, DEBUG, INFO (the default), WARN, ERROR.
` + logUsage + `  --version                  Print the version and end.

Exit code 2: the file is missing or wrong. Exit code 1: any other error.

Examples
  zookeeper-server-start.sh config/zookeeper.properties
  zookeeper-server-start.sh -daemon config/zookeeper.properties
`

const zookeeperStopUsage = `USAGE: zookeeper-server-stop [--port=N] [--config=FILE] [--data=DIR] [--all] [--wait] [--signal=NAME]

Sends SIGTERM (or $SIGNAL: TERM, INT, KILL, ...) to the ZooKeeper servers on this machine that run this program, and names
each of them. Those of another installation are left alone.

  --port=N       Only the server with this clientPort.
  --config=FILE  Only the server that was started with this properties file, of any installation.
  --data=DIR     Only servers that keep their data in this directory, of any installation.
  --all          Servers of other installations too.
  --wait         Return only when they have ended.
  --signal=NAME  The signal, in place of $SIGNAL. On Windows, all but KILL ask for a clean stop.

Examples
  zookeeper-server-stop.sh
  zookeeper-server-stop.sh --port=2181
  SIGNAL=KILL zookeeper-server-stop.sh
`

// These are the exit codes of Apache ZooKeeper's server (org.apache.zookeeper.server.ExitCode).
const (
	zookeeperUnexpected = 1
	zookeeperBadConfig  = 2
)

// ZookeeperStartCommand returns the command zookeeper-server-start. Before the server starts, the
// command calls the serve callback, which applies process-wide settings.
func ZookeeperStartCommand(serve func()) tool.Command {
	return tool.Command{
		Name: "zookeeper-server-start", Script: "zookeeper-server-start", Summary: "Start a ZooKeeper server from a properties file.",
		Run: func(ctx context.Context, args []string, io tool.IO) int {
			return runZookeeperStart(ctx, args, io, serve)
		},
		Words: tool.OptionsIn(zookeeperStartUsage),
	}
}

// ZookeeperStopCommand returns the command zookeeper-server-stop.
func ZookeeperStopCommand() tool.Command {
	return tool.Command{
		Name: "zookeeper-server-stop", Script: "zookeeper-server-stop", Summary: "Stop the ZooKeeper servers on this machine.",
		Run: runZookeeperStop, Words: tool.OptionsIn(zookeeperStopUsage),
	}
}

// parseZookeeperStart reads the command line. Options of kafka-run-class that only concern a JVM
// are ignored.
func parseZookeeperStart(args []string) (serverFlags, error) {
	f := serverFlags{log: defaultLogOptions()}
	for len(args) > 0 {
		name, value, hasValue := strings.Cut(args[0], "=")
		args = args[1:]
		if !hasValue && (isLogOption(name) || name == "-name") {
			if len(args) == 0 {
				return f, fmt.Errorf("option %s requires an argument", strings.TrimLeft(name, "-"))
			}
			value, args = args[0], args[1:]
		}
		switch {
		case name == "-daemon" || name == "--daemon":
			f.daemon = true
		case isLogOption(name):
			if err := f.log.set(name, value); err != nil {
				return f, err
			}
		case name == "--help" || name == "-h":
			return f, tool.ErrHelp
		case name == "--version":
			return f, tool.ErrVersion
		case name == "-loggc", name == "-name":
		case strings.HasPrefix(name, "-"):
			return f, fmt.Errorf("%s is not a recognized option", strings.TrimLeft(name, "-"))
		case f.file == "":
			f.file = name
			if hasValue {
				f.file += "=" + value
			}
		default:
			return f, fmt.Errorf("found non argument parameter: %s", name)
		}
	}
	if f.file == "" {
		return f, errors.New("the properties file is missing")
	}
	return f, nil
}

func runZookeeperStart(ctx context.Context, args []string, io tool.IO, serve func()) int {
	f, err := parseZookeeperStart(args)
	if err == nil {
		err = f.log.readEnvironment()
	}
	if err != nil {
		return notStarted(err, zookeeperStartUsage, io)
	}
	z := zookeeperServer{command: "zookeeper-server-start", log: f.log}
	c, err := zookeeper.ParseConfig(f.file, jvm.Read(jvm.ZooKeeperServer, os.Getenv))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return z.fail(io, zookeeperBadConfig, errors.New(tool.NoSuchFile(f.file, "zookeeper.properties")))
	case err != nil:
		return z.fail(io, zookeeperBadConfig, err)
	}
	if err := container.CheckZooKeeper(os.Environ(), container.ProtectionOf(c)); err != nil {
		return z.fail(io, zookeeperBadConfig, err)
	}
	if f.daemon {
		return process.StartDaemon(ctx, "zookeeper-server-start", zookeeperLogName(c, f.file), args, io)
	}
	z.config = c
	_, z.warnings, _ = config.ReadServerProperties(f.file, nil) // ParseConfig has reported any error
	return z.run(ctx, io, serve)
}

func runZookeeperStop(ctx context.Context, args []string, io tool.IO) int {
	var port string
	s := stopCommand{
		command: "zookeeper-server-stop", nobody: "No zookeeper server to stop", usage: zookeeperStopUsage,
		options: map[string]*string{"--port": &port},
		find: func(all []process.Running) []runningServer {
			return slices.DeleteFunc(zookeepersAmong(all), func(s runningServer) bool { return port != "" && s.id != port })
		},
	}
	return s.run(ctx, args, io)
}
