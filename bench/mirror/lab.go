package mirror

import (
	"context"
	"fmt"
	"os"
	"slices"

	"gregor/bench/harness"
	"gregor/bench/link"
	"gregor/test/kit/namespace"
)

// lab is the network of the suite. The target always runs on the near host.
type lab struct {
	network       *namespace.Network
	near, distant *namespace.Host
	extra         []string
}

// source describes the broker that a case copies from. The zero value is a near gregor.
type source struct {
	isDistant, isApache bool
	extra               []string
}

var (
	distantGregor = source{isDistant: true}
	distantApache = source{isDistant: true, isApache: true}
	tunedApache   = source{isDistant: true, isApache: true, extra: []string{"socket.send.buffer.bytes=-1"}}
)

// sourcePortOffset puts the source's ports above the target's.
const sourcePortOffset = 100

// config returns the configuration of a cluster whose nodes share a host.
func (l *lab) config(host *namespace.Host, port, nodes int) harness.Config {
	c := harness.Config{Port: port, Nodes: nodes, Extra: slices.Clone(l.extra)}
	c.Java = []string{"-XX:-UseDynamicNumberOfCompilerThreads", "-XX:+AlwaysPreTouch"}
	c.Hosts = slices.Repeat([]harness.Host{{Name: host.Addr, Start: host.Start}}, max(nodes, 1))
	if nodes <= 1 {
		c.Extra = append(c.Extra, fmt.Sprintf("controller.quorum.voters=1@%s:%d", host.Addr, port+1))
	}
	return c
}

// link returns the link in the direction in which the records cross it.
func (l *lab) link() link.Link { return link.Link{From: l.distant, To: l.near} }

// run is one case on one system.
type run struct {
	*harness.Target
	*lab
	ctx    context.Context // ends with the case, and so closes the case's connections
	dir    string          // for the files of the source and of MirrorMaker 2
	source harness.Instance
	stop   []func() // called at the end of the case
}

func (r *run) sourceAddr() string { return r.source.Addrs()[0] }

func (r *run) targetAddr() string { return r.Addrs()[0] }

// series returns the function that starts the source of a case, measures it, and cleans up.
func (l *lab) series(b benchmark) func(context.Context, *harness.Target) error {
	return func(ctx context.Context, t *harness.Target) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		r := &run{Target: t, lab: l, ctx: ctx}
		if r.dir, err = os.MkdirTemp(t.Options.Dir, "source-"); err != nil {
			return err
		}
		defer os.RemoveAll(r.dir)
		if err := r.startSource(b.source); err != nil {
			return fmt.Errorf("start the source: %w", err)
		}
		defer r.source.Close()
		err = b.measure(r)
		for _, stop := range r.stop {
			stop()
		}
		return err
	}
}

func (r *run) startSource(s source) (err error) {
	host := r.near
	if s.isDistant {
		host = r.distant
		if err := r.network.Heal(); err != nil {
			return err
		}
		if _, err := r.link().Ping(r.ctx, roundTrip); err != nil {
			return err
		}
	}
	var server harness.Server = harness.Gregor{Binary: r.Options.Binary}
	if s.isApache {
		server = harness.Apache{}
	}
	c := r.config(host, r.Options.Port+sourcePortOffset, 1)
	c.Dir = r.dir
	// The harness would check the retention ten times a second, which an idle broker does not.
	c.Extra = slices.Concat([]string{"log.retention.check.interval.ms=300000"}, c.Extra, s.extra)
	r.source, err = server.Start(r.ctx, c)
	return err
}
