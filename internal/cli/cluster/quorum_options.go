package cluster

import (
	"errors"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

func QuorumCommand() tool.Command {
	return tool.Command{
		Name:    "metadata-quorum",
		Script:  "kafka-metadata-quorum",
		Summary: "Show the controllers' quorum; add and remove controllers.",
		Build:   buildQuorum,
	}
}

type quorumFlags struct {
	*tool.Flags
	connection                         *client.Connection
	status, replication, humanReadable *tool.Flag
	dryRun, id, directoryID            *tool.Flag
}

func buildQuorum(flags *tool.Flags) tool.Action {
	flags.About = "Shows the quorum of controllers that keeps the metadata log, and adds or removes its voters."
	flags.Examples = []string{
		"kafka-metadata-quorum.sh --bootstrap-server localhost:9092 describe --status",
		"kafka-metadata-quorum.sh --bootstrap-controller localhost:9093 describe --replication --human-readable",
		"kafka-metadata-quorum.sh --bootstrap-server localhost:9092 --command-config controller4.properties add-controller",
		"kafka-metadata-quorum.sh --bootstrap-server localhost:9092 remove-controller --controller-id 4 --controller-directory-id uAMS2SRlQjCkWXKLpYgsXA",
	}
	flags.Subcommand("describe",
		"Show the leader, the voters and the observers of the metadata log. Give --status or --replication.")
	flags.Subcommand("add-controller",
		"Make a running controller a voter. --command-config names the properties file of that controller.")
	flags.Subcommand("remove-controller", "Remove a controller from the voters.")
	flags.LastWins()
	f := &quorumFlags{Flags: flags, connection: client.NewConnection(flags).WithControllers()}
	f.connection.Config.Help += "\nWith add-controller, the properties file of the controller that is added."
	f.status = f.Switch("status", "With describe: a summary: who leads, how far the others are, who votes.")
	f.replication = f.Switch("replication", "With describe: one line for each replica of the metadata log.")
	f.humanReadable = f.Switch("human-readable", "With describe --replication: times as \"12 ms ago\".")
	f.id = f.Int("controller-id", "id", "With remove-controller: the id of the controller to remove.")
	f.Alias(f.id, "i")
	f.directoryID = f.String("controller-directory-id",
		"uuid", "With remove-controller: the id of its metadata directory, as describe shows it.")
	f.Alias(f.directoryID, "d")
	f.dryRun = f.Switch("dry-run", "With add-controller, remove-controller: show what would be done, but change nothing.")
	f.Output()
	tool.For("describe", f.status, f.replication, f.humanReadable)
	tool.For("remove-controller", f.id, f.directoryID)
	tool.For("add-controller remove-controller", f.dryRun)
	return f.run
}

// check rejects the same combinations of options as Kafka's tool.
func (f *quorumFlags) check() error {
	c := f.connection
	switch {
	case len(f.Rest) != 1:
		return tool.Usagef("kafka-metadata-quorum: error: give one of describe, add-controller, remove-controller")
	case f.Rest[0] != "describe" && f.Rest[0] != "add-controller" && f.Rest[0] != "remove-controller":
		return tool.Usagef(
			"kafka-metadata-quorum: error: invalid choice: '%s' (choose from 'describe', 'add-controller', 'remove-controller')", f.Rest[0])
	case c.Bootstrap.Seen() && c.Controllers.Seen():
		return tool.Usagef("kafka-metadata-quorum: error: argument --bootstrap-controller: not allowed with argument --bootstrap-server")
	case !c.Bootstrap.Seen() && !c.Controllers.Seen():
		return tool.Usagef("kafka-metadata-quorum: error: one of the arguments --bootstrap-server --bootstrap-controller is required")
	}
	switch f.Rest[0] {
	case "describe":
		switch {
		case f.status.Seen() && f.replication.Seen():
			return errors.New("Only one of --status or --replication should be specified with describe sub-command")
		case !f.status.Seen() && !f.replication.Seen():
			return errors.New("One of --status or --replication must be specified with describe sub-command")
		case f.status.Seen() && f.humanReadable.Seen():
			return errors.New("The option --human-readable is only supported along with --replication")
		}
	case "add-controller":
		if !c.Config.Seen() {
			return errors.New("You must supply the configuration file of the controller you are adding when using add-controller.")
		}
	case "remove-controller":
		for _, g := range []*tool.Flag{f.directoryID, f.id} {
			if !g.Seen() {
				return tool.Usagef("kafka-metadata-quorum: error: argument --%s/-%s is required", g.Names[0], g.Names[1])
			}
		}
	}
	return nil
}
