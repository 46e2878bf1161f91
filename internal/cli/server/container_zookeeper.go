package server

import (
	"cmp"
	"context"

	"gregor/internal/base/logging"
	"gregor/internal/cli/container"
	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
)

func runContainerZookeeper(ctx context.Context, c *container.Container, log logOptions, io tool.IO, serve func()) error {
	z, err := c.ZooKeeper(ctx)
	if err != nil {
		return err
	}
	s := zookeeperServer{command: containerCommand, config: z.Config, log: log, warnings: z.Warnings}
	s.started = func(logs *logging.Logs) {
		logReady(logs, images.ZooKeeper, cmp.Or(z.Config.ClientPort, z.Config.Secure.Port))
	}
	return tool.Exit(s.run(ctx, io, serve))
}
