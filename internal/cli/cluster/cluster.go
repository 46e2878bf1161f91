package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func Command() tool.Command {
	return tool.Command{
		Name:    "cluster",
		Script:  "kafka-cluster",
		Summary: "Show the cluster's id and endpoints; unregister a node.",
		Build:   buildCluster,
	}
}

func buildCluster(f *tool.Flags) tool.Action {
	f.About = "Shows the id and the nodes of a cluster, and unregisters nodes that are gone."
	f.Examples = []string{
		"kafka-cluster.sh cluster-id --bootstrap-server localhost:9092",
		"kafka-cluster.sh list-endpoints --bootstrap-server localhost:9092 --include-fenced-brokers",
		"kafka-cluster.sh list-endpoints --bootstrap-controller localhost:9093 --output json",
		"kafka-cluster.sh unregister --bootstrap-server localhost:9092 --id 3",
	}
	f.Subcommand("cluster-id", "Print the id of the cluster.")
	f.Subcommand("unregister", "Remove the registration of a broker that has stopped for good.")
	f.Subcommand("unregister-controller", "Remove the registration of a controller that has stopped for good.")
	f.Subcommand("list-endpoints", "List the brokers with their addresses, or the controllers with --bootstrap-controller.")
	f.Subcommand("api-versions", "Show which versions of each request the nodes support.")
	f.LastWins()
	connection := client.NewConnection(f, "c", "config").WithControllers()
	f.Alias(connection.Bootstrap, "b")
	f.Alias(connection.Controllers, "C")
	id := f.Int("id", "node id", "With unregister, unregister-controller: the node to forget.")
	f.Alias(id, "i")
	fenced := f.Switch("include-fenced-brokers", "With list-endpoints: fenced brokers too.")
	f.Output()
	tool.For("unregister unregister-controller", id)
	tool.For("list-endpoints", fenced)
	return func(ctx context.Context, io tool.IO) error {
		if len(f.Rest) != 1 {
			return tool.Usagef("kafka-cluster: error: give one of %s", strings.Join(f.Words(), ", "))
		}
		run, ok := map[string]func(context.Context, *client.Cluster) error{
			"cluster-id": func(ctx context.Context, c *client.Cluster) error { return printClusterID(ctx, c, f.JSON()) },
			"list-endpoints": func(ctx context.Context, c *client.Cluster) error {
				return listEndpoints(ctx, c, fenced.Seen(), f.JSON())
			},
			"unregister": func(ctx context.Context, c *client.Cluster) error { return unregister(ctx, c, int32(id.Int())) },
			"unregister-controller": func(ctx context.Context, c *client.Cluster) error {
				return unregisterController(ctx, c, int32(id.Int()))
			},
			"api-versions": func(ctx context.Context, c *client.Cluster) error { return printVersions(ctx, c, f.JSON()) },
		}[f.Rest[0]]
		switch {
		case !ok:
			return tool.Usagef("kafka-cluster: error: argument command: invalid choice: '%s' (choose from '%s')",
				f.Rest[0], strings.Join(f.Words(), "', '"))
		case connection.Bootstrap.Seen() && connection.Controllers.Seen():
			return tool.Usagef("kafka-cluster: error: argument --bootstrap-controller/-C: not allowed with argument --bootstrap-server/-b")
		case !connection.Bootstrap.Seen() && !connection.Controllers.Seen():
			return tool.Usagef("kafka-cluster: error: one of the arguments --bootstrap-server/-b --bootstrap-controller/-C is required")
		case strings.HasPrefix(f.Rest[0], "unregister") && !id.Seen():
			return tool.Usagef("kafka-cluster: error: argument --id/-i is required")
		case fenced.Seen() && connection.Direct():
			return errors.New("The option --include-fenced-brokers is only supported with --bootstrap-server option")
		}
		ctx, cluster, done, err := connection.DialCluster(ctx, io)
		if err != nil {
			return err
		}
		defer done()
		return run(ctx, cluster)
	}
}

func printClusterID(ctx context.Context, c *client.Cluster, asJSON bool) error {
	cluster, err := c.Describe(ctx, false)
	if err != nil {
		return err
	}
	if asJSON {
		return tool.PrintJSON(c.IO.Out, map[string]any{"clusterId": cluster.ClusterID, "controllerId": cluster.ControllerID})
	}
	fmt.Fprintln(c.IO.Out, "Cluster ID: "+cluster.ClusterID)
	return nil
}

// endpoint is one row of list-endpoints, in both text and JSON output.
type endpoint struct {
	ID     int32   `json:"id"`
	Host   string  `json:"host"`
	Port   int32   `json:"port"`
	Rack   *string `json:"rack"`
	Fenced bool    `json:"fenced"`
	Type   string  `json:"endpointType"`
}

