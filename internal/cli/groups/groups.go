package groups

import (
	"context"
	"slices"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// actions contains the operations that differ between the tools for consumer, share and streams
// groups.
type actions interface {
	runList(context.Context, *groupsClient) error
	runDescribe(context.Context, *groupsClient) error
	runDelete(context.Context, *groupsClient) error
	runReset(context.Context, *groupsClient) error
	runDeleteOffsets(context.Context, *groupsClient) error
}

// perform connects to the cluster, and runs the action that the command line names.
func (f *options) perform(ctx context.Context, io tool.IO, a actions) error {
	if f.reset.Seen() && !f.execute.Seen() {
		io.DryRun = true
	}
	ctx, cl, done, err := f.connection.Dial(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	if f.timeout.Seen() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, client.Milliseconds(f.timeout.Int64()))
		defer cancel()
		defer client.EndWith(ctx, cl)()
	}
	c := &groupsClient{Client: kadm.NewClient(cl), kafka: cl, io: io}
	switch {
	case f.list.Seen():
		err = a.runList(ctx, c)
	case f.describe.Seen():
		err = a.runDescribe(ctx, c)
	case f.delete.Seen():
		err = a.runDelete(ctx, c)
	case f.reset.Seen():
		err = a.runReset(ctx, c)
	case f.deleteOffsets.Seen():
		err = a.runDeleteOffsets(ctx, c)
	}
	return c.finish(f.kind, err)
}

// groupsClient is the tool's connection to a cluster.
type groupsClient struct {
	*kadm.Client
	kafka *kgo.Client
	io    tool.IO
	// failed is set if a part of the action has failed, and its error was printed.
	failed bool
}

// chosen returns the groups that --group or --all-groups names.
func (f *options) chosen(ctx context.Context, c *groupsClient) ([]string, error) {
	if !f.allGroups.Seen() {
		return sortedSet(f.group.Values()), nil
	}
	listed, err := c.listGroups(ctx, f.kind, nil, nil)
	if err != nil {
		return nil, err
	}
	var groups []string
	for _, g := range listed {
		groups = append(groups, g.Group)
	}
	return groups, nil
}

// sortedSet returns the distinct names in sorted order.
func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
