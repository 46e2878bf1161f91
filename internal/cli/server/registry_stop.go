package server

import (
	"context"

	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
)

const registryStop = "schema-registry-stop"

const registryStopUsage = `USAGE: schema-registry-stop [--config=FILE] [--all] [--wait] [--signal=NAME]

Sends SIGTERM (or $SIGNAL) to the processes of schema-registry-start on this machine that run this program.

  --config=FILE  Only the registry that was started with this properties file, of any installation.
  --all          Registries of other installations too.
  --wait         Return only when they have ended.
  --signal=NAME  The signal, in place of $SIGNAL.

Examples
  gregor schema-registry-stop --config=schema-registry.properties
`

// RegistryStopCommand returns the command schema-registry-stop.
func RegistryStopCommand() tool.Command {
	return tool.Command{
		Name: registryStop, Script: registryStop, NoSuffix: true, Summary: "Stop the schema registries on this machine.",
		Run: func(ctx context.Context, args []string, io tool.IO) int {
			s := stopCommand{
				command: registryStop, nobody: "No schema registry to stop", usage: registryStopUsage,
				options: map[string]*string{}, find: registriesAmong,
			}
			return s.run(ctx, args, io)
		},
		Words: tool.OptionsIn(registryStopUsage),
	}
}

func registriesAmong(all []process.Running) (found []runningServer) {
	for _, p := range all {
		rest, isRegistry := serverArgs(p.Args, registryStart, registryStart)
		if f, err := parseServerStart(rest); isRegistry && err == nil {
			found = append(found, runningServer{Running: p, file: p.Path(f.file)})
		}
	}
	return found
}
