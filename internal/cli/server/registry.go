package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/base/userfile"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/registry/standalone"
)

const registryStart = "schema-registry-start"

// registryStarted is the line of Confluent's registry that scripts and Testcontainers wait for.
const registryStarted = "Server started, listening for requests..."

const registryStartUsage = `USAGE: schema-registry-start [-daemon] schema-registry.properties [--override KEY=VALUE]... [--log-level LEVEL]

Starts a schema registry as a process of its own, with the properties of Confluent's Schema Registry. It waits for the
brokers of kafkastore.bootstrap.servers, and ends on SIGTERM or Ctrl-C.

  -daemon                    Start in the background, and return when the registry is ready. Its log goes to
                             $LOG_DIR/schemaRegistry-FILE.out (LOG_DIR is ./logs unless it is set).
  --override KEY=VALUE       A setting in place of the file's.
  --log-level LEVEL          TRACE, DEBUG, INFO (the default), WARN, ERROR.
` + logUsage + `  --version                  Print the version and end.

Examples
  gregor schema-registry-start schema-registry.properties
  gregor schema-registry-start schema-registry.properties --override listeners=http://localhost:8082
`

// RegistryStartCommand returns the command schema-registry-start. Before the registry starts, the
// command calls the serve callback, which applies process-wide settings.
func RegistryStartCommand(serve func()) tool.Command {
	return tool.Command{
		Name: registryStart, Script: registryStart, NoSuffix: true, Summary: "Start a schema registry from Confluent's properties file.",
		Run: func(ctx context.Context, args []string, io tool.IO) int {
			return runRegistryStart(ctx, args, io, serve)
		},
		Words: tool.OptionsIn(registryStartUsage),
	}
}

func runRegistryStart(ctx context.Context, args []string, io tool.IO, serve func()) int {
	f, err := parseServerStart(args)
	if err == nil {
		err = f.log.readEnvironment()
	}
	if err != nil {
		return notStarted(err, registryStartUsage, io)
	}
	props, err := tool.LoadProperties(f.file)
	if err == nil {
		err = config.Override(props, f.overrides)
	}
	if err != nil {
		fmt.Fprintln(io.Err, registryStart+":", err)
		return 1
	}
	if f.daemon {
		return process.StartDaemon(ctx, registryStart, process.LogName{Program: "schemaRegistry", Node: stemOf(f.file)}, args, io)
	}
	return runRegistry(ctx, registryStart, props, nil, f.log, io, serve)
}

// runRegistry runs a schema registry until ctx ends, and returns the exit code. command is the
// prefix of error messages, and warnings are logged together with the warnings about props.
func runRegistry(ctx context.Context, command string, props map[string]string, warnings []config.Warning,
	log logOptions, io tool.IO, serve func(),
) int {
	ctx, release := process.AcceptStop(ctx)
	defer release()
	service := process.StartService(ctx, serve)
	defer service.Close()
	ctx, stop := process.EndWithInput(ctx, io)
	defer stop()
	logs := log.open(service, &io, new(health.Board))
	java := standalone.JavaOptions(os.Getenv)
	settings, unused, err := standalone.ReadSettings(props, java)
	if err == nil {
		warn(logs, append(warnings, unused...))
		err = serveRegistry(ctx, settings, java, logs.Part("registry"), func(urls []string) {
			started := logs.Part("server")
			logs.Set("server", "INFO")
			started.Info(registryStarted, "urls", strings.Join(urls, ","))
			service.Ready()
		})
	}
	if err != nil && !errors.Is(err, ctx.Err()) {
		fmt.Fprintln(io.Err, command+":", err)
		return 1
	}
	return 0
}

// serveRegistry waits for the brokers, calls ready when the ports are open, and serves until ctx
// ends.
func serveRegistry(ctx context.Context, settings *standalone.Settings, java jvm.Options, log *slog.Logger,
	ready func(urls []string),
) error {
	endLimitedWaits := func() {}
	defer func() { endLimitedWaits() }() // last, so that no file holds up the stop
	schemas := &registryStore{settings: settings, java: java, log: log}
	defer schemas.close()
	server, err := standalone.NewServer(settings, log)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := schemas.open(ctx); err != nil {
		return err
	}
	urls, err := server.Serve(schemas.store, schemas.cluster.ClusterID())
	if err != nil {
		return err
	}
	endLimitedWaits = userfile.LimitWaits()
	ready(urls)
	<-ctx.Done()
	return nil
}
