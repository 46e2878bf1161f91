package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/cli/container"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"
	"gregor/internal/zookeeper/relay"
)

func runContainerZookeeper(ctx context.Context, c *container.Container, log logOptions, io tool.IO, serve func()) error {
	z, err := c.ZooKeeper()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := zookeeperServer{command: containerCommand, config: z.Config, log: log, warnings: z.Warnings}
	s.started = func(logs *logging.Logs) {
		logReady(logs, images.ZooKeeper, cmp.Or(z.Config.ClientPort, z.Config.Secure.Port))
	}
	if z.Ensemble != nil && !z.Ensemble.IsFirst {
		return s.relayTo(ctx, z.Ensemble.First, io, serve)
	}
	if z.Ensemble != nil {
		_, port, _ := net.SplitHostPort(z.Ensemble.First)
		quorum, err := net.Listen("tcp", ":"+port)
		if err != nil {
			return fmt.Errorf("cannot open the port for the other members of the ensemble: %w", err)
		}
		go relay.Announce(ctx, quorum, z.Config.ClientPort, z.Config.Secure.Port)
	}
	return tool.Exit(s.run(ctx, io, serve))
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
