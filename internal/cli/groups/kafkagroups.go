package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

func ListCommand() tool.Command {
	return tool.Command{Name: "groups", Script: "kafka-groups", Summary: "List groups of every kind.", Build: buildGroups}
}

func buildGroups(f *tool.Flags) tool.Action {
	f.About = "This tool helps to list groups of all types."
	f.Examples = []string{
		"kafka-groups.sh --bootstrap-server localhost:9092 --list",
		"kafka-groups.sh --bootstrap-server localhost:9092 --list --consumer --output json",
	}
	connection := client.NewConnection(f)
	connection.Bootstrap.Required()
	list := f.Switch("list", "List the groups.")
	kind := f.String("group-type", "type", "Only groups of this type: classic, consumer, share or streams.")
	protocolType := f.String("protocol", "protocol", "Only groups of this protocol type.")
	consumer := f.Switch("consumer", "Only groups of consumers.")
	share := f.Switch("share", "Only share groups.")
	streams := f.Switch("streams", "Only streams groups.")
	f.Output()
	return func(ctx context.Context, io tool.IO) error {
		if !list.Seen() {
			return tool.Usagef("Command must include exactly one action: --list.")
		}
		for _, rule := range [][]*tool.Flag{
			{consumer, share, streams, kind, protocolType}, {share, streams, kind, protocolType}, {streams, kind, protocolType},
		} {
			if err := tool.Exclude(rule[0], rule[1:]...); err != nil {
				return err
			}
		}
		wanted := strings.ToLower(kind.Value())
		if kind.Seen() && !slices.Contains([]string{"classic", "consumer", "share", "streams"}, wanted) {
			return tool.Usagef("Not a valid group type: %s. Valid types are: 'classic', 'consumer', 'share' and 'streams'.", kind.Value())
		}
		switch {
		case share.Seen():
			wanted = "share"
		case streams.Seen():
			wanted = "streams"
		}
		ctx, client, done, err := connection.Dial(ctx, io)
		if err != nil {
			return err
		}
		defer done()
		groups, err := ListAll(ctx, client, nil, nil)
		if err != nil {
			return err
		}
		groups = slices.DeleteFunc(groups, func(g Listing) bool {
			return wanted != "" && !strings.EqualFold(g.Type, wanted) ||
				protocolType.Seen() && g.ProtocolType != protocolType.Value() ||
				consumer.Seen() && !isConsumerGroup(g)
		})
		if f.JSON() {
			return tool.PrintJSON(io.Out, append([]Listing{}, groups...))
		}
		printAllGroups(io, groups)
		return nil
	}
}

// isConsumerGroup reports whether a group matches the filter --consumer.
func isConsumerGroup(g Listing) bool {
	return g.Type == "Consumer" || g.Type == "Classic" && (g.ProtocolType == "" || g.ProtocolType == "consumer")
}

func printAllGroups(io tool.IO, groups []Listing) {
	width := 20 // As in Kafka, all columns have the same width.
	for _, g := range groups {
		width = max(width, len(tool.Cell(g.Group)))
	}
	fmt.Fprintf(io.Out, "%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL")
	for _, g := range groups {
		fmt.Fprintf(io.Out, "%-*s %-*s %-*s \n", width, tool.Cell(g.Group), width, g.Type, width, g.ProtocolType)
	}
}
