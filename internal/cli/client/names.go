package client

import (
	"context"
	"io"
	"slices"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// namesTimeout is how long a user who has pressed Tab waits for a cluster.
const namesTimeout = 1500 * time.Millisecond

// Names returns the topics or groups of the cluster that the command line leads to, for completion.
// It prints nothing, and returns what has arrived within namesTimeout.
func (c *Connection) Names(ctx context.Context, env func(string) string, kind tool.NameKind) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	// The work is done aside, because no context ends the read of a named pipe or a hanging disk.
	found := make(chan []string, 1)
	go func() { found <- c.askNames(ctx, tool.IO{Err: io.Discard, Env: env}, kind) }()
	select {
	case names = <-found:
	case <-time.After(namesTimeout + 100*time.Millisecond):
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c *Connection) askNames(ctx context.Context, quiet tool.IO, kind tool.NameKind) []string {
	if _, err := c.Fill(quiet); err != nil {
		return nil
	}
	props, err := c.Properties()
	if err == nil {
		props, err = WithOverrides(props, c.Overrides())
	}
	if err != nil {
		return nil
	}
	// Allow one attempt for each address, because the first broker may be down.
	seeds, _ := ParseBootstrap(c.address())
	cl, err := NewProbe(c.address(), props, kgo.RequestRetries(len(seeds)))
	if err != nil {
		return nil
	}
	defer Close(cl)
	defer EndWith(ctx, cl)()
	if kind == tool.GroupName {
		return groupNames(ctx, cl)
	}
	return topicNames(ctx, cl)
}

func topicNames(ctx context.Context, cl *kgo.Client) (names []string) {
	resp, err := request.AllMetadata(ctx, cl)
	if err != nil {
		return nil
	}
	for _, t := range resp.Topics {
		if t.Topic != nil {
			names = append(names, *t.Topic)
		}
	}
	return names
}

func groupNames(ctx context.Context, cl *kgo.Client) (names []string) {
	for _, shard := range cl.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if resp, ok := shard.Resp.(*kmsg.ListGroupsResponse); ok && shard.Err == nil {
			for _, g := range resp.Groups {
				names = append(names, g.Group)
			}
		}
	}
	return names
}