func listEndpoints(ctx context.Context, c *client.Cluster, fenced, asJSON bool) error {
	cluster, err := c.Describe(ctx, fenced)
	if err != nil {
		return err
	}
	kind := "broker"
	if c.Direct {
		kind = "controller"
	}
	found := []endpoint{}
	for _, b := range cluster.Brokers {
		found = append(found, endpoint{b.NodeID, b.Host, b.Port, b.Rack, b.IsFenced, kind})
	}
	slices.SortFunc(found, func(a, b endpoint) int { return int(a.ID) - int(b.ID) })
	if asJSON {
		return tool.PrintJSON(c.IO.Out, found)
	}
	printEndpoints(c.IO, found, !c.Direct)
	return nil
}

// printEndpoints prints the table with Kafka's column widths. The host and rack columns fit their
// longest value. The withState argument is false for controllers, which have no STATE column.
func printEndpoints(io tool.IO, found []endpoint, withState bool) {
	host, rack := 0, 0
	for _, e := range found {
		host = max(host, len(e.Host))
		if e.Rack != nil {
			rack = max(rack, len(*e.Rack))
		}
	}
	if rack == 0 {
		rack = 10
	}
	line := func(id, at, port, rackName, state, kind string) {
		if withState {
			state = fmt.Sprintf("%-10s ", state)
		}
		fmt.Fprintf(io.Out, "%-10s %-*s %-10s %-*s %s%-15s\n", id, host, at, port, rack, rackName, state, kind)
	}
	heads, unfenced, fenced := "STATE", "unfenced", "fenced"
	if !withState {
		heads, unfenced, fenced = "", "", ""
	}
	line("ID", "HOST", "PORT", "RACK", heads, "ENDPOINT_TYPE")
	for _, e := range found {
		name, state := "null", unfenced
		if e.Rack != nil {
			name = *e.Rack
		}
		if e.Fenced {
			state = fenced
		}
		line(strconv.Itoa(int(e.ID)), e.Host, strconv.Itoa(int(e.Port)), name, state, e.Type)
	}
}

func unregister(ctx context.Context, c *client.Cluster, id int32) error {
	// Look up the replicas first, because the tool may be connected to the broker that it
	// unregisters.
	warning := replicasWarning(ctx, c, id)
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = id
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = tool.Answer(resp.ErrorCode, resp.ErrorMessage)
	}
	switch {
	case err == nil:
		fmt.Fprintf(c.IO.Out, "Broker %d is no longer registered.\n", id)
		fmt.Fprint(c.IO.Err, warning)
	case tool.TooOld(err):
		fmt.Fprintln(c.IO.Out, "The target cluster does not support the broker unregistration API.")
		return tool.Exit(1)
	case errors.Is(err, kerr.BrokerIDNotRegistered):
		return fmt.Errorf("Broker %d is not registered: %s", id, strings.TrimSpace(err.Error()))
	default:
		return err
	}
	return nil
}

// replicasWarning returns a warning about the replicas that stay assigned to an unregistered
// broker. It returns "" if no topic visible to the user has a replica on that broker.
func replicasWarning(ctx context.Context, c *client.Cluster, id int32) string {
	advice := fmt.Sprintf("gregor decommission --bootstrap-server HOST:PORT --id %d --execute", id)
	// With --bootstrap-controller the replicas cannot be listed, because controllers do not
	// describe topics.
	if c.Direct {
		return fmt.Sprintf("WARN Any replicas of broker %d stay assigned to it. To move them to other brokers, run: %s\n", id, advice)
	}
	topics, err := client.AllTopics(ctx, c)
	if err != nil {
		return "" // The UnregisterBroker request will report the failure.
	}
	replicas := 0
	alone := 0
	for _, t := range topics {
		for _, p := range t.Partitions {
			if !slices.Contains(p.Replicas, id) {
				continue
			}
			replicas++
			if !slices.ContainsFunc(p.ISR, func(other int32) bool { return other != id }) {
				alone++
			}
		}
	}
	if replicas == 0 {
		return ""
	}
	offline := ""
	if alone > 0 {
		offline = fmt.Sprintf(" Partitions that are offline until it is back, because no other replica is in sync: %d.", alone)
	}
	return fmt.Sprintf("WARN Broker %d still has replicas (%d), which stay assigned to it.%s To move them to other brokers, run: %s\n",
		id, replicas, offline, advice)
}

func unregisterController(ctx context.Context, c *client.Cluster, id int32) error {
	req := kmsg.NewPtrUnregisterControllerRequest()
	req.ControllerID = id
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = tool.Answer(resp.ErrorCode, resp.ErrorMessage)
	}
	switch {
	case err == nil:
		fmt.Fprintf(c.IO.Out, "Controller %d is no longer registered.\n", id)
	case tool.TooOld(err):
		fmt.Fprintln(c.IO.Out, "The target cluster does not support the controller unregistration API.")
		return tool.Exit(1)
	default:
		return err
	}
	return nil
}
