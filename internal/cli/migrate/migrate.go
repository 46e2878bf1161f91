package migrate

import (
	"gregor/internal/cli/migrate/znodes"
	"gregor/internal/cli/tool"
)

// subcommands returns the subcommands of gregor migrate.
func subcommands() []tool.Command {
	return []tool.Command{checkCommand(), runCommand(), znodes.Command(), toControllersCommand()}
}

// Command returns the command `gregor migrate`.
func Command() tool.Command {
	return tool.Family("migrate", "Move a running cluster from Apache Kafka to gregor or back, or from ZooKeeper to controllers",
		subcommands)
}
