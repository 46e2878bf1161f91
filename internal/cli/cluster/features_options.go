package cluster

import (
	"fmt"
	"slices"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/metadata"
)

func FeaturesCommand() tool.Command {
	return tool.Command{
		Name:    "features",
		Script:  "kafka-features",
		Summary: "Show and change the cluster's feature levels.",
		Build:   buildFeatures,
	}
}

type featuresFlags struct {
	*tool.Flags
	connection               *client.Connection
	metadata, release, level *tool.Flag
	unsafe, dryRun           *tool.Flag
}

func buildFeatures(flags *tool.Flags) tool.Action {
	flags.About = "Shows and changes the feature levels of a cluster, such as metadata.version."
	flags.Examples = []string{
		"kafka-features.sh --bootstrap-server localhost:9092 describe",
		"kafka-features.sh --bootstrap-server localhost:9092 upgrade --feature transaction.version=2 --dry-run",
		"kafka-features.sh --bootstrap-server localhost:9092 downgrade --feature share.version=0",
		"kafka-features.sh --bootstrap-controller localhost:9093 disable --feature eligible.leader.replicas.version",
		"kafka-features.sh version-mapping --release-version 4.1",
		"kafka-features.sh feature-dependencies --feature eligible.leader.replicas.version=1",
	}
	flags.Subcommand("describe", "Show the level of each feature in the cluster, and the levels that are supported.")
	flags.Subcommand("upgrade", "Raise the levels of features.")
	flags.Subcommand("downgrade", "Lower the levels of features.")
	flags.Subcommand("disable", "Turn features off, which sets their level to 0.")
	flags.Subcommand("version-mapping", "Show the feature levels of a release of Kafka. It needs no cluster.")
	flags.Subcommand("feature-dependencies", "Show which other features a feature level needs. It needs no cluster.")
	flags.LastWins()
	f := &featuresFlags{Flags: flags, connection: client.NewConnection(flags).WithControllers()}
	f.metadata = f.String("metadata", "version", "DEPRECATED. With upgrade, downgrade: the metadata.version, for example 4.0-IV3.")
	f.release = f.String("release-version",
		"version",
		"With upgrade, downgrade: set every feature to its level in this release. With version-mapping: the release to look up (default: "+
			metadata.LatestRelease+").")
	f.level = f.String("feature", "feature=level",
		"The feature and its level, for example metadata.version=25; with disable the feature alone. May be repeated.").Repeatable()
	f.unsafe = f.Switch("unsafe", "With downgrade, disable: do it even if metadata is lost.")
	f.dryRun = f.Switch("dry-run", "With upgrade, downgrade, disable: check whether it would work, but change nothing.")
	f.Output()
	f.connection.IsComplete = func() bool {
		return f.connection.Bootstrap.Seen() ||
			slices.Contains(f.Rest, "version-mapping") || slices.Contains(f.Rest, "feature-dependencies")
	}
	tool.For("upgrade downgrade", f.metadata)
	tool.For("upgrade downgrade version-mapping", f.release)
	tool.For("upgrade downgrade disable feature-dependencies", f.level)
	tool.For("downgrade disable", f.unsafe)
	tool.For("upgrade downgrade disable", f.dryRun)
	return f.run
}

// commandLineError formats a usage error in the words of kafka-features.
func commandLineError(format string, args ...any) error {
	return fmt.Errorf("Command line error: "+format+". Type --help for help.", args...)
}
