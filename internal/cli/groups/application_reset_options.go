package groups

import (
	"fmt"
	"strings"

	"gregor/internal/base/when"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// ApplicationResetCommand returns the command kafka-streams-application-reset.
func ApplicationResetCommand() tool.Command {
	return tool.Command{
		Name: "streams-application-reset", Script: "kafka-streams-application-reset",
		Summary: "Reset a Kafka Streams application, so that it processes its input again.", Build: buildApplicationReset,
	}
}

// applicationReset has the options of kafka-streams-application-reset.
type applicationReset struct {
	*tool.Flags
	connection                              *client.Connection
	id, configFile                          *tool.Flag
	input, intermediate, internal           *tool.Flag
	toOffset, toDatetime, byDuration        *tool.Flag
	toEarliest, toLatest, fromFile, shiftBy *tool.Flag
	force, dryRun, execute                  *tool.Flag
}

func buildApplicationReset(flags *tool.Flags) tool.Action {
	flags.About = "Resets the offsets of a stopped Kafka Streams application, and deletes its internal topics. This cannot be undone,\n" +
		"so look at the output of --dry-run first. Output topics stay. Before the next start, delete the application's\n" +
		"directory below state.dir on each of its machines, or call KafkaStreams.cleanUp()."
	flags.Examples = []string{
		"kafka-streams-application-reset.sh --bootstrap-server localhost:9092 --application-id billing --input-topics orders --dry-run",
		"kafka-streams-application-reset.sh --bootstrap-server localhost:9092 --application-id billing --input-topics orders --by-duration PT1H",
	}
	f := &applicationReset{Flags: flags, connection: client.NewConnection(flags)}
	f.Alias(f.connection.Bootstrap, "bootstrap-servers").Default("localhost:9092")
	f.configFile = f.connection.DeprecatedConfig("config-file")
	f.id = f.String("application-id", "id", "The application.id of the application.").Required()
	f.input = f.String("input-topics", "topic,...", "The topics whose offsets are reset.").Repeatable()
	f.intermediate = f.String("intermediate-topics", "topic,...",
		"(DEPRECATED) Topics that the application both writes and reads. Their offsets move to the end.").Repeatable()
	f.internal = f.String("internal-topics", "topic,...", "Delete only these of the internal topics.").Repeatable()
	f.toOffset = f.Long("to-offset", "offset", "Reset to this offset.")
	f.toDatetime = f.String("to-datetime", "YYYY-MM-DDThh:mm:ss.sss", "Reset to the first record of this time or later: "+when.Forms+".")
	f.byDuration = f.String("by-duration", "PnDTnHnMnS", "Reset to the first record that is at most this old, such as 15m, 7d or PT1H.")
	f.toEarliest = f.Switch("to-earliest", "Reset to the earliest offset. This is the default.")
	f.toLatest = f.Switch("to-latest", "Reset to the latest offset.")
	f.fromFile = f.String("from-file",
		"file", "Reset to the offsets in a file with a line topic,partition,offset for each input partition.")
	f.shiftBy = f.Long("shift-by", "number", "Move the offsets by this number, which may be negative.")
	f.force = f.Switch("force", "Remove the members that stopped instances have left in the group. Stop all instances first.")
	f.dryRun = f.Switch("dry-run", "Print what would be done, and change nothing.")
	f.execute = f.Switch("execute", "(DEPRECATED) No effect: the tool makes its changes unless --dry-run is given.")
	return f.run
}

func (f *applicationReset) check(io tool.IO) error {
	if f.id.Value() == "" {
		return tool.Usagef("--application-id is empty. Give the application.id of the application.")
	}
	// A stray argument may be meant as an input topic. If it were ignored, that topic could be
	// deleted as an internal topic.
	if len(f.Rest) > 0 {
		return tool.Usagef("Nothing was done, because an argument belongs to no option. Separate topics with commas, without spaces.")
	}
	for _, alternatives := range [][]*tool.Flag{
		{f.toOffset, f.toDatetime, f.byDuration, f.toEarliest, f.toLatest, f.fromFile, f.shiftBy},
		{f.configFile, f.connection.Config},
		{f.execute, f.dryRun},
	} {
		for i, option := range alternatives {
			if err := tool.Exclude(option, alternatives[i+1:]...); err != nil {
				return err
			}
		}
	}
	if f.internal.Seen() && len(topicsIn(f.internal)) == 0 {
		return tool.Usagef("--internal-topics is empty. Name the topics to delete, or leave the option out to delete all internal topics.")
	}
	if f.configFile.Seen() {
		fmt.Fprintln(io.Out,
			"Option --config-file has been deprecated and will be removed in a future version. Use --command-config instead.")
	}
	return nil
}

// topicsIn returns the topics in all values of an option.
func topicsIn(option *tool.Flag) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(option.Values(), " "), ",", " "))
}
