package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/cli/container"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/zookeeper/relay"
)

func runContainerZookeeper(ctx context.Context, c *container.Container, log logOptions, io tool.IO, serve func()) error {
	z, err := c.ZooKeeper(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := zookeeperServer{command: containerCommand, config: z.Config, log: log, warnings: z.Warnings}
	s.started = func(logs *logging.Logs) {
		logReady(logs, images.ZooKeeper, cmp.Or(z.Config.ClientPort, z.Config.Secure.Port))
	}
	switch {
	case z.Ensemble == nil:
		return tool.Exit(s.run(ctx, io, serve))
	case z.Ensemble.IsFirst:
		return s.runAsFirst(ctx, z.Ensemble, io, serve)
	}
	return s.relayTo(ctx, z.Ensemble.First, io, serve)
}

// runAsFirst runs the member of an ensemble that stores the data. It ends if another member turns
// out to be Apache ZooKeeper, which may start much later than this one.
func (z *zookeeperServer) runAsFirst(ctx context.Context, e *container.Ensemble, io tool.IO, serve func()) error {
	_, port, _ := net.SplitHostPort(e.First)
	quorum, err := net.Listen("tcp", ":"+port)
	if err != nil {
		return fmt.Errorf("cannot open the port for the other members of the ensemble: %w", err)
	}
	go relay.Announce(ctx, quorum, z.config.ClientPort, z.config.Secure.Port)
	alone, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	check := func() {
		if other := relay.FindApache(alone, e.Elections); other != "" {
			stop(fmt.Errorf("the member at %s is Apache ZooKeeper, which would serve other data; give all members the same image", other))
		}
	}
	check()
	if alone.Err() == nil {
		go func() {
			for clock.Sleep(alone, time.Second) {
				check()
			}
		}()
		err = tool.Exit(z.run(alone, io, serve))
	}
	if ctx.Err() == nil && alone.Err() != nil {
		return context.Cause(alone)
	}
	return err
}

// relayTo opens the server's ports for clients, and passes these on to another member until ctx
// ends.
func (z *zookeeperServer) relayTo(ctx context.Context, member string, io tool.IO, serve func()) error {
	service := process.StartService(ctx, serve)
	defer service.Close()
	logs := z.log.open(service, &io, new(health.Board))
	warn(logs, z.warnings)
	var relays sync.WaitGroup
	for _, p := range []struct {
		host     string
		port     int
		isSecure bool
	}{{z.config.ClientPortAddress, z.config.ClientPort, false}, {z.config.Secure.Address, z.config.Secure.Port, true}} {
		if p.port == 0 {
			continue
		}
		clients, err := net.Listen("tcp", net.JoinHostPort(p.host, strconv.Itoa(p.port)))
		if err != nil {
			return fmt.Errorf("cannot open the port for clients: %w", err)
		}
		relays.Go(func() { relay.Serve(ctx, clients, member, p.isSecure, logs.Part("zookeeper")) })
	}
	z.started(logs)
	service.Ready()
	relays.Wait()
	return nil
}
