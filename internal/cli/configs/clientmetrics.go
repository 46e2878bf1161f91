package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kadm"
)

// metricsTool implements kafka-client-metrics. A subscription (KIP-714) is a config entity with
// three settings, and exists as long as any of them is set.
type metricsTool struct {
	*tool.Flags
	connection                    *client.Connection
	alter, delete, describe, list *tool.Flag
	name, generateName            *tool.Flag
	interval, match, metrics      *tool.Flag
}

func ClientMetricsCommand() tool.Command {
	return tool.Command{
		Name: "client-metrics", Script: "kafka-client-metrics", Summary: "Show and change which metrics clients send to the brokers.",
		Build: buildClientMetrics,
	}
}

func buildClientMetrics(flags *tool.Flags) tool.Action {
	flags.Examples = []string{
		"kafka-client-metrics.sh --bootstrap-server localhost:9092 --alter --name producers --metrics org.apache.kafka.producer. --interval 60000",
		"kafka-client-metrics.sh --bootstrap-server localhost:9092 --alter --generate-name --metrics '*' --match 'client_id=billing-.*'",
		"kafka-client-metrics.sh --bootstrap-server localhost:9092 --describe",
		"kafka-client-metrics.sh --bootstrap-server localhost:9092 --delete --name producers",
	}
	f := &metricsTool{Flags: flags, connection: client.NewConnection(flags)}
	f.list = f.Switch("list", "List the names of the subscriptions.")
	f.describe = f.Switch("describe", "Show the settings of one subscription, or of all.")
	f.alter = f.Switch("alter", "Create or change a subscription. An empty --interval, --match or --metrics removes that setting.")
	f.delete = f.Switch("delete", "Delete a subscription.")
	f.name = f.String("name", "name", "The subscription.")
	f.generateName = f.Switch("generate-name", "With --alter: create a subscription with a random name.")
	f.interval = f.String("interval", "ms", "How often clients send the metrics.")
	f.match = f.String("match", "key=regex,...",
		"Which clients send them. May be repeated. Keys: client_id, client_instance_id, client_software_name, client_software_version, client_source_address, client_source_port.").
		Repeatable()
	f.metrics = f.String("metrics", "prefix,...", "How the names of the wanted metrics begin; * is all. May be repeated.").Repeatable()
	f.Output()
	return f.run
}

func (f *metricsTool) check() error {
	switch {
	case !tool.ExactlyOne(f.alter, f.delete, f.describe, f.list):
		return tool.Usagef("Command must include exactly one action: --alter, --delete, --describe or --list.")
	case !f.connection.Bootstrap.Seen():
		return tool.Usagef("--bootstrap-server must be specified.")
	case f.alter.Seen() && !tool.ExactlyOne(f.name, f.generateName):
		return tool.Usagef("One of --name or --generate-name must be specified with --alter.")
	case f.delete.Seen() && !f.name.Seen():
		return tool.Usagef("A client metrics resource name must be specified with --delete.")
	}
	for _, action := range []*tool.Flag{f.delete, f.describe, f.list} {
		if err := tool.Exclude(action, f.generateName, f.interval, f.match, f.metrics); err != nil {
			return err
		}
	}
	if _, err := strconv.ParseInt(cmp.Or(f.interval.Value(), "0"), 10, 32); err != nil {
		return tool.Usagef("Invalid interval value. Enter an integer, or leave empty to reset.")
	}
	return tool.Exclude(f.list, f.name)
}

func (f *metricsTool) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	ctx, cluster, done, err := f.connection.DialCluster(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	c := &configsClient{kadm.NewClient(cluster.Seeds), cluster.Seeds, cluster, io}
	switch {
	case f.list.Seen():
		err = f.runList(ctx, c)
	case f.describe.Seen():
		err = f.runDescribe(ctx, c)
	default:
		err = f.runChange(ctx, c)
	}
	return tool.Failure(io, "Error while executing client metrics command : ", err)
}

func (f *metricsTool) runList(ctx context.Context, c *configsClient) error {
	names, err := c.entityNames(ctx, metricEntities)
	if err != nil {
		return err
	}
	if f.JSON() {
		return tool.PrintJSON(c.io.Out, append([]string{}, names...))
	}
	for i := range names {
		names[i] = tool.Cell(names[i])
	}
	fmt.Fprintln(c.io.Out, strings.Join(names, "\n"))
	return nil
}

func (f *metricsTool) runDescribe(ctx context.Context, c *configsClient) error {
	names, err := c.entityNames(ctx, metricEntities)
	if err != nil {
		return err
	}
	var outcome error
	if f.name.Seen() {
		names = slices.DeleteFunc(names, func(name string) bool { return name != f.name.Value() })
		if len(names) == 0 {
			fmt.Fprintf(c.io.Failures(), "The client metric resource %s doesn't exist and doesn't have dynamic config.\n", f.name.Value())
			outcome = tool.Exit(1)
		}
	}
	described := make([]describedEntity, len(names))
	for i, name := range names {
		if described[i], err = c.describeEntity(ctx, metricEntities, name, true); err != nil {
			return err
		}
	}
	if f.JSON() {
		return cmp.Or(tool.PrintJSON(c.io.Out, described), outcome)
	}
	for _, d := range described {
		fmt.Fprintf(c.io.Out, "Client metrics configs for %s are:\n", tool.Cell(d.Name))
		for _, entry := range d.Configs {
			fmt.Fprintf(c.io.Out, "  %s=%s\n", entry.Name, *cmp.Or(entry.Value, new("null")))
		}
	}
	return outcome
}

// runChange implements both --alter and --delete. Deleting a subscription removes all of its
// settings.
func (f *metricsTool) runChange(ctx context.Context, c *configsClient) error {
	name := f.name.Value()
	if f.generateName.Seen() {
		name = ident.NewUUID().String()
	}
	var change configChange
	settings := map[string]*tool.Flag{"interval.ms": f.interval, "match": f.match, "metrics": f.metrics}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		items := strings.FieldsFunc(strings.Join(settings[key].Values(), ","), func(r rune) bool { return r == ',' })
		if len(items) > 0 {
			change.add = append(change.add, configValue{key, strings.Join(items, ",")})
		} else if settings[key].Seen() || f.delete.Seen() {
			change.delete = append(change.delete, key)
		}
	}
	if err := c.alterResource(ctx, configEntity{metricEntities, name, true}, change); err != nil {
		return err
	}
	verb := "Altered"
	if f.delete.Seen() {
		verb = "Deleted"
	}
	fmt.Fprintf(c.io.Out, "%s client metrics config for %s.\n", verb, name)
	return nil
}
