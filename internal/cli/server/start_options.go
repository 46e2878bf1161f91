package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// StartCommand returns the command kafka-server-start. The serve argument is a hook that prepares
// the process for running a server. It is called before the broker starts.
func StartCommand(serve func()) tool.Command {
	return tool.Command{
		Name: "server-start", Script: "kafka-server-start", Summary: "Start a broker from a properties file.",
		Run:   func(ctx context.Context, args []string, io tool.IO) int { return runServerStart(ctx, args, io, serve) },
		Words: tool.OptionsIn(serverStartUsage),
	}
}

// serverFlags are the options of server-start and zookeeper-server-start. Only brokers have
// overrides and idFile.
type serverFlags struct {
	file      string
	overrides []string
	idFile    string // --cluster-id-file
	log       logOptions
	daemon    bool
}

const serverStartUsage = `USAGE: kafka-server-start [-daemon] server.properties [--override property=value]* [--log-level LEVEL]

Starts a broker with the settings of a properties file. It ends on SIGTERM or Ctrl-C.

  -daemon                    Start in the background, and return when the broker is ready. Its log goes to
                             $LOG_DIR/kafkaServer-NODE.out (LOG_DIR is ./logs unless it is set).
  --override property=value  Set a property. It wins over the file. May be repeated.
  --cluster-id-file FILE     Remember the cluster in this file, which belongs on the system's disk. While it exists,
                             the node refuses to begin a new cluster, as it would if its disk is not mounted.
  --log-level LEVEL          TRACE, DEBUG, INFO (the default), WARN, ERROR. While the broker runs:
                             kafka-configs.sh --entity-type broker-loggers.
` + logUsage + `  --version                  Print the version and end.

Examples
  kafka-server-start.sh config/server.properties
  kafka-server-start.sh -daemon config/server.properties --override listeners=PLAINTEXT://:9093 \
                     --override advertised.listeners=PLAINTEXT://localhost:9093 --override log.dirs=/tmp/b
`

// parseServerStart reads the command line. Options of kafka-run-class that only concern a JVM are
// ignored.
func parseServerStart(args []string) (serverFlags, error) {
	f := serverFlags{log: defaultLogOptions()}
	for len(args) > 0 {
		word := args[0]
		args = args[1:]
		name, value, hasValue := strings.Cut(word, "=")
		take := func() (string, error) {
			if hasValue {
				return value, nil
			}
			if len(args) == 0 {
				return "", fmt.Errorf("option %s requires an argument", strings.TrimLeft(name, "-"))
			}
			v := args[0]
			args = args[1:]
			return v, nil
		}
		switch {
		case word == "-daemon" || word == "--daemon":
			f.daemon = true
		case name == "--override":
			v, err := take()
			if err != nil {
				return f, err
			}
			f.overrides = append(f.overrides, v)
		case name == "--cluster-id-file":
			v, err := take()
			if err != nil {
				return f, err
			}
			f.idFile = v
		case isLogOption(name):
			v, err := take()
			if err != nil {
				return f, err
			}
			if err := f.log.set(name, v); err != nil {
				return f, err
			}
		case word == "--help" || word == "-h":
			return f, tool.ErrHelp
		case word == "--version":
			return f, tool.ErrVersion
		case word == "-loggc":
		case word == "-name":
			if _, err := take(); err != nil {
				return f, err
			}
		case strings.HasPrefix(word, "-"):
			return f, fmt.Errorf("%s is not a recognized option", strings.TrimLeft(word, "-"))
		case f.file == "":
			f.file = word
		case slices.ContainsFunc(f.overrides, tool.MayHaveSecret):
			// Do not print the argument. It may be the rest of an unquoted password that contains a
			// space.
			return f, errors.New("found non argument parameter; put quotes around an --override that has blanks")
		default:
			return f, fmt.Errorf("found non argument parameter: %s", tool.HideSecret(word))
		}
	}
	if f.file == "" {
		return f, errors.New("the properties file is missing")
	}
	return f, nil
}

// origin returns where the invalid setting in err came from: "--override" or the file name.
func (f *serverFlags) origin(err error) string {
	var bad *config.Error
	if errors.As(err, &bad) && slices.ContainsFunc(f.overrides, func(pair string) bool {
		key, _, _ := strings.Cut(pair, "=")
		return strings.TrimSpace(key) == bad.Key
	}) {
		return "--override"
	}
	return f.file
}

// notStarted handles --help, --version and wrong arguments, and returns the exit code.
func notStarted(err error, usage string, io tool.IO) int {
	switch {
	case errors.Is(err, tool.ErrHelp):
		fmt.Fprint(io.Out, tool.Advice(usage))
		return 0
	case errors.Is(err, tool.ErrVersion):
		fmt.Fprintln(io.Out, tool.KafkaVersion)
		return 0
	}
	fmt.Fprintf(io.Err, "%v\n%s", err, tool.Advice(usage))
	return 1
}
