package cli

import (
	"gregor/internal/cli/acls"
	"gregor/internal/cli/apply"
	"gregor/internal/cli/backup"
	"gregor/internal/cli/balance"
	"gregor/internal/cli/cluster"
	"gregor/internal/cli/configs"
	"gregor/internal/cli/console"
	"gregor/internal/cli/cub"
	"gregor/internal/cli/doctor"
	"gregor/internal/cli/dump"
	"gregor/internal/cli/dumplog"
	"gregor/internal/cli/groups"
	"gregor/internal/cli/install"
	"gregor/internal/cli/metashell"
	"gregor/internal/cli/migrate"
	"gregor/internal/cli/mirror"
	"gregor/internal/cli/perf"
	"gregor/internal/cli/pod"
	"gregor/internal/cli/profile"
	"gregor/internal/cli/records"
	"gregor/internal/cli/recover"
	"gregor/internal/cli/replicas"
	"gregor/internal/cli/runclass"
	"gregor/internal/cli/schemas"
	"gregor/internal/cli/secure"
	"gregor/internal/cli/server"
	"gregor/internal/cli/storage"
	"gregor/internal/cli/tiered"
	"gregor/internal/cli/tokens"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/topics"
	"gregor/internal/cli/transactions"
	"gregor/internal/cli/trash"
	"gregor/internal/cli/tutorial"
	"gregor/internal/cli/up"
	"gregor/internal/cli/verifiable"
	"gregor/internal/cli/zkadmin"
	"gregor/internal/cli/zkshell"
)

// Commands returns the tools that start no server. Each needs a place in helpGroups.
func Commands() []tool.Command {
	return []tool.Command{
		records.ConsumeCommand(),
		records.ProduceCommand(),
		topics.Command(),
		transactions.Command(),
		zkshell.Command(),
		zkadmin.SecurityMigrationCommand(),
		console.ProducerCommand(),
		console.ConsumerCommand(),
		console.ShareConsumerCommand(),
		console.Avro.ProducerCommand(),
		console.Avro.ConsumerCommand(),
		console.Protobuf.ProducerCommand(),
		console.Protobuf.ConsumerCommand(),
		console.JSONSchema.ProducerCommand(),
		console.JSONSchema.ConsumerCommand(),
		groups.Command(),
		groups.ShareCommand(),
		groups.StreamsCommand(),
		groups.ApplicationResetCommand(),
		configs.Command(),
		configs.ClientMetricsCommand(),
		acls.Command(),
		tokens.Command(),
		topics.GetOffsetsCommand(),
		topics.DeleteRecordsCommand(),
		cluster.APIVersionsCommand(),
		cluster.Command(),
		cluster.QuorumCommand(),
		replicas.LeaderElectionCommand(),
		replicas.ReassignCommand(),
		replicas.LogDirsCommand(),
		cluster.FeaturesCommand(),
		groups.ListCommand(),
		dump.Command(),
		dump.LoadCommand(),
		dumplog.Command(),
		metashell.Command(),
		perf.ProducerCommand(),
		perf.ConsumerCommand(),
		perf.ShareConsumerCommand(),
		perf.LatencyCommand(),
		verifiable.ProducerCommand(),
		verifiable.ConsumerCommand(),
		storage.Command(),
		storage.CheckCommand(),
		doctor.Command(),
		balance.Command(),
		balance.DecommissionCommand(),
		recover.Command(),
		install.VersionCommand(),
		install.LinksCommand(Scripts),
		migrate.Command(),
		tiered.Command(),
		trash.Command(),
		apply.ExportCommand(),
		apply.Command(),
		mirror.Command(),
		backup.Command(),
		profile.Command(),
		schemas.Command(),
		cub.Command("cub"),
		cub.Command("dub"),
		cub.Command("ub"),
	}
}

// ServerCommands returns the commands that start and stop servers. serve is called before a server
// starts, to apply process-wide settings such as the tuning of the garbage collector.
func ServerCommands(serve func()) []tool.Command {
	return []tool.Command{
		up.Command(serve),
		secure.Command(),
		server.StartCommand(serve),
		server.StopCommand(),
		server.ContainerCommand(serve),
		tutorial.Command(Scripts),
		pod.Command(),
		server.ZookeeperStartCommand(serve),
		server.ZookeeperStopCommand(),
		server.RegistryStartCommand(serve),
		server.RegistryStopCommand(),
		runclass.Command(),
	}
}

// Scripts returns the file names of the Kafka scripts that this program replaces.
func Scripts() (names []string) {
	for _, c := range append(ServerCommands(nil), Commands()...) {
		if c.Script != "" {
			names = append(names, c.ScriptFile())
		}
	}
	return names
}
