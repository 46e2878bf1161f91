package replicas

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// plainError is an error that Kafka's tool prints without "Error: " before it.
type plainError struct{ message string }

func (e plainError) Error() string { return e.message }

func (f *reassignFlags) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	err := f.act(ctx, io)
	prefix := "Error: "
	if _, ok := err.(plainError); ok {
		prefix = ""
	}
	return tool.Failure(io, prefix, err)
}

func (f *reassignFlags) act(ctx context.Context, io tool.IO) error {
	// The files are checked before the tool connects.
	var plan *reassignment
	var topics []string
	var brokers []int32
	var err error
	switch {
	case f.generate.Seen():
		topics, brokers, err = f.generateArguments()
	case !f.list.Seen():
		plan, err = readReassignment(f.file.Value())
		if err == nil && f.execute.Seen() {
			err = plan.check()
		}
	}
	if err != nil {
		return err
	}
	ctx, cluster, done, err := f.connection.DialCluster(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	c := &reassigner{Cluster: cluster, asJSON: f.JSON(), timeout: time.Duration(f.timeout.Int64()) * time.Millisecond}
	switch {
	case f.generate.Seen():
		return c.generate(ctx, topics, brokers, !f.disableRackAware.Seen(), rand.IntN)
	case f.execute.Seen():
		return c.execute(ctx, plan, executeOptions{
			additional: f.additional.Seen(), throttle: f.throttle.Int64(),
			dirThrottle: f.dirThrottle.Int64(), keepFactor: f.disallowRF.Seen(),
		})
	case f.verify.Seen():
		return c.verify(ctx, plan, f.preserve.Seen())
	case f.cancel.Seen():
		return c.cancel(ctx, plan, f.preserve.Seen())
	}
	return c.list(ctx)
}

// reassigner is the tool's connection to a cluster.
type reassigner struct {
	*client.Cluster
	asJSON  bool
	timeout time.Duration // how long to retry starting moves between log directories
	// skippedBroker is set if a broker is down, so that its throttles could not be changed.
	skippedBroker bool
}

func joinSorted(words []string) string {
	slices.Sort(words)
	return strings.Join(slices.Compact(words), ",")
}
