package migrate

import (
	"gregor/internal/cli/migrate/znodes"
	"gregor/internal/cli/tool"
)

// subcommands have names like "migrate check".
func subcommands() []tool.Command {
	return []tool.Command{checkCommand(), runCommand(), znodes.Command(), toControllersCommand()}
}

// Command is `gregor migrate`.
func Command() tool.Command {
	return tool.Family("migrate", "Move a running cluster from Apache Kafka to gregor or back, or from ZooKeeper to controllers", subcommands)
}
