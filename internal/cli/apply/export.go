package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/spec"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"go.yaml.in/yaml/v3"
)

// ExportCommand returns the command `gregor export`.
func ExportCommand() tool.Command {
	return tool.Command{
		Name: "export", Summary: "Print a cluster's topics, settings, ACLs, quotas and users as YAML",
		Build: buildExport, NeedsOnlyCluster: true,
	}
}

func buildExport(f *tool.Flags) tool.Action {
	f.About = "Prints the topics, settings, ACLs, quotas and users of a cluster as a file for gregor apply. It has no secrets."
	f.Examples = []string{"gregor export --bootstrap-server localhost:9092 > cluster.yaml"}
	connection := client.NewConnection(f)
	connection.Bootstrap.Required()
	f.Output()
	return func(ctx context.Context, streams tool.IO) error {
		cluster, hangUp, err := dial(ctx, connection, streams)
		if err != nil {
			return tool.OrInterrupted(ctx, err)
		}
		defer hangUp()
		r, err := spec.Read(ctx, cluster, spec.ReadOptions{})
		if err != nil {
			return tool.OrInterrupted(ctx, err)
		}
		for _, m := range r.Missing {
			fmt.Fprintln(streams.Err, "Warning:", missingText(m))
		}
		isIncomplete := slices.ContainsFunc(r.Missing, func(m spec.Missing) bool { return m.Kind != spec.Secret })
		return cmp.Or(printFile(streams, format(r)), tool.FailIf(isIncomplete))
	}
}

func printFile(streams tool.IO, text string) error {
	if !streams.JSONOnly {
		_, err := io.WriteString(streams.Out, text)
		return err
	}
	var document any
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return err
	}
	return tool.PrintJSON(streams.Out, document)
}

// dial connects to the cluster. It sends a first request, because package spec would go on trying
// after a wrong address or certificate.
func dial(ctx context.Context, connection *client.Connection, streams tool.IO) (spec.Client, func(), error) {
	kafka, hangUp, err := connection.DialForLong(ctx, streams)
	if err != nil {
		return nil, nil, err
	}
	if _, err := request.Metadata(ctx, kafka); err != nil {
		hangUp()
		return nil, nil, err
	}
	return connect.Through(kafka), hangUp, nil
}
